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

// counted counts what is written, which no handshake writes from two
// goroutines.
type counted struct {
	net.Conn
	written int
}

func (c *counted) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.written += n
	return n, err
}

// padded tunes something until a handshake sends exactly so many bytes.
func padded(t *testing.T, want int, shake func(pad int) (sent int, err error)) error {
	t.Helper()
	for pad := want / 2; ; {
		sent, err := shake(pad)
		if sent == want {
			return err
		}
		if pad += want - sent; pad < 0 || pad > 2*want {
			t.Fatalf("no handshake of %d bytes", want)
		}
	}
}

// What a whole handshake may have is maxHandshake bytes, on both sides.
func TestKeyring_bytes(t *testing.T) {
	s := newStage(t)
	agent, client := newAgent(t, uidA, "n1", s.key), newClient(t, awa.RoleCheck, s.key.Check())
	addr, said := startHTTP(t, agent)
	asClient := func(pad int) (int, error) {
		raw := must[net.Conn](t)(net.Dial("tcp", addr))
		c := &counted{Conn: raw}
		config := client.Client(Target{UID: uidA})
		for ; pad > 1; pad -= 200 {
			config.NextProtos = append(config.NextProtos, strings.Repeat("x", max(1, min(pad, 200)-1)))
		}
		conn := tls.Client(c, config)
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(patience))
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
		large.RawSubject = make([]byte, pad) // is copied into the request for a certificate
		large.Raw = []byte("another")
		pools.AddCert(&large)
		config := agent.current.Load().serverConfig()
		config.ClientCAs, config.SessionTicketsDisabled = pools, true
		a, b := pair(t)
		c := &counted{Conn: a}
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
		if err := padded(t, maxHandshake, asClient); err != nil {
			t.Error(err)
		}
		said.none(t)
		if err := padded(t, maxHandshake+1, asClient); err == nil {
			t.Error("a byte more is read")
		}
		if err := said.next(t); code(err) != awa.ErrNoAgent || !strings.Contains(err.Error(), "a client's TLS "+
			"handshake has more than 8 KiB") {
			t.Error(err)
		}
	})
	t.Run("a server", func(t *testing.T) {
		if err := padded(t, maxHandshake, asServer); err != nil {
			t.Error(err)
		}
		if err := padded(t, maxHandshake+1, asServer); code(err) != awa.ErrNoAgent || !strings.Contains(err.Error(),
			"has more than 8 KiB") {
			t.Error(err)
		}
	})
}

// The largest certificates that there are fit into a handshake.
func TestKeyring_largest(t *testing.T) {
	var keys []Key
	for range maxKeys {
		keys = append(keys, NewKey())
	}
	name := strings.Repeat("x", awa.MaxName)
	addr, said := startHTTP(t, newAgent(t, uidA, name, keys...))
	conn := must[net.Conn](t)(net.Dial("tcp", addr))
	conn.SetDeadline(time.Now().Add(patience))
	c := must[net.Conn](t)(newAgent(t, uidB, name, keys...).Connect(t.Context(), conn, Target{UID: uidA}))
	defer c.Close()
	io.WriteString(c, "GET / HTTP/1.0\r\n\r\n")
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Error(err)
	}
	said.none(t)
}
