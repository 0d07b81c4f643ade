package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

func newClient(t *testing.T) *api.Client {
	t.Helper()
	c := api.NewClient(api.ClientConfig{})
	t.Cleanup(c.Close)
	return c
}

// failingListener returns the errors in errs from Accept, one at a time. For nil, it returns a connection.
type failingListener struct {
	net.Listener
	errs []error
}

func (s *failingListener) Accept() (net.Conn, error) {
	if len(s.errs) == 0 {
		return nil, net.ErrClosed
	}
	err := s.errs[0]
	s.errs = s.errs[1:]
	if err != nil {
		return nil, &net.OpError{Op: "accept", Err: err}
	}
	near, _ := net.Pipe()
	return near, nil
}

func TestServer_shortage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &testaid.Log{}
		p := listener{&failingListener{errs: []error{syscall.EMFILE, syscall.ENFILE, syscall.ECONNABORTED, nil}},
			NewServer(Config{Log: slog.New(slog.NewTextHandler(log, nil))})}
		begin := time.Now()
		conn, err := p.Accept()
		testaid.NoError(t, err)
		conn.Close()
		if took := time.Since(begin); took != 35*time.Millisecond || strings.Count(log.String(),
			"can't accept a connection") != 3 {
			t.Errorf("it took %v and logged\n%s", took, log)
		}
		if _, err := p.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a closed listener: %v", err)
		}
	})
}

func newcomer() awa.Caller { return awa.Caller{UID: "u"} }

// closing is a connection whose other end announces that it will close it.
type closing struct{ net.Conn }

func (c closing) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	answer := strings.Replace(string(p[:n]), "Connection: Upgrade", "Connection: close", 1)
	return copy(p, answer), err
}

// If a Raft stream is closed right after the upgrade, DialRaft returns an error that can be logged.
func TestServer_raft_closed(t *testing.T) {
	addr, _ := serve(t, newFake(t), nil)
	c := api.NewClient(api.ClientConfig{
		Caller: newcomer,
		Secure: func(_ context.Context, conn net.Conn, _, _ string) (net.Conn, error) { return closing{conn}, nil },
	})
	t.Cleanup(c.Close)
	_, err := c.DialRaft(t.Context(), addr, testUID)
	if err == nil || !strings.Contains(err.Error(), "the connection was closed") {
		t.Errorf("a stream that was closed: %v", err)
	}
}

// Once fasthttp has sent a Date, it wakes the process every second.
func TestServer_sendsNoDate(t *testing.T) {
	addr, _ := serve(t, newFake(t), nil)
	if date := roundTrip(t, addr, get("/ping")).Header.Get("Date"); date != "" {
		t.Errorf("the answer has the date %s", date)
	}
}

// The read timeout applies to the whole request, whether the client stalls or sends one byte at a time.
func TestServer_slow(t *testing.T) {
	const patience = 300 * time.Millisecond
	addr, _ := serve(t, newFake(t), func(s *Server) { s.http.ReadTimeout = patience })
	whole := post("/v1/changes", deleteN2+strings.Repeat(" ", 10_000)) // takes minutes to send byte by byte
	want := refusal(408, awa.ErrBadInput, "the request was still incomplete after 5 s")
	awaitClose(t, send(t, addr, ""))
	for _, sent := range []int{1, 30, 200} { // one byte, half of the head, or part of the body
		for _, pause := range []time.Duration{patience / 10, time.Hour} {
			t.Run(fmt.Sprint(sent, " bytes, then one in ", pause), func(t *testing.T) {
				t.Parallel()
				began := time.Now()
				conn := send(t, addr, whole[:sent])
				go drip(t.Context(), conn, whole[sent:], pause)
				if r := readReply(t, bufio.NewReader(conn), whole); r.String() != want || time.Since(began) < patience/2 {
					t.Errorf("after %v: %s", time.Since(began), r)
				}
			})
		}
	}
}

// drip writes a byte after each pause.
func drip(ctx context.Context, w io.Writer, text string, pause time.Duration) {
	for i := range len(text) {
		select {
		case <-time.After(pause):
			io.WriteString(w, text[i:i+1])
		case <-ctx.Done():
			return
		}
	}
}

// The server calls Heard before Push. Heard starts the sync that a push may have to wait for.
func TestServer_tells_of_the_caller_before_its_push(t *testing.T) {
	agent := newFake(t)
	addr, _ := serve(t, agent, nil)
	if r := roundTrip(t, addr, post("/push", pushNext, ourAgent)); agent.Self().State != 3 || agent.heardAt != 2 {
		t.Errorf("it heard of the caller at change %d: %s", agent.heardAt, r)
	}
}

// An open Raft stream delivers no more data after its key is removed.
func TestRaft_keyRemoved(t *testing.T) {
	agent := newFake(t)
	self := agent.Self()
	ring, err := trust.NewAgent([]trust.Key{trust.NewKey()}, self.UID, self.Name)
	testaid.NoError(t, err)
	addr := testaid.Serve(t, NewServer(Config{Agent: agent, Log: slog.New(slog.DiscardHandler), Secure: ring.Listener,
		Role: ring.RoleOf}))
	client := api.NewClient(api.ClientConfig{Secure: ring.Secure, Caller: func() awa.Caller {
		return awa.Caller{UID: awa.NewUID(), Cluster: self.Cluster, History: self.History}
	}})
	defer client.Close()
	far, err := client.DialRaft(t.Context(), addr, self.UID)
	testaid.NoError(t, err)
	defer far.Close()
	near := <-agent.streams
	defer near.Close()
	far.Write([]byte("ab"))
	if _, err := near.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	testaid.NoError(t, ring.SetKeys([]trust.Key{trust.NewKey()}))
	if n, err := near.Read(make([]byte, 1)); n > 0 || !errors.Is(err, net.ErrClosed) {
		t.Errorf("it reads %d bytes: %v", n, err)
	}
}
