package server

import (
	"context"
	"errors"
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
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/trust"
)

func newClient(t *testing.T) *api.Client {
	t.Helper()
	c := api.NewClient(api.ClientConfig{})
	t.Cleanup(c.Close)
	return c
}

// scarce is a listener that is short of something for a while.
type scarce struct {
	net.Listener
	errs []error
}

func (s *scarce) Accept() (net.Conn, error) {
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
		p := patient{&scarce{errs: []error{syscall.EMFILE, syscall.ENFILE, syscall.ECONNABORTED, nil}},
			slog.New(slog.NewTextHandler(log, nil))}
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

// closedLate is a connection that somebody closes right after the answer to a request.
type closedLate struct{ net.Conn }

func (c closedLate) SetDeadline(at time.Time) error {
	if at.IsZero() {
		return net.ErrClosed
	}
	return c.Conn.SetDeadline(at)
}

// TestServer_raft_closed wants an error that can be logged.
func TestServer_raft_closed(t *testing.T) {
	addr, _ := serve(t, newFake(t), nil)
	history, err := awa.ParseHistory(testHistory)
	testaid.NoError(t, err)
	c := api.NewClient(api.ClientConfig{
		Caller: func() awa.Caller { return awa.Caller{UID: "u", Cluster: testCluster, History: history, State: 1} },
		Secure: func(_ context.Context, conn net.Conn, _, _ string) (net.Conn, error) { return closedLate{conn}, nil },
	})
	t.Cleanup(c.Close)
	_, err = c.DialRaft(t.Context(), addr, testUID)
	if err == nil || !strings.Contains(err.Error(), "the connection was closed") {
		t.Errorf("a stream that was closed: %v", err)
	}
}

// TestServer_slow has clients that stall, or send a byte now and then: the
// time for a whole request is bounded.
func TestServer_slow(t *testing.T) {
	const patience = 300 * time.Millisecond
	agent := newFake(t)
	addr, _ := serve(t, agent, func(s *Server) { s.http.ReadTimeout = patience })
	before := agent.state()
	whole := message("POST", "/v1/changes", `{"action":"DELETE","data":{"id":2}}`)
	for name, begin := range map[string]int{"nothing": 0, "a letter": 1, "half the head": 30,
		"half the body": len(whole) - 10} {
		for _, drip := range []bool{false, true} {
			t.Run(name+map[bool]string{true: ", then drop by drop"}[drip], func(t *testing.T) {
				t.Parallel()
				conn, err := net.Dial("tcp", addr)
				testaid.NoError(t, err)
				conn.SetDeadline(time.Now().Add(20 * time.Second))
				ended := make(chan struct{})
				start := time.Now()
				go func() {
					defer close(ended)
					all, err := io.ReadAll(conn) // a drop that comes too late causes a reset
					answered := strings.HasPrefix(string(all), "HTTP/1.1 408 ") &&
						strings.HasSuffix(string(all),
							"\r\n\r\n"+`{"error":"the request did not arrive whole within 5s","code":"bad_input"}`)
					if silent := begin == 0 && !drip; !answered && !(silent && len(all) == 0) {
						t.Errorf("%v after %q", err, all)
					}
				}()
				defer conn.Close()
				io.WriteString(conn, whole[:begin])
				tick := time.NewTicker(patience / 10)
				defer tick.Stop()
				for i := begin; ; i++ {
					select {
					case <-ended:
						if took := time.Since(start); took < patience/2 || took > testaid.Stretch(10*time.Second) {
							t.Errorf("it took %v", took)
						}
						return
					case <-tick.C:
						if drip && i < len(whole)-1 {
							io.WriteString(conn, whole[i:i+1])
						}
					}
				}
			})
		}
	}
	t.Cleanup(func() {
		if after := agent.state(); after != before {
			t.Errorf("the list was changed to\n%s", after)
		}
	})
}

// stateWhenHeard notes its state at the time that it is told of a caller.
type stateWhenHeard struct {
	*fakeAgent
	state uint64
}

func (f *stateWhenHeard) Heard(awa.Caller) { f.state = f.Self().State }

// Otherwise every push would make the agent ask for what it is just being given.
func TestServer_tells_of_the_caller_after_its_push(t *testing.T) {
	agent := &stateWhenHeard{fakeAgent: newFake(t)}
	addr, _ := serve(t, agent, nil)
	self := agent.Self()
	client := api.NewClient(api.ClientConfig{Caller: func() awa.Caller {
		return awa.Caller{UID: "0123456789abcdef0123456789abcdef", Cluster: self.Cluster, History: self.History, State: 3}
	}})
	defer client.Close()
	push := awa.Change{ID: 3, Action: awa.Delete, Data: `{"id":2}`}
	testaid.NoError(t, client.Push(t.Context(), addr, push))
	if agent.state != 3 {
		t.Errorf("it held state %d, not the pushed 3", agent.state)
	}
}

// A stream that was accepted just before its key was removed brings Raft nothing.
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
