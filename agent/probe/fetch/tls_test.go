package fetch

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

const serial = "\x12\x34\x56\x78"

// issue returns a certificate for a name, followed by those of its issuer. Without an issuer, it is self-signed.
func issue(t *testing.T, name string, left time.Duration, issuer *tls.Certificate) *tls.Certificate {
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	cert := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, SerialNumber: new(big.Int).SetBytes([]byte(serial)),
		NotBefore: time.Now().Add(-100 * day), NotAfter: time.Now().Add(left), IsCA: true, BasicConstraintsValid: true,
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: cert, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, issuer.Leaf, public, issuer.PrivateKey)
	testaid.NoError(t, err)
	return &tls.Certificate{Certificate: append([][]byte{der}, issuer.Certificate...), PrivateKey: key, Leaf: cert}
}

// trust makes a certificate the only one that the system trusts.
func trust(t *testing.T, root *tls.Certificate) {
	file := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate[0]})
	testaid.NoError(t, os.WriteFile(file, text, 0o600))
	t.Setenv("SSL_CERT_FILE", file)
	t.Setenv("SSL_CERT_DIR", filepath.Dir(file))
}

func newSecureWeb(t *testing.T, cert *tls.Certificate) *web {
	w := newWeb(t)
	w.cert = &tls.Config{Certificates: []tls.Certificate{*cert}}
	return w
}

func TestGet_earliestExpiryOfTheChainCounts(t *testing.T) {
	for _, c := range []struct {
		issuerLeft, wantLeft time.Duration
		want                 string
	}{
		{900 * day, 80 * day, ""},
		{2 * day, 2 * day, ""},
		{-day, -day, "certificate_expired: certificate of its issuer has expired"},
	} {
		synctest.Test(t, func(t *testing.T) {
			root := issue(t, "root", 999*day, nil)
			trust(t, root)
			cert := issue(t, "shop.test", 80*day, issue(t, "issuer", c.issuerLeft, root))
			cert.Certificate = append(cert.Certificate, issue(t, "unused", -day, root).Certificate[0])
			wantEnd := time.Now().Add(c.wantLeft).Unix()
			o := newSecureWeb(t, cert).get(awa.Website{URL: "https://shop.test/"})
			if verdictOf(o) != c.want || o.Web.CertEnd != wantEnd {
				t.Errorf("%+v: got %q and %+v", c, verdictOf(o), o.Web)
			}
			if o.Web.CertOfIssuer != (c.wantLeft == c.issuerLeft) {
				t.Errorf("%+v: CertOfIssuer is %v", c, o.Web.CertOfIssuer)
			}
		})
	}
}

func TestFirstToExpire_takesTheLongestLastingChain(t *testing.T) {
	until := func(end int64) *x509.Certificate { return &x509.Certificate{NotAfter: time.Unix(end, 0)} }
	chains := [][]*x509.Certificate{{until(9), until(2)}, {until(9), until(5), until(7)}, {until(9), until(3)}}
	if got := firstToExpire(chains).NotAfter.Unix(); got != 5 {
		t.Errorf("got %d, want 5", got)
	}
}

func TestGet_followsTheSystemsTrust(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, other := issue(t, "own", day, nil), issue(t, "other", day, nil)
		w := newSecureWeb(t, issue(t, "shop.test", day, own))
		for i, root := range []*tls.Certificate{other, own, other} {
			trust(t, root)
			if o := w.get(awa.Website{URL: "https://shop.test/"}); (o.Err == nil) != (root == own) {
				t.Errorf("request %d, which trusts %s: got %v", i+1, root.Leaf.Subject, o.Err)
			}
		}
	})
}

func TestGet_connectChecksTheNameInTheURL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cert := issue(t, "origin.test", day, nil) // the name has no address
		trust(t, cert)
		o := newSecureWeb(t, cert).get(awa.Website{URL: "https://origin.test/", Connect: "shop.test"})
		if o.Err != nil {
			t.Errorf("got %v, want it online", o.Err)
		}
	})
}

func TestGet_insecureTakesANegativeSerialNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cert := issue(t, "shop.test", day, nil)
		cert.Certificate[0][bytes.Index(cert.Certificate[0], []byte(serial))] |= 0x80
		if o := newSecureWeb(t, cert).get(awa.Website{URL: "https://shop.test/", Insecure: true}); o.Err != nil {
			t.Errorf("got %v, want it online", o.Err)
		}
	})
}

func TestGet_clientCertificate(t *testing.T) {
	for _, c := range []struct {
		auth       tls.ClientAuthType
		version    uint16
		path, want string
	}{
		{tls.RequireAnyClientCert, tls.VersionTLS12, "/", "handshake: wants a client certificate"},
		{tls.RequireAnyClientCert, tls.VersionTLS13, "/", "handshake: wants a client certificate"},
		{tls.RequestClientCert, tls.VersionTLS13, "/status/400", "http_status: answers 400 and wants a client certificate"},
		{tls.RequestClientCert, tls.VersionTLS13, "/", ""},
		{tls.RequestClientCert, tls.VersionTLS13, "/status/500", "http_status: answers 500"},
		{tls.RequestClientCert, tls.VersionTLS13, "/drop", "bad_reply: breaks the connection"},
		{tls.RequestClientCert, tls.VersionTLS13, "/to?http://shop.test/status/400", "http_status: answers 400"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newSecureWeb(t, issue(t, "shop.test", day, nil))
			w.cert.ClientAuth = c.auth
			w.cert.MaxVersion = c.version
			o := w.get(awa.Website{URL: "https://shop.test" + c.path, Insecure: true})
			if verdictOf(o) != c.want {
				t.Errorf("%+v: got %q", c, verdictOf(o))
			}
			if o.Web.WantsCert != (c.auth == tls.RequireAnyClientCert || c.path == "/status/400") {
				t.Errorf("%+v: WantsCert is %v", c, o.Web.WantsCert)
			}
		})
	}
}
