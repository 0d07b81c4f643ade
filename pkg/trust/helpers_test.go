package trust

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

const (
	uidA = "0123456789abcdef0123456789abcdef"
	uidB = "b0000000000000000000000000000000"
)

// testTimeout is how long a test waits for an expected event.
const testTimeout = 20 * time.Second

func must[T any](t testing.TB) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		testaid.NoError(t, err)
		return v
	}
}

func newAgent(t testing.TB, uid, name string, keys ...Key) *Keyring {
	t.Helper()
	return must[*Keyring](t)(NewAgent(keys, uid, name))
}

func newClient(t testing.TB, role awa.Role, keys ...Key) *Keyring {
	t.Helper()
	return must[*Keyring](t)(NewClient(keys, role))
}

func mustDerive(t testing.TB, k Key) authorities {
	t.Helper()
	return must[authorities](t)(k.derive())
}

// exchangeResult is what the client and the server saw of one connection.
type exchangeResult struct {
	server, client       tls.ConnectionState
	serverErr, clientErr error // of the handshake and one byte each way
}

// connectPair connects a client to a server. They shake hands and exchange one byte.
func connectPair(t testing.TB, server, client *tls.Config) exchangeResult {
	t.Helper()
	a, b := socketPair(t)
	done := make(chan exchangeResult, 1)
	go func() { done <- runServer(tls.Server(a, server)) }()
	m := runClient(b, client)
	s := <-done
	m.server, m.serverErr = s.server, s.serverErr
	return m
}

func listen(t testing.TB) net.Listener {
	t.Helper()
	return must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
}

// runServer is the server's side of connectPair: it reads a byte and sends it back.
func runServer(c *tls.Conn) (m exchangeResult) {
	defer c.Close()
	c.SetDeadline(time.Now().Add(testTimeout))
	m.serverErr = c.Handshake()
	if m.serverErr != nil {
		turnAway(c.NetConn(), nil) // as Listener does
		return m
	}
	m.server = c.ConnectionState()
	b := make([]byte, 1)
	_, m.serverErr = io.ReadFull(c, b)
	if m.serverErr == nil {
		_, m.serverErr = c.Write(b)
	}
	return m
}

// runClient is the client's side of connectPair.
func runClient(raw net.Conn, config *tls.Config) (m exchangeResult) {
	c := tls.Client(raw, config)
	defer c.Close()
	c.SetDeadline(time.Now().Add(testTimeout))
	m.clientErr = c.Handshake()
	if m.clientErr != nil {
		return m
	}
	b := []byte{'!'}
	_, m.clientErr = c.Write(b)
	if m.clientErr == nil {
		_, m.clientErr = io.ReadFull(c, b)
	}
	m.client = c.ConnectionState()
	return m
}

// codeOf returns the code of a Failure, "" for nil, and "?" for any other error.
func codeOf(err error) awa.Code {
	if err == nil {
		return ""
	}
	if f, ok := errors.AsType[*Failure](err); ok {
		return f.Code
	}
	return "?"
}

// forgery describes a certificate that is built by hand, as an attacker would.
type forgery struct {
	subject  string
	names    []string
	uses     []x509.ExtKeyUsage
	ca       bool
	id       []byte // subject key id
	from, to time.Time
	parent   *x509.Certificate // nil: self-signed
	signer   ed25519.PrivateKey
	key      ed25519.PrivateKey // nil: a new one
}

var bothUses = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}

func (f forgery) make(t testing.TB) tls.Certificate {
	t.Helper()
	if f.key == nil {
		_, f.key, _ = ed25519.GenerateKey(nil)
	}
	if f.to.IsZero() {
		f.from, f.to = validity()
	}
	tmpl := &x509.Certificate{
		Subject:               pkix.Name{Organization: []string{organisation}, CommonName: f.subject},
		NotBefore:             f.from,
		NotAfter:              f.to,
		DNSNames:              f.names,
		ExtKeyUsage:           f.uses,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		BasicConstraintsValid: true,
		SubjectKeyId:          f.id,
	}
	if f.ca {
		tmpl.IsCA, tmpl.MaxPathLen, tmpl.KeyUsage = true, -1, x509.KeyUsageCertSign
	}
	parent := f.parent
	if parent == nil {
		parent, f.signer = tmpl, f.key
	}
	der := must[[]byte](t)(x509.CreateCertificate(rand.Reader, tmpl, parent, public(f.key), f.signer))
	return tls.Certificate{
		Certificate: [][]byte{der},
		PrivateKey:  f.key,
		Leaf:        must[*x509.Certificate](t)(x509.ParseCertificate(der)),
	}
}

// withChain appends certificates to the chain of c.
func withChain(c tls.Certificate, chain ...*x509.Certificate) tls.Certificate {
	for _, up := range chain {
		c.Certificate = append(c.Certificate[:len(c.Certificate):len(c.Certificate)], up.Raw)
	}
	return c
}

func keyOf(c tls.Certificate) ed25519.PrivateKey { return c.PrivateKey.(ed25519.PrivateKey) }
