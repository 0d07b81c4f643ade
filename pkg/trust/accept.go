package trust

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"

	"are-we-alive/pkg/awa"
)

// maxHandshake limits the bytes read from a peer until its handshake completes or the connection is closed. Our
// handshakes need less than 4 KiB. OpenSSL needs about 5 KiB with a post-quantum key share, a second hello and the CA
// certificate. The limit also bounds the time that crypto/tls and crypto/x509 spend parsing a stranger's data: half a
// millisecond at worst, for a certificate full of URIs or extensions.
const maxHandshake = 8 << 10

// acceptClient is the server's tls.Config.VerifyConnection.
func (h *holding) acceptClient(s tls.ConnectionState) error {
	return h.accept(s, x509.VerifyOptions{KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
}

// acceptServer is the client's tls.Config.VerifyConnection. The server's certificate must have the given name.
func (h *holding) acceptServer(s tls.ConnectionState, name string) error {
	return h.accept(s, x509.VerifyOptions{DNSName: name, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
}

// accept verifies a peer's certificate. crypto/tls has only parsed it, and checks afterwards that the peer has the
// private key. A certificate from an unknown CA is refused before any signature is checked. Certificates after the
// first are ignored, because OpenSSL (and so curl) adds the CA certificate automatically.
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
	// A check key can sign any public key, and verifying a large RSA signature costs as much as ten handshakes.
	if leaf.PublicKeyAlgorithm != x509.Ed25519 {
		return refused(x509.ErrUnsupportedAlgorithm)
	}
	opts.Roots = issuer.root
	if _, err := leaf.Verify(opts); err != nil {
		return refused(err)
	}
	return nil
}

// issuerOf returns the CA that a certificate names as its issuer, or nil if it is not ours. It only compares bytes, so
// the result is trustworthy only after accept.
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
	if len(c.AuthorityKeyId) == 0 { // as in a CA's own certificate
		return c.SubjectKeyId
	}
	return c.AuthorityKeyId
}
