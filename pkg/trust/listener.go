package trust

import (
	"crypto/tls"
	"encoding/json"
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
	return tlsListener{inner, k, k.Server(), failed}
}

type tlsListener struct {
	net.Listener
	keys   *Keyring
	config *tls.Config
	failed func(net.Addr, error)
}

// Accept returns a connection whose handshake is still to be made.
func (l tlsListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &serverConn{Conn: tls.Server(bound(c), l.config), of: &l}, nil
}

// serverConn is a *tls.Conn that says why its handshake failed.
type serverConn struct {
	*tls.Conn
	of   *tlsListener
	once sync.Once
}

// Handshake makes the handshake if that is still to be done. fasthttp looks
// for this method.
func (c *serverConn) Handshake() error {
	err := c.Conn.Handshake()
	if err != nil {
		c.once.Do(func() { c.report(err) })
		return err
	}
	release(c.Conn)
	return nil
}

// Read makes the handshake first.
func (c *serverConn) Read(p []byte) (int, error) {
	if err := c.Handshake(); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// Write makes the handshake first.
func (c *serverConn) Write(p []byte) (int, error) {
	if err := c.Handshake(); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

func (c *serverConn) report(err error) {
	tooMuch := errors.Is(err, errTooMuch)
	err = c.of.keys.ServerError(err)
	c.of.failed(c.RemoteAddr(), err)
	var why *Failure
	if !errors.As(err, &why) || tooMuch {
		return
	}
	if why.Code == awa.ErrPlainHTTP {
		answerPlain(c.NetConn())
	}
	linger(c.NetConn())
}

// answerPlain answers a client that must speak TLS.
func answerPlain(c net.Conn) {
	body, _ := json.Marshal(map[string]string{ // strings never fail
		"error": awa.CallerKeyless + ": give the caller a key file (--key-file), or use https with a certificate " +
			"(awa-agent key cert)",
		"code": string(awa.ErrPlainHTTP),
	})
	c.SetWriteDeadline(time.Now().Add(lingerTime))
	fmt.Fprintf(c, "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: %d\r\nConnection: "+
		"close\r\n\r\n%s", len(body), body)
}

// lingerTime bounds linger.
const lingerTime = 500 * time.Millisecond

// linger drains a connection briefly before it is closed. Closing with unread data resets it, and the peer's kernel may
// then drop our alert or answer. After maxHandshake bytes, linger only waits, which still gives the client time to
// read.
func linger(c net.Conn) {
	until := time.Now().Add(lingerTime)
	c.SetReadDeadline(until)
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		half.CloseWrite()
	}
	if _, err := io.Copy(io.Discard, c); errors.Is(err, errTooMuch) {
		<-time.After(time.Until(until))
	}
}

// PlainListener wraps inner for an agent without a key. It passes data through unchanged, and calls failed if a client
// starts a TLS handshake. That client gets the HTTP server's answer to a malformed request.
func PlainListener(inner net.Listener, failed func(remote net.Addr, err error)) net.Listener {
	return plainListener{inner, failed}
}

type plainListener struct {
	net.Listener
	failed func(net.Addr, error)
}

// Accept returns a connection whose first bytes will be looked at.
func (l plainListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &plainConn{Conn: c, failed: l.failed}, nil
}

type plainConn struct {
	net.Conn
	failed func(net.Addr, error) // nil once something was read
}

// NetConn returns the connection below, as tls.Conn.NetConn does.
func (c *plainConn) NetConn() net.Conn { return c.Conn }

// Read looks at the first bytes.
func (c *plainConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.failed != nil && n > 0 {
		// A handshake record has type 22. No HTTP request begins with a control
		// character.
		if p[0] == 22 {
			c.failed(c.RemoteAddr(), &Failure{Code: awa.ErrPlainHTTP, Err: awa.ErrBadInput, Text: "a client speaks TLS, " +
				"but the agent has no key: give the agent the cluster key and restart it"})
		}
		c.failed = nil
	}
	return n, err
}
