package trust

import (
	"cmp"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// The names of the CAs are the same in every cluster. So a client with a wrong
// key finds its own CA's name in the server's request, sends its certificate,
// and both sides can say what is wrong.
const (
	organisation = "are-we-alive"
	memberName   = "are-we-alive member CA"
	checkName    = "are-we-alive check CA"
)

// The names in an agent's certificate; see the package comment.
const (
	// AnyAgent is in every agent's certificate: the server name for curl,
	// Prometheus, and a client that does not know yet which agent it meets.
	AnyAgent = "agent.awa.internal"

	uidSuffix  = ".uid.awa.internal"
	nameSuffix = ".name.awa.internal"
)

// validity returns the default validity period of certificates; see the package comment. The end is RFC 5280's value
// for "no well-defined expiration date" (section 4.1.2.5).
func validity() (from, to time.Time) {
	return time.Unix(0, 0).UTC(), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
}

// authority is a CA of one key.
type authority struct {
	role awa.Role
	cert *x509.Certificate
	root *x509.CertPool     // holds cert alone
	key  ed25519.PrivateKey // nil for the member CA of a check key
}

// authorities is everything derived from one key.
type authorities struct {
	member, check authority
	nameKey       []byte
}

// derive returns a key's CAs. For a check key, the member CA is only a trust anchor and can't sign.
func (k Key) derive() (authorities, error) {
	memberKey := k.memberKey()
	checkKey := ed25519.NewKeyFromSeed(k.checkSeed())
	signer := anchorSigner()
	if k.Role() == awa.RoleMember {
		signer = k.memberSeed()
	}
	member, errMember := newAuthority(awa.RoleMember, memberKey, memberKey, signer)
	check, errCheck := newAuthority(awa.RoleCheck, memberKey, public(checkKey), checkKey)
	return authorities{member, check, expand(k.checkSeed(), infoNames)}, cmp.Or(errMember, errCheck)
}

// anchorSigner returns a publicly known key that signs the member CA's certificate when only the CA's public key is
// available. The result differs from the real certificate only in its signature. That is harmless, because verifiers
// use a root's name and key and ignore its signature.
func anchorSigner() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
}

// newAuthority creates a CA, whose certificate depends only on the public keys. All fields are explicit, because the
// defaults of crypto/x509 (subject key id, random serial) can change between versions.
func newAuthority(r awa.Role, member, own ed25519.PublicKey, signer ed25519.PrivateKey) (authority, error) {
	from, to := validity()
	t := &x509.Certificate{
		// Not the same for all clusters: programs with one store of
		// certificates, such as browsers, refuse a second CA with the same
		// name and serial.
		SerialNumber:          serial(own),
		Subject:               pkix.Name{Organization: []string{organisation}, CommonName: memberName},
		NotBefore:             from,
		NotAfter:              to,
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true, // no further CA below: the check CA can't make itself a member CA
		SubjectKeyId:          authorityID(r, member),
	}
	if r == awa.RoleCheck {
		t.Subject.CommonName = checkName
		t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} // never a server, wherever it is trusted
	}
	cert, err := sign(t, t, own, signer)
	if err != nil {
		return authority{}, err
	}
	a := authority{role: r, cert: cert, root: x509.NewCertPool()}
	a.root.AddCert(cert)
	if own.Equal(public(signer)) {
		a.key = signer
	}
	return a, nil
}

// sign makes a certificate from a template.
func sign(t, issuer *x509.Certificate, own ed25519.PublicKey, signer ed25519.PrivateKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, t, issuer, own, signer)
	if err != nil {
		return nil, fmt.Errorf("make the certificate %q: %w", t.Subject.CommonName, err)
	}
	return x509.ParseCertificate(der)
}

// serial is a CA's serial number: 16 bytes of its public key's hash, and
// positive.
func serial(own ed25519.PublicKey) *big.Int {
	sum := sha256.Sum256(own)
	sum[0] = sum[0]&0x7f | 0x40
	return new(big.Int).SetBytes(sum[:16])
}

// leaf says what a certificate is for.
type leaf struct {
	subject string   // its common name, which nothing looks at
	names   []string // DNS names; only a server has some
	uses    []x509.ExtKeyUsage
	until   time.Time // zero: as long as the key
}

// clientLeaf is a certificate for client use only.
func clientLeaf(r awa.Role) leaf {
	return leaf{
		subject: "are-we-alive " + string(r) + " client",
		uses:    []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
}

// agentLeaf describes an agent's certificate, for both server and client use. It has the node name hashed with every
// key, because a client may prefer a different key.
func agentLeaf(uid, name string, keys []authorities) leaf {
	l := leaf{
		subject: "are-we-alive agent",
		names:   []string{AnyAgent},
		uses:    []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if uid != "" {
		l.names = append(l.names, uid+uidSuffix)
	}
	for _, a := range keys {
		if name != "" {
			l.names = append(l.names, a.hashedName(name))
		}
	}
	return l
}

// hashedName is a node's name as a DNS name, for any legal node name.
func (a authorities) hashedName(name string) string {
	h := hmac.New(sha256.New, a.nameKey)
	h.Write([]byte(awa.NameKey(name)))
	return hex.EncodeToString(h.Sum(nil)[:16]) + nameSuffix
}

// uidIn returns the uid in an agent's certificate, or "" if there is none.
func uidIn(c *x509.Certificate) string {
	for _, name := range c.DNSNames {
		if uid, ok := strings.CutSuffix(name, uidSuffix); ok && awa.CheckUID(uid) == nil {
			return uid
		}
	}
	return ""
}

// mint makes a certificate with a key of its own and a random serial.
func (a authority) mint(l leaf) (tls.Certificate, error) {
	pub, priv, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("make a key pair: %w", err)
	}
	from, to := validity()
	t := &x509.Certificate{
		Subject:               pkix.Name{Organization: []string{organisation}, CommonName: l.subject},
		NotBefore:             from,
		NotAfter:              cmp.Or(l.until, to),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           l.uses,
		BasicConstraintsValid: true,
		DNSNames:              slices.Clone(l.names),
	}
	cert, err := sign(t, a.cert, pub, a.key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: priv, Leaf: cert}, nil
}
