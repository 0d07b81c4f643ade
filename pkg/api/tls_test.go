package api

import (
	"bufio"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/trust"
)

const agentUID = "2965c4ba819f866b0b62263dab403dee"

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		testaid.NoError(t, err)
		return v
	}
}

// secured is a client with keys, in the check role.
func secured(t *testing.T, keys ...trust.Key) *Client {
	t.Helper()
	ring := must[*trust.Keyring](t)(trust.NewClient(keys, awa.RoleCheck))
	c := NewClient(ClientConfig{Secure: ring.Secure})
	t.Cleanup(c.Close)
	return c
}

// ponger answers every request as a ping, behind a listener made safe by wrap.
func ponger(t *testing.T, wrap func(net.Listener) net.Listener) string {
	t.Helper()
	ln := must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	srv := &http.Server{
		Handler:  http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, pong) }),
		ErrorLog: log.New(io.Discard, "", 0),
	}
	ended := make(chan error, 1)
	go func() { ended <- srv.Serve(wrap(ln)) }()
	t.Cleanup(func() { srv.Close(); <-ended })
	return ln.Addr().String()
}

// withKeys is what wraps the listener of an agent with keys.
func withKeys(t *testing.T, keys ...trust.Key) func(net.Listener) net.Listener {
	t.Helper()
	ring := must[*trust.Keyring](t)(trust.NewAgent(keys, agentUID, "n1"))
	return func(ln net.Listener) net.Listener { return ring.Listener(ln, func(net.Addr, error) {}) }
}

// TestClient_Secure_edit hands in an edit that is refused with the first
// answer: it must not pass for one that may have been made.
func TestClient_Secure_edit(t *testing.T) {
	key := trust.NewKey()
	addr := ponger(t, withKeys(t, key))
	_, _, err := secured(t, trust.NewKey(), key).Edit(t.Context(), addr,
		awa.Edit{Action: awa.Delete, Data: []byte(`{"id":1}`), Key: "k"}, 0)
	if ping, ok := errors.AsType[*awa.PingError](err); !ok || ping.Stage != awa.StageTLS {
		t.Error(err)
	}
}

// TestClient_CloseIdle_inUse closes the connections while one is in use: that
// one was opened before, perhaps with a key that is not accepted any more.
func TestClient_CloseIdle_inUse(t *testing.T) {
	asked, answer := make(chan struct{}, 3), make(chan struct{})
	p := newPeer(t, func(conn net.Conn, n int) {
		for r := bufio.NewReader(conn); readRequest(r) != ""; {
			if n == 1 {
				asked <- struct{}{}
				<-answer
			}
			reply(conn, pong)
		}
	})
	c := newClient(t)
	done := make(chan error, 1)
	go func() {
		_, err := c.Ping(t.Context(), p.addr, false)
		done <- err
	}()
	<-asked
	c.CloseIdle()
	close(answer)
	testaid.NoError(t, <-done)
	for range 2 {
		if _, err := c.Ping(t.Context(), p.addr, false); err != nil {
			t.Fatal(err)
		}
	}
	if p.count() != 2 {
		t.Errorf("%d connections were opened, want 2: the second is kept, the first is not", p.count())
	}
}
