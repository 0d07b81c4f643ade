package api

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

func newClient(t *testing.T) *Client {
	t.Helper()
	c := NewClient(ClientConfig{})
	t.Cleanup(c.Close)
	return c
}

// peer is a TCP server for a client under test. It counts its connections. When the test ends, it waits for the client
// to close them all, so a leaked connection fails the test.
type peer struct {
	addr  string
	conns atomic.Int32 // opened so far
}

func newPeer(t *testing.T, f func(conn net.Conn, n int)) *peer {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	p := &peer{addr: ln.Addr().String()}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			conn.SetDeadline(time.Now().Add(20 * time.Second))
			n := int(p.conns.Add(1))
			all.Go(func() {
				f(conn, n)
				// Read until the client closes the connection.
				if _, err := io.Copy(io.Discard, conn); err != nil && awa.IsTimeout(err) {
					t.Errorf("connection %d to %s is still open", n, p.addr)
				}
				conn.Close()
			})
		}
	})
	t.Cleanup(func() { ln.Close(); all.Wait() })
	return p
}

// readRequest reads a request, and reports whether there was one.
func readRequest(conn net.Conn) bool {
	req, err := http.ReadRequest(bufio.NewReader(conn))
	if err == nil {
		io.Copy(io.Discard, req.Body)
	}
	return err == nil
}

var pingAnswer = httpAnswer(200, "", goodPing)

// servePings answers every request with a ping answer.
func servePings(conn net.Conn, _ int) {
	for readRequest(conn) {
		io.WriteString(conn, pingAnswer)
	}
}

// mustPing fails the test unless n1 answers.
func mustPing(t *testing.T, c *Client, addr string, fresh bool) {
	t.Helper()
	if self, err := c.Ping(t.Context(), addr, fresh); err != nil || self.Name != "n1" {
		t.Errorf("the answer of %q: %v", self.Name, err)
	}
}

// dialSilent is a Dial whose connections never answer.
func dialSilent(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	go io.Copy(io.Discard, far)
	return near, nil
}

// Canceling the context ends every call at once, both while it connects and while it waits for the answer.
func TestClient_cancel(t *testing.T) {
	stuck := func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	for name, call := range allCalls {
		for stage, dial := range map[awa.Stage]Dial{awa.StageConnect: stuck, awa.StageReply: dialSilent} {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(time.Second, cancel)
				began := time.Now()
				_, err := call.make(ctx, NewClient(ClientConfig{Dial: dial}))
				if !failedAt(err, stage) || !errors.Is(err, context.Canceled) || time.Since(began) != time.Second {
					t.Errorf("%s at %s: %v after %v", name, stage, err, time.Since(began))
				}
			})
		}
	}
}

// The client reuses a connection only when that is safe. Each case sends three normal pings and a fresh one.
func TestClient_keptConnections(t *testing.T) {
	for name, test := range map[string]struct {
		answer    string
		closes    bool // the server closes the connection after each answer
		closeIdle bool // the client calls CloseIdle during the first call, as it does when its keys change
		conns     int32
	}{
		"one serves many calls":   {answer: pingAnswer, conns: 2},
		"closed between calls":    {answer: pingAnswer, closes: true, conns: 4},
		"more than was asked for": {answer: pingAnswer + strings.Replace(pingAnswer, "n1", "n2", 1), conns: 4},
		"Connection: close":       {answer: httpAnswer(200, "Connection: close\r\n", goodPing), conns: 4},
		"CloseIdle during a call": {answer: pingAnswer, closeIdle: true, conns: 3},
	} {
		c := newClient(t)
		p := newPeer(t, func(conn net.Conn, n int) {
			for readRequest(conn) {
				if test.closeIdle && n == 1 {
					c.CloseIdle()
				}
				io.WriteString(conn, test.answer)
				if test.closes {
					conn.Close()
				}
			}
		})
		for i := range 4 {
			mustPing(t, c, p.addr, i == 3)
		}
		c.Close()
		if n := p.conns.Load(); n != test.conns {
			t.Errorf("%s: %d connections, want %d", name, n, test.conns)
		}
	}
}

// A late answer is not mistaken for the answer to the next call.
func TestClient_lateAnswer(t *testing.T) {
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	p := newPeer(t, func(conn net.Conn, n int) {
		if n == 1 && readRequest(conn) {
			giveUp()
			readRequest(conn)
			io.WriteString(conn, strings.Replace(pingAnswer, "n1", "n2", 1))
		}
		servePings(conn, n)
	})
	c := newClient(t)
	if _, err := c.Ping(ctx, p.addr, false); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	mustPing(t, c, p.addr, false)
}

