package trust

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// Listener wraps inner with TLS, using the keyring's Server configuration. It calls failed once for each failed
// handshake, with the error from ServerError. The calls can be concurrent and are not rate-limited. A plain HTTP client
// gets an answer that explains the problem.
//
// Connections have no timeouts, so set deadlines before the handshake. It runs at the first Read, Write or Handshake.
func (k *Keyring) Listener(inner net.Listener, failed func(remote net.Addr, err error)) net.Listener {
	config := k.Server()
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return k.offerDelta(k.current.Load().serverConfig()), nil
	}
	return wrapper{inner, func(c net.Conn) net.Conn { return k.serve(c, config, failed) }}
}

// serve returns the server's side of a connection.
func (k *Keyring) serve(c net.Conn, config *tls.Config, failed func(net.Addr, error)) *serverConn {
	below := newBounded(c)
	secure := tls.Server(below, config)
	conn := &serverConn{Conn: secure}
	conn.handshake = sync.OnceValue(func() error {
		err := secure.Handshake()
		if err == nil {
			err = k.checkDelta(secure.ConnectionState())
		}
		if err == nil {
			below.left.Store(unbounded)
			conn.stream = streamOf(secure)
			return nil
		}
		why := k.ServerError(err)
		failed(c.RemoteAddr(), why)
		if _, explained := why.(*Failure); explained && !errors.Is(err, errHandshakeTooLarge) {
			turnAway(below, why)
		}
		return err
	})
	return conn
}

// wrapper is a listener that wraps each connection.
type wrapper struct {
	net.Listener
	wrap func(net.Conn) net.Conn
}

// Accept returns a connection from which nothing was read yet.
func (l wrapper) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.wrap(c), nil
}

// serverConn is a *tls.Conn that says why its handshake failed.
type serverConn struct {
	*tls.Conn
	handshake func() error
	stream    io.ReadWriter // set by the handshake
}

// Handshake runs the handshake unless it has already run. fasthttp looks
// for this method.
func (c *serverConn) Handshake() error { return c.handshake() }

// HandshakeContext is like Handshake, but closes the connection if ctx ends first. net/http calls this method, and the
// embedded tls.Conn's version would not report a failure.
func (c *serverConn) HandshakeContext(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { c.NetConn().Close() })
	defer stop()
	return c.handshake()
}

// Read runs the handshake first.
func (c *serverConn) Read(p []byte) (int, error) {
	if err := c.Handshake(); err != nil {
		return 0, err
	}
	return c.stream.Read(p)
}

// Write runs the handshake first.
func (c *serverConn) Write(p []byte) (int, error) {
	if err := c.Handshake(); err != nil {
		return 0, err
	}
	return c.stream.Write(p)
}

// lingerTime bounds turnAway.
const lingerTime = 500 * time.Millisecond

// turnAway answers a plain HTTP client, and drains the connection briefly. Closing with unread data resets it, and the
// peer's kernel may then drop our alert or answer. After maxHandshake bytes, it only waits.
func turnAway(c net.Conn, why error) {
	until := time.Now().Add(lingerTime)
	c.SetDeadline(until)
	if errors.Is(why, awa.ErrPlainHTTP) {
		const body = `{"code":"` + string(awa.ErrPlainHTTP) + `","error":"` + awa.CallerKeyless + `: give the caller ` +
			`a key file (--key-file), or use https with a certificate (awa-agent key cert)"}`
		fmt.Fprintf(c, "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: %d\r\n"+
			"Connection: close\r\n\r\n%s", len(body), body)
	}
	if _, err := io.Copy(io.Discard, c); errors.Is(err, errHandshakeTooLarge) {
		<-time.After(time.Until(until))
	}
}

// PlainListener wraps inner for an agent without a key. It passes data through unchanged, and calls failed if a client
// starts a TLS handshake. That client gets the HTTP server's answer to a malformed request.
func PlainListener(inner net.Listener, failed func(remote net.Addr, err error)) net.Listener {
	return wrapper{inner, func(c net.Conn) net.Conn { return &plainConn{c, failed} }}
}

type plainConn struct {
	net.Conn
	failed func(net.Addr, error) // nil once something was read
}

// NetConn returns the connection below, as tls.Conn.NetConn does.
func (c *plainConn) NetConn() net.Conn { return c.Conn }

// Read reports a client whose first bytes start a TLS handshake.
func (c *plainConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.failed != nil && n > 0 {
		// A handshake record has type 22. No HTTP request begins with a control
		// character.
		if p[0] == 22 {
			c.failed(c.RemoteAddr(), failure(awa.ErrPlainHTTP, awa.ErrBadInput, "a client speaks TLS, but the agent has "+
				"no key: give the agent the cluster key and restart it"))
		}
		c.failed = nil
	}
	return n, err
}
