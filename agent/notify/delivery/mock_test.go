package delivery

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// mock is a TLS server on loopback. Its network connects to it, whatever the address.
type mock struct {
	network *network
	addr    string
	open    atomic.Int32 // connections that the client has not closed

	mu       sync.Mutex
	requests []string // "METHOD HOST:PORT/PATH?QUERY", the header and the body
	dialed   string
}

// newMock starts a server with a certificate for host.
func newMock(t *testing.T, host string, handler http.HandlerFunc) *mock {
	m := new(mock)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var text strings.Builder
		m.mu.Lock()
		text.WriteString(r.Method + " " + m.dialed + r.RequestURI + "\n")
		r.Header.Write(&text)
		io.Copy(&text, r.Body)
		m.requests = append(m.requests, text.String())
		m.mu.Unlock()
		handler(w, r)
	}))
	certificate := selfSigned(t, host)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	m.addr = server.Listener.Addr().String()
	m.network = &network{proxy: http.ProxyURL(nil), dial: m.dial, roots: x509.NewCertPool(), sendWithin: sendWithin,
		answerWithin: answerWithin}
	m.network.roots.AddCert(certificate.Leaf)
	t.Cleanup(func() {
		testaid.Eventually(t, "all connections are closed", func() bool { return m.open.Load() == 0 })
		server.Close()
	})
	return m
}

func selfSigned(t *testing.T, host string) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testaid.NoError(t, err)
	template := &x509.Certificate{DNSNames: []string{host}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	testaid.NoError(t, err)
	leaf, err := x509.ParseCertificate(der)
	testaid.NoError(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func (m *mock) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	m.mu.Lock()
	m.dialed = addr
	m.mu.Unlock()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", m.addr)
	if err != nil {
		return nil, err
	}
	m.open.Add(1)
	return countedConn{conn, sync.OnceFunc(func() { m.open.Add(-1) })}, nil
}

type countedConn struct {
	net.Conn
	closed func()
}

// Close implements net.Conn.
func (c countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

// useProxy makes the network reach only a proxy, which answers with status. It returns the number of requests to it.
func (m *mock) useProxy(t *testing.T, status int) *atomic.Int32 {
	var tunnels atomic.Int32
	service := m.addr
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		tunnels.Add(1)
		far, err := net.Dial("tcp", service)
		if err != nil {
			return
		}
		defer far.Close()
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer near.Close()
		io.WriteString(near, "HTTP/1.1 "+statusText(status)+"\r\n\r\n")
		go io.Copy(near, far)
		io.Copy(far, near)
	}))
	t.Cleanup(proxy.Close)
	m.addr = proxy.Listener.Addr().String()
	m.network.proxy = http.ProxyURL(&url.URL{Scheme: "http", User: url.UserPassword("me", "geheim"), Host: "proxy.test:3128"})
	return &tunnels
}

func (m *mock) sender(t *testing.T, address string) *Sender {
	t.Helper()
	u := mustParse(t, address)
	testaid.NoError(t, u.Check())
	return &Sender{URL: u, network: m.network}
}

// take returns the requests since the last call.
func (m *mock) take() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	requests := m.requests
	m.requests = nil
	return requests
}

// answering returns a handler with a fixed answer. The header is pairs of name and value.
func answering(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func neverAnswering(_ http.ResponseWriter, r *http.Request) {
	<-r.Context().Done()
	panic(http.ErrAbortHandler) // returning would send 200, which a client that is closing can still read
}

func mustParse(t *testing.T, address string) URL {
	t.Helper()
	u, err := ParseURL(address)
	testaid.NoError(t, err)
	return u
}

// wantFailure checks that the details of err have the text want, and no secret. All secrets in these tests contain "geheim".
func wantFailure(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil {
		t.Errorf("there is no error, want %q", want)
		return
	}
	if got := Detailed(err); !strings.Contains(got, want) || strings.Contains(strings.ToLower(got+err.Error()), "geheim") {
		t.Errorf("the error is %s, want %q and no secret", got, want)
	}
}
