package api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
)

func newClient(t *testing.T) *Client {
	t.Helper()
	c := NewClient(ClientConfig{})
	t.Cleanup(c.Close)
	return c
}

// peer is the other side of a client: each connection is served by f. It
// counts, and waits for its connections to end when the test does, so that a
// client that leaks one fails the test.
type peer struct {
	addr  string
	mu    sync.Mutex
	conns int // opened so far
	open  int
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
			p.mu.Lock()
			p.conns, p.open = p.conns+1, p.open+1
			n := p.conns
			p.mu.Unlock()
			all.Go(func() {
				f(conn, n)
				// The client's end shows as the end of what it sends.
				if _, err := io.Copy(io.Discard, conn); err != nil && awa.IsTimeout(err) {
					t.Errorf("connection %d to %s is still open", n, p.addr)
				}
				conn.Close()
				p.mu.Lock()
				p.open--
				p.mu.Unlock()
			})
		}
	})
	t.Cleanup(func() { ln.Close(); all.Wait() })
	return p
}

func (p *peer) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conns
}

// request reads one, and returns "" when there is none.
func readRequest(r *bufio.Reader) string {
	req, err := http.ReadRequest(r)
	if err != nil {
		return ""
	}
	body, _ := io.ReadAll(req.Body)
	return req.Method + " " + req.RequestURI + " " + string(body)
}

// reply writes an answer with a length.
func reply(conn net.Conn, body string) { io.WriteString(conn, withLength(body)) }

func withLength(body string) string {
	return fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}

const pong = `{"status":{"macaddr":"1a:d6:6e:ce:b5:5f","db_state":2,"name":"n1","uid":"2965c4ba819f866b0b62263dab403dee"}}`

// pongs answers each request as a ping.
func pongs(conn net.Conn, _ int) {
	for r := bufio.NewReader(conn); readRequest(r) != ""; {
		reply(conn, pong)
	}
}

// TestClient_cancel ends each call at each stage by its context.
func TestClient_cancel(t *testing.T) {
	hung := make(chan struct{}, 1)
	p := newPeer(t, func(conn net.Conn, _ int) {
		if readRequest(bufio.NewReader(conn)) != "" {
			hung <- struct{}{}
		}
	})
	dialing := make(chan struct{}, 1)
	stuck := NewClient(ClientConfig{Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		dialing <- struct{}{}
		<-ctx.Done()
		return nil, ctx.Err()
	}})
	c := newClient(t)
	for name, call := range map[string]func(context.Context, *Client) error{
		"ping":   func(ctx context.Context, c *Client) error { _, err := c.Ping(ctx, p.addr, true); return err },
		"status": func(ctx context.Context, c *Client) error { _, err := c.ClusterStatus(ctx, p.addr, false); return err },
		"sync": func(ctx context.Context, c *Client) error {
			_, err := c.Sync(ctx, p.addr, awa.Position{}, 0)
			return err
		},
		"changes": func(ctx context.Context, c *Client) error { _, err := c.Changes(ctx, p.addr, 0, 0); return err },
		"push":    func(ctx context.Context, c *Client) error { return c.Push(ctx, p.addr, awa.Change{ID: 1}) },
		"edit": func(ctx context.Context, c *Client) error {
			_, _, err := c.Edit(ctx, p.addr, awa.Edit{Data: []byte("{}"), Key: "k"}, 0)
			return err
		},
		"raft": func(ctx context.Context, c *Client) error { _, err := c.DialRaft(ctx, p.addr, "u"); return err },
	} {
		for _, at := range []struct {
			stage  awa.Stage
			client *Client
			came   chan struct{}
		}{{awa.StageReply, c, hung}, {awa.StageConnect, stuck, dialing}} {
			t.Run(name+" "+string(at.stage), func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				ended := make(chan error, 1)
				go func() { ended <- call(ctx, at.client) }()
				<-at.came
				cancel()
				start := time.Now()
				err := <-ended
				var ping *awa.PingError
				if !errors.As(err, &ping) || ping.Stage != at.stage || !errors.Is(err, context.Canceled) {
					t.Errorf("%v, want %s: context canceled", err, at.stage)
				}
				if took := time.Since(start); took > testaid.Stretch(2*time.Second) {
					t.Errorf("it took %v", took)
				}
			})
		}
	}
}

