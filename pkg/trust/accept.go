package trust

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"

	"are-we-alive/pkg/awa"
)

// maxHandshake is how many bytes are read from a peer until its handshake is
// complete, or refused and the connection closed. One of ours takes less than
// 4 KiB, one of OpenSSL with a post-quantum key share, a second hello and the
// CA's certificate about 5 KiB. All that crypto/tls and crypto/x509 parse of a
// stranger comes out of these bytes, in half a millisecond at worst (a
// certificate of nothing but URIs or extensions); raising it raises that.
const maxHandshake = 8 << 10

// acceptClient is the server's tls.Config.VerifyConnection.
func (h *holding) acceptClient(s tls.ConnectionState) error {
	return h.accept(s, x509.VerifyOptions{KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
}

// acceptServer is the client's: the server must be the named one.
func (h *holding) acceptServer(s tls.ConnectionState, name string) error {
	return h.accept(s, x509.VerifyOptions{DNSName: name, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
}

// accept decides about a peer's certificate; crypto/tls has only parsed it so
// far, and checks behind this that the peer has the key. One that names no CA of
// ours is refused before any signature is checked. Certificates behind the first
// are ignored: OpenSSL (and curl with it) sends the CA's by itself.
//
// Every error is a *tls.CertificateVerificationError.
func (h *holding) accept(s tls.ConnectionState, opts x509.VerifyOptions) error {
	refused := func(err error) error {
		return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
	}
	if len(s.PeerCertificates) == 0 {
		return refused(errors.New("no certificate"))
	}
	leaf := s.PeerCertificates[0]
	issuer := h.issuerOf(leaf)
	if issuer == nil || issuer.role != awa.RoleMember && opts.DNSName != "" {
		return refused(x509.UnknownAuthorityError{Cert: leaf})
	}
	// A check key can sign any key, and the proof of a large RSA key costs as much as ten handshakes.
	if leaf.PublicKeyAlgorithm != x509.Ed25519 {
		return refused(x509.ErrUnsupportedAlgorithm)
	}
	opts.Roots = issuer.root
	if _, err := leaf.Verify(opts); err != nil {
		return refused(err)
	}
	return nil
}

// issuerOf finds the CA that a certificate says it is issued by, nil when it
// is none of ours. It compares bytes only: what the certificate says is true
// once accept has accepted it.
func (h *holding) issuerOf(leaf *x509.Certificate) *authority {
	id := issuerID(leaf)
	for i := range h.all {
		for _, a := range []*authority{&h.all[i].member, &h.all[i].check} {
			if bytes.Equal(id, a.cert.SubjectKeyId) && bytes.Equal(leaf.RawIssuer, a.cert.RawSubject) {
				return a
			}
		}
	}
	return nil
}

// issuerID is the subject key id of the CA that a certificate says it is
// issued by.
func issuerID(c *x509.Certificate) []byte {
	if len(c.AuthorityKeyId) == 0 { // as in a CA's own
		return c.SubjectKeyId
	}
	return c.AuthorityKeyId
}
