package causes

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// closedPort returns an address that refuses connections.
func (c *cluster) closedPort() string { return testaid.FreeAddr(c.t) }

// blackHole returns an address that doesn't answer connection requests.
func (c *cluster) blackHole() string {
	hole, err := testaid.OpenHole()
	testaid.NoError(c.t, err)
	c.t.Cleanup(hole.Close)
	return hole.Addr.String()
}

// listen returns the address of a socket that passes each connection to talk, and then reads it to its end.
func (c *cluster) listen(talk func(*net.TCPConn)) string {
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	testaid.NoError(c.t, err)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := ln.AcceptTCP()
			if err != nil {
				return
			}
			running.Go(func() {
				context.AfterFunc(c.t.Context(), func() { conn.Close() })
				talk(conn)
				io.Copy(io.Discard, conn)
			})
		}
	})
	c.t.Cleanup(func() {
		ln.Close()
		running.Wait()
	})
	return ln.Addr().String()
}

// hungServer returns an address that accepts connections and never replies.
func (c *cluster) hungServer() string { return c.listen(func(*net.TCPConn) {}) }

// closingServer returns an address that ends each connection without a reply.
func (c *cluster) closingServer() string {
	return c.listen(func(conn *net.TCPConn) { conn.CloseWrite() })
}

// sshServer returns an address that greets like an SSH server.
func (c *cluster) sshServer() string {
	return c.listen(func(conn *net.TCPConn) { io.WriteString(conn, "SSH-2.0-OpenSSH_9.2\r\n") })
}

// webServer returns the address of an HTTP server that is not an agent.
func (c *cluster) webServer() string {
	s := httptest.NewServer(http.NotFoundHandler())
	c.t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func (c *cluster) tlsServer(cfg *tls.Config) string {
	return c.listen(func(conn *net.TCPConn) { tls.Server(conn, cfg).Handshake() })
}

// expiredServer returns an address that shows an expired certificate from the cluster key. The certificate of an agent
// is valid from 1970 to 9999, and a test can't move the clock that far.
func (c *cluster) expiredServer() string {
	dir := c.t.TempDir()
	expiry := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	testaid.NoError(c.t, trust.ExportUntil(dir, []trust.Key{c.key}, awa.RoleMember, expiry))
	cert, err := tls.LoadX509KeyPair(filepath.Join(dir, trust.CertFile), filepath.Join(dir, trust.KeyFile))
	testaid.NoError(c.t, err)
	return c.tlsServer(&tls.Config{Certificates: []tls.Certificate{cert}})
}

// brokenServer returns an address that ends each TLS handshake with an internal error.
func (c *cluster) brokenServer() string {
	fail := func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, errors.New("no configuration") }
	return c.tlsServer(&tls.Config{GetConfigForClient: fail})
}

// The names that the name server of the test is asked for.
const (
	unknownName = "db1.example.test"
	failingName = "db1.broken.test"
)

// useNameServer sends all lookups to a name server of the test. It fails for failingName, and knows no other name.
func useNameServer(t *testing.T) {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	testaid.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() { answerLookups(socket) })
	before := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", socket.LocalAddr().String())
	}}
	t.Cleanup(func() {
		net.DefaultResolver = before
		socket.Close()
		running.Wait()
	})
}

// answerLookups returns each query with the header of an error (RFC 1035, section 4.1.1).
func answerLookups(socket net.PacketConn) {
	const response, recursionAvailable, serverFailure, nameError = 0x80, 0x80, 2, 3
	message := make([]byte, 1500)
	for {
		n, from, err := socket.ReadFrom(message)
		if err != nil {
			return
		}
		message[2] |= response
		message[3] = recursionAvailable | nameError
		if bytes.Contains(message[:n], []byte("broken")) {
			message[3] = recursionAvailable | serverFailure
		}
		socket.WriteTo(message[:n], from)
	}
}
