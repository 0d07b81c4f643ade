package causes

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// closedPort returns a socket that refuses connections.
func (c *cluster) closedPort() socket {
	return func(context.Context) (net.Conn, error) { return nil, connectError(syscall.ECONNREFUSED) }
}

// blackHole returns a socket that doesn't answer connection requests.
func (c *cluster) blackHole() socket {
	return func(ctx context.Context) (net.Conn, error) {
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
	}
}

// listen returns a socket that passes each connection to talk, and then reads it to its end.
func (c *cluster) listen(talk func(net.Conn)) socket {
	return func(context.Context) (net.Conn, error) {
		client, server := newConnection()
		go func() {
			talk(server)
			io.Copy(io.Discard, server)
		}()
		return client, nil
	}
}

// serve runs a server until the test ends, and returns its socket.
func (c *cluster) serve(s testaid.Server) socket {
	ln := newListener()
	go s.Serve(ln)
	c.t.Cleanup(func() { testaid.NoError(c.t, s.Shutdown(context.Background())) })
	return ln.connect
}

// hungServer returns a socket that accepts connections and never replies.
func (c *cluster) hungServer() socket { return c.listen(func(net.Conn) {}) }

// closingServer returns a socket that ends each connection without a reply.
func (c *cluster) closingServer() socket {
	return c.listen(func(conn net.Conn) {
		conn.Read(make([]byte, 1))
		conn.Close()
	})
}

// sshServer returns a socket that greets like an SSH server.
func (c *cluster) sshServer() socket {
	return c.listen(func(conn net.Conn) { io.WriteString(conn, "SSH-2.0-OpenSSH_9.2\r\n") })
}

// webServer returns the socket of an HTTP server that is not an agent.
func (c *cluster) webServer() socket {
	return c.serve(&http.Server{Handler: http.NotFoundHandler()})
}

func (c *cluster) tlsServer(cfg *tls.Config) socket {
	return c.listen(func(conn net.Conn) { tls.Server(conn, cfg).Handshake() })
}

// expiredServer returns a socket that shows an expired certificate from the cluster key. The certificate of an agent
// is valid from 1970 to 9999, and a test can't move the clock that far.
func (c *cluster) expiredServer() socket {
	dir := c.t.TempDir()
	expiry := time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC)
	testaid.NoError(c.t, trust.ExportUntil(dir, []trust.Key{c.key}, awa.RoleMember, expiry))
	cert, err := tls.LoadX509KeyPair(filepath.Join(dir, trust.CertFile), filepath.Join(dir, trust.KeyFile))
	testaid.NoError(c.t, err)
	return c.tlsServer(&tls.Config{Certificates: []tls.Certificate{cert}})
}

// brokenServer returns a socket that ends each TLS handshake with an internal error.
func (c *cluster) brokenServer() socket {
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
	before := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go answerLookup(server)
		return client, nil
	}}
	t.Cleanup(func() { net.DefaultResolver = before })
}

// answerLookup returns a query with the header of an error (RFC 1035, sections 4.1.1 and 4.2.2).
func answerLookup(conn net.Conn) {
	const response, recursionAvailable, serverFailure, nameError = 0x80, 0x80, 2, 3
	defer conn.Close()
	message := make([]byte, 1500)
	n, err := conn.Read(message)
	if err != nil {
		return
	}
	header := message[2:] // after the length
	header[2] |= response
	header[3] = recursionAvailable | nameError
	if bytes.Contains(message[:n], []byte("broken")) {
		header[3] = recursionAvailable | serverFailure
	}
	conn.Write(message[:n])
}
