package daemon_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/agent/list/replica"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// standalone is a single running agent, started without awatest so that the test can call its methods.
type standalone struct {
	*daemon.Daemon
	t    *testing.T
	stop func() error
}

func startStandalone(t *testing.T, cfg daemon.Config) *standalone {
	t.Helper()
	cfg.Name, cfg.Host, cfg.DataDir = "n1", "127.0.0.1", filepath.Join(t.TempDir(), "data")
	cfg.Listen, cfg.Watch = "127.0.0.1:0", 100*time.Millisecond
	cfg.Log = slog.New(slog.NewTextHandler(io.Discard, nil))
	d, err := daemon.Open(cfg)
	testaid.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	h := &standalone{d, t, nil}
	stopped := false
	h.stop = func() error {
		if stopped {
			return nil
		}
		stopped = true
		cancel()
		err := <-ended
		d.Close()
		return err
	}
	t.Cleanup(func() {
		if err := h.stop(); err != nil {
			t.Error(err)
		}
	})
	return h
}

func (h *standalone) check(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return h.Check(ctx)
}

// awaitSummary waits until the agent's summary is want, followed by the note that it has no key.
func (h *standalone) awaitSummary(want string) {
	h.t.Helper()
	testaid.Await(h.t, awatest.Patience, func() error {
		if text := h.Summary(); text != want+"; no key: loopback only" {
			return fmt.Errorf("it says %q, want %q", text, want)
		}
		return nil
	})
}

func TestDaemon_Check(t *testing.T) {
	t.Parallel()
	t.Run("a first agent", func(t *testing.T) {
		h := startStandalone(t, daemon.Config{First: true})
		select {
		case <-h.Ready():
		case <-time.After(awatest.Patience):
			t.Fatal("it is not ready")
		}
		if err := h.check(awatest.Patience); err != nil {
			t.Errorf("an agent that works: %v", err)
		}
		h.awaitSummary("1 of 1 node online, leader n1")
		h.SetRefusal("a mistake")
		h.awaitSummary("1 of 1 node online, leader n1; NOT_RELOADED: n1 can't use a setting: a mistake: on n1, run " +
			"awa-agent doctor to see how to fix it")
		testaid.NoError(t, h.stop())
		if h.check(awatest.Patience) == nil {
			t.Error("an agent that has ended passes for one that works")
		}
	})
	t.Run("nobody to join", func(t *testing.T) {
		h := startStandalone(t, daemon.Config{Join: []string{"127.0.0.1:1"}})
		if err := h.check(awatest.Patience); err != nil {
			t.Errorf("an agent that waits for another: %v", err)
		}
		h.awaitSummary("no node list yet, not joined: 127.0.0.1:1 (connect: connection refused)")
		<-h.Waiting()
		select {
		case <-h.Ready():
			t.Error("ready without a list")
		default:
		}
	})
	t.Run("the port is deaf", func(t *testing.T) {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		testaid.NoError(t, err)
		h := startStandalone(t, daemon.Config{First: true, Listener: deafListener{ln, make(chan struct{})}})
		<-h.Ready()
		err = h.check(time.Second)
		if err == nil || !strings.HasPrefix(err.Error(), "the agent can't reach itself at "+h.Addr()+": ") {
			t.Errorf("an agent that answers nobody: %v", err)
		}
	})
}

// deafListener never accepts a connection.
type deafListener struct {
	net.Listener
	closed chan struct{}
}

func (d deafListener) Accept() (net.Conn, error) { <-d.closed; return nil, net.ErrClosed }

func (d deafListener) Close() error {
	select {
	case <-d.closed:
	default:
		close(d.closed)
	}
	return d.Listener.Close()
}

// A leader that shuts down hands over its leadership, so the next edit does not wait for an election. This matters
// because every package upgrade restarts the agents.
func TestDaemon_leader_hands_over(t *testing.T) {
	t.Parallel()
	const heartbeat = 10 * time.Second
	timing := awatest.Timing
	timing.Heartbeat, timing.EditTimeout = heartbeat, 40*time.Second
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Timing = replica.Timing(timing) }))
	leader := c.Leader()
	other := (leader + 1) % c.Len()
	began := time.Now()
	c.Stop(leader)
	c.MustEdit(other, awatest.CreateEdit("after"))
	if took := time.Since(began); took > testaid.Stretch(heartbeat/2) {
		t.Errorf("the end of the leader and an edit then took %v: that was an election", took)
	}
	c.Start(leader)
	c.WaitSame()
}