// An edit is sent only once, so the client skips pooled connections that are already closed. If the connection breaks
// after sending, the error shows that the edit may have been applied. A push is simply retried.
func TestClient_sendsEditOnce(t *testing.T) {
	for name, test := range map[string]struct {
		call, finalAnswer string
		during            bool // the server closes after it has read the call
		conns             int32
	}{
		"closed":                {call: "POST /v1/changes", conns: 2},
		"closed after a 408":    {call: "POST /v1/changes", finalAnswer: httpAnswer(408, "", ""), conns: 2},
		"closed during an edit": {call: "POST /v1/changes", during: true, conns: 1},
		"closed during a push":  {call: "POST /push", during: true, conns: 2},
	} {
		call := allCalls[test.call]
		closed := make(chan struct{})
		p := newPeer(t, func(conn net.Conn, n int) {
			if readRequest(conn) && n > 1 {
				io.WriteString(conn, call.answerWith(call.body))
				return
			}
			io.WriteString(conn, pingAnswer)
			io.WriteString(conn, test.finalAnswer)
			if test.during {
				readRequest(conn)
			}
			conn.Close()
			close(closed)
		})
		dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", p.addr) }
		c := NewClient(ClientConfig{Dial: dial, MaxOpen: 2})
		t.Cleanup(c.Close)
		mustPing(t, c, scriptedAddr, false)
		if !test.during {
			<-closed
		}
		_, err := call.make(t.Context(), c)
		n := p.conns.Load()
		hidesBreak := n == 1 && !failedAt(err, awa.StageReply)
		secondFailed := n == 2 && err != nil
		if n != test.conns || hidesBreak || secondFailed {
			t.Errorf("%s: %d connections: %v", name, n, err)
		}
	}
}

// In TLS 1.3, a key is rejected only with the first answer. The error must still show that the edit was not applied.
func TestClient_Secure_edit(t *testing.T) {
	key := trust.NewKey()
	agent, err := trust.NewAgent([]trust.Key{key}, testUID, "n1")
	testaid.NoError(t, err)
	ring, err := trust.NewClient([]trust.Key{trust.NewKey(), key}, awa.RoleCheck)
	testaid.NoError(t, err)
	p := newPeer(t, func(conn net.Conn, _ int) { tls.Server(conn, agent.Server()).Handshake() })
	_, _, err = NewClient(ClientConfig{Secure: ring.Secure}).Edit(t.Context(), p.addr, testEdit(), 0)
	if !failedAt(err, awa.StageTLS) {
		t.Error(err)
	}
}

// The client recognizes the original program by its ping answer, but only if it has no key.
func TestPing_original(t *testing.T) {
	for body, want := range map[string]*awa.Self{
		`{"status":{"macaddr":"1a:d6:6e:ce:b5:5f","db_state":12,"time":1795423597}}`: {
			MacAddr: "1a:d6:6e:ce:b5:5f", State: 12, Time: 1795423597, Version: awa.VersionOriginal},
		`{"status":{"macaddr":"1a:d6:6e:ce:b5:5f","db_state":-1,"time":1795423597}}`: {
			MacAddr: "1a:d6:6e:ce:b5:5f", Time: 1795423597, Version: awa.VersionOriginal},
		`{"status":{"macaddr":"1a:d6:6e:ce:b5:5f","db_state":-2,"time":1795423597}}`:          nil,
		`{"status":{"macaddr":"1a:d6:6e:ce:b5:5f","db_state":12,"time":1795423597,"uid":""}}`: nil,
		`{"status":{"macaddr":"1a:d6:6e:ce:b5:5f","time":1795423597}}`:                        nil,
		`{"status":{"db_state":12,"time":1795423597}}`:                                        nil,
		`{"status":{"macaddr":"1a:d6:6e:ce:b5:5f","db_state":12}}`:                            nil,
		`{"status":{"macaddr":"a\nb","db_state":12,"time":1795423597}}`:                       nil,
		`{"status":{"macaddr":"x","db_state":12,"time":9e99}}`:                                nil,
		`{"status":{}}`: nil, `{}`: nil, `[]`: nil,
	} {
		self, _, err := allCalls["GET /ping"].runAgainst(httpAnswer(200, "", body))
		if answer, ok := self.(awa.Self); ok {
			answer.RoundTrip = 0
			self = answer
		}
		wronglyAccepted := want == nil && !isNoAgent(err, "")
		misread := want != nil && fmt.Sprint(self, err) != fmt.Sprint(*want, nil)
		if wronglyAccepted || misread {
			t.Errorf("Ping answered with %s = %+v, %v; want %+v (nil: not an agent)", body, self, err, want)
		}
		if self := NewClient(ClientConfig{Secure: new(trust.Keyring).Secure}).parseOriginal([]byte(body)); self != nil {
			t.Errorf("with a key: %+v", self)
		}
	}
}