// TestClient_keptConnections has servers that treat kept connections badly.
func TestClient_keptConnections(t *testing.T) {
	t.Run("one serves many calls", func(t *testing.T) {
		p := newPeer(t, pongs)
		c := newClient(t)
		for range 5 {
			if _, err := c.Ping(t.Context(), p.addr, false); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.Ping(t.Context(), p.addr, true); err != nil {
			t.Fatal(err)
		}
		if n := p.count(); n != 2 {
			t.Errorf("%d connections, want 1 and a fresh one", n)
		}
	})
	t.Run("closed between calls", func(t *testing.T) {
		var mu sync.Mutex
		var all []string
		p := newPeer(t, func(conn net.Conn, _ int) {
			req := readRequest(bufio.NewReader(conn))
			mu.Lock()
			all = append(all, req)
			mu.Unlock()
			if strings.HasPrefix(req, "POST ") {
				reply(conn, "Change applied")
			} else {
				reply(conn, pong)
			}
			conn.Close()
		})
		c := newClient(t)
		for i := range 5 {
			if _, err := c.Ping(t.Context(), p.addr, false); err != nil {
				t.Fatalf("ping %d: %v", i+1, err)
			}
			if err := c.Push(t.Context(), p.addr, awa.Change{ID: 1}); err != nil {
				t.Fatalf("push %d: %v", i+1, err)
			}
		}
		if n := p.count(); n != 10 {
			t.Errorf("%d connections for 10 calls", n)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, req := range all {
			if req == "" {
				t.Errorf("a connection carried no request: %q", all)
			}
		}
	})
	t.Run("closed under a call", func(t *testing.T) {
		p := newPeer(t, func(conn net.Conn, n int) {
			r := bufio.NewReader(conn)
			readRequest(r)
			reply(conn, pong)
			if n == 1 {
				readRequest(r) // and no answer
				conn.Close()
			}
			if readRequest(r) != "" {
				reply(conn, `{"id":1}`)
			}
		})
		c := newClient(t)
		if _, err := c.Ping(t.Context(), p.addr, false); err != nil {
			t.Fatal(err)
		}
		// The edit may have been made: who repeats it must know that.
		_, _, err := c.Edit(t.Context(), p.addr, awa.Edit{Action: awa.Delete, Data: []byte(`{"id":1}`), Key: "k"}, 0)
		var ping *awa.PingError
		if !errors.As(err, &ping) || ping.Stage != awa.StageReply || p.count() != 1 {
			t.Errorf("%v, over %d connections", err, p.count())
		}
	})
	t.Run("an answer that came too late", func(t *testing.T) {
		late := make(chan struct{})
		p := newPeer(t, func(conn net.Conn, n int) {
			r := bufio.NewReader(conn)
			readRequest(r)
			if n == 1 {
				<-late
				reply(conn, strings.Replace(pong, `"n1"`, `"late"`, 1))
				return
			}
			reply(conn, pong)
		})
		c := newClient(t)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := c.Ping(ctx, p.addr, false); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		close(late)
		if self, err := c.Ping(t.Context(), p.addr, false); err != nil || self.Name != "n1" {
			t.Errorf("%v: the answer of %s", err, self.Name)
		}
	})
	t.Run("more than was asked for", func(t *testing.T) {
		p := newPeer(t, func(conn net.Conn, _ int) {
			r := bufio.NewReader(conn)
			readRequest(r)
			more := strings.Replace(pong, `"n1"`, `"more"`, 1)
			io.WriteString(conn, withLength(pong)+withLength(more))
			readRequest(r)
		})
		c := newClient(t)
		for range 3 {
			if self, err := c.Ping(t.Context(), p.addr, false); err != nil || self.Name != "n1" {
				t.Errorf("%v: the answer of %s", err, self.Name)
			}
		}
	})
	t.Run("it says that it will close", func(t *testing.T) {
		p := newPeer(t, func(conn net.Conn, _ int) {
			readRequest(bufio.NewReader(conn))
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"+pong)
			conn.(*net.TCPConn).CloseWrite()
		})
		c := newClient(t)
		for range 2 {
			if _, err := c.Ping(t.Context(), p.addr, false); err != nil {
				t.Error(err)
			}
		}
		if p.count() != 2 {
			t.Errorf("%d connections", p.count())
		}
	})
}

// A server of the original program is known by its answer to a ping, without a key.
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
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }))
		defer srv.Close()
		addr := srv.Listener.Addr().String()
		c := NewClient(ClientConfig{})
		defer c.Close()
		self, err := c.Ping(t.Context(), addr, true)
		if want == nil {
			if !errors.Is(err, awa.ErrNoAgent) {
				t.Errorf("%s: %+v, %v", body, self, err)
			}
			continue
		}
		if err != nil || fmt.Sprintf("%+v", self) != fmt.Sprintf("%+v", *want) || !self.IsOriginal() {
			t.Errorf("%s: %+v, %v", body, self, err)
		}
		secure := NewClient(ClientConfig{Secure: func(_ context.Context, conn net.Conn, _, _ string) (net.Conn, error) {
			return conn, nil
		}})
		defer secure.Close()
		if self, err := secure.Ping(t.Context(), addr, true); !errors.Is(err, awa.ErrNoAgent) {
			t.Errorf("with a key: %+v, %v", self, err)
		}
	}
}
