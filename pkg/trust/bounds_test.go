package trust

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// countingConn counts the bytes written. It needs no lock, because a handshake writes from one goroutine.
type countingConn struct {
	net.Conn
	written int
}

func (c *countingConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.written += n
	return n, err
}

// handshakeOfSize adjusts the padding until a handshake sends exactly want bytes, and returns that handshake's
// error.
func handshakeOfSize(t *testing.T, want int, handshake func(pad int) (sent int, err error)) error {
	t.Helper()
	for pad := want / 2; ; {
		sent, err := handshake(pad)
		if sent == want {
			return err
		}
		pad += want - sent
		if pad < 0 || pad > 2*want {
			t.Fatalf("no handshake of %d bytes", want)
		}
	}
}

// Both sides accept a handshake of maxHandshake bytes, and refuse one more byte.
func TestKeyring_bytes(t *testing.T) {
	s := newFixture(t)
	agent, client := newAgent(t, uidA, "n1", s.key), newClient(t, awa.RoleCheck, s.key.Check())
	addr, failures := startHTTP(t, agent)
	asClient := func(pad int) (int, error) {
		raw := must[net.Conn](t)(net.Dial("tcp", addr))
		c := &countingConn{Conn: raw}
		config := client.Client(Target{UID: uidA})
		for ; pad > 1; pad -= 200 {
			config.NextProtos = append(config.NextProtos, strings.Repeat("x", max(1, min(pad, 200)-1)))
		}
		conn := tls.Client(c, config)
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(testTimeout))
		if err := conn.Handshake(); err != nil {
			return c.written, err
		}
		sent := c.written
		io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n")
		answer, err := io.ReadAll(conn)
		if err == nil && !bytes.HasSuffix(answer, []byte("hello")) {
			err = errors.New("no answer")
		}
		return sent, err
	}
	asServer := func(pad int) (int, error) {
		pools := x509.NewCertPool()
		pools.AddCert(s.ours.member.cert)
		large := *s.ours.check.cert
		large.RawSubject = make([]byte, pad) // crypto/tls copies it into the certificate request
		large.Raw = []byte("another")
		pools.AddCert(&large)
		config := agent.current.Load().serverConfig()
		config.ClientCAs, config.SessionTicketsDisabled = pools, true
		a, b := socketPair(t)
		c := &countingConn{Conn: a}
		sent := make(chan int, 1)
		go func() {
			conn := tls.Server(c, config)
			conn.Handshake()
			sent <- c.written
			conn.Close()
		}()
		conn, err := client.Connect(t.Context(), b, Target{UID: uidA})
		if err == nil {
			conn.Close()
		}
		return <-sent, err
	}
	t.Run("a client", func(t *testing.T) {
		if err := handshakeOfSize(t, maxHandshake, asClient); err != nil {
			t.Error(err)
		}
		failures.checkEmpty(t)
		if err := handshakeOfSize(t, maxHandshake+1, asClient); err == nil {
			t.Error("a byte more is read")
		}
		if err := failures.next(t); codeOf(err) != awa.ErrNoAgent || !strings.Contains(err.Error(), "a client's TLS "+
			"handshake has more than 8 KiB") {
			t.Error(err)
		}
	})
	t.Run("a server", func(t *testing.T) {
		if err := handshakeOfSize(t, maxHandshake, asServer); err != nil {
			t.Error(err)
		}
		err := handshakeOfSize(t, maxHandshake+1, asServer)
		if codeOf(err) != awa.ErrNoAgent || !strings.Contains(err.Error(), "has more than 8 KiB") {
			t.Error(err)
		}
	})
}

// The largest certificates that an agent can have fit within maxHandshake.
func TestKeyring_largest(t *testing.T) {
	var keys []Key
	for range maxKeys {
		keys = append(keys, NewKey())
	}
	name := strings.Repeat("x", awa.MaxName)
	addr, failures := startHTTP(t, newAgent(t, uidA, name, keys...))
	conn := must[net.Conn](t)(net.Dial("tcp", addr))
	conn.SetDeadline(time.Now().Add(testTimeout))
	c := must[net.Conn](t)(newAgent(t, uidB, name, keys...).Connect(t.Context(), conn, Target{UID: uidA}))
	defer c.Close()
	io.WriteString(c, "GET / HTTP/1.0\r\n\r\n")
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Error(err)
	}
	failures.checkEmpty(t)
}
