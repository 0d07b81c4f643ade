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

// accept verifies a peer's certificate. crypto/tls has only parsed it, and checks afterwards that the peer has the
// private key. A certificate from an unknown CA is refused before any signature is checked. Certificates after the
// first are ignored, because OpenSSL (and so curl) adds the CA certificate automatically. serverName is the name
// that a server must have, and "" if the peer is a client.
//
// Every error is a *tls.CertificateVerificationError.
func (snap *snapshot) accept(s tls.ConnectionState, serverName string) error {
	refused := func(err error) error {
		return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
	}
	if len(s.PeerCertificates) == 0 {
		return refused(errors.New("no certificate"))
	}
	leaf := s.PeerCertificates[0]
	issuer := snap.issuerOf(leaf)
	if issuer == nil {
		return refused(x509.UnknownAuthorityError{Cert: leaf})
	}
	peerIsServer := serverName != ""
	if peerIsServer && issuer.role != awa.RoleMember {
		return refused(x509.UnknownAuthorityError{Cert: leaf})
	}
	// A check key can sign any public key, and verifying a large RSA signature costs as much as ten handshakes.
	if leaf.PublicKeyAlgorithm != x509.Ed25519 {
		return refused(x509.ErrUnsupportedAlgorithm)
	}
	use := x509.ExtKeyUsageClientAuth
	if peerIsServer {
		use = x509.ExtKeyUsageServerAuth
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: issuer.root, KeyUsages: []x509.ExtKeyUsage{use}})
	if err == nil && peerIsServer { // last, so that a wrong name means another agent of this cluster
		err = leaf.VerifyHostname(serverName)
	}
	if err != nil {
		return refused(err)
	}
	return nil
}

// issuerOf returns the CA that a certificate names as its issuer, or nil if it is not ours. It only compares bytes, so
// the result is trustworthy only after accept.
func (snap *snapshot) issuerOf(leaf *x509.Certificate) *authority {
	id := issuerID(leaf)
	for i := range snap.all {
		for _, a := range []*authority{&snap.all[i].member, &snap.all[i].check} {
			if bytes.Equal(id, a.cert.SubjectKeyId) && bytes.Equal(leaf.RawIssuer, a.cert.RawSubject) {
				return a
			}
		}
	}
	return nil
}

// issuerID returns the subject key id of the CA that a certificate names as its issuer.
func issuerID(c *x509.Certificate) []byte {
	if len(c.AuthorityKeyId) == 0 { // as in a CA's own certificate
		return c.SubjectKeyId
	}
	return c.AuthorityKeyId
}
