package daemon_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/agent/list/backup"
	"are-we-alive/agent/list/replica"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/say"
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
		h.awaitSummary("1 of 1 node online, leader n1; NOT_RELOADED: n1 can't use a setting:" +
			" a mistake: on n1, run " +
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

// saveChanges writes a file of saved changes that is age old into an agent's data directory.
func saveChanges(t *testing.T, c *awatest.Cluster, i int, age time.Duration) (path string) {
	t.Helper()
	set, err := c.Client().Sync(t.Context(), c.Addr(i), awa.Position{}, 1)
	testaid.NoError(t, err)
	set.State = 1
	path, err = backup.SetAside(c.Dir(i), set, awa.Position{}, "a test", time.Now().Add(-age))
	testaid.NoError(t, err)
	return path
}

// awaitCheck waits until the answer to /check with the query starts with want, on every agent.
func awaitCheck(t *testing.T, c *awatest.Cluster, query, want string) {
	t.Helper()
	for i := range c.Len() {
		c.Wait(want, func() error {
			if _, line := getPage(t, c, i, "/check"+query); !strings.HasPrefix(line, want) {
				return fmt.Errorf("agent %d says %s", i, line)
			}
			return nil
		})
	}
}

func TestSetAside_warnsForADay(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	saved := say.Of(awa.SetAside).Headline("n1")
	server := newNtfy(t)
	c := awatest.New(t, 2, withWeb(func(cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	awaitState := func(state string) {
		t.Helper()
		for i := range c.Len() {
			series := `awa_health_state{code="SET_ASIDE",node="n1"} ` + state
			c.Wait("the metric", func() error { return checkMetrics(t, c, i, series) })
		}
	}

	old := saveChanges(t, c, 1, 25*time.Hour)
	awaitCheck(t, c, "", "AWA OK - 2 nodes online. "+saved)
	awaitCheck(t, c, "?health=SET_ASIDE%3Dcritical", "AWA CRITICAL - "+saved)

	recent := saveChanges(t, c, 1, 23*time.Hour)
	awaitPage(t, c, 0, "/", "<h1>"+saved+"</h1>")
	awaitState("1")
	awaitCheck(t, c, "", "AWA OK - 2 nodes online. "+saved)
	server.awaitTitles(c, saved)
	if !c.Logged(1, "ERROR", "saved conflicting changes to a file", recent, "changes=1") {
		t.Error("the log doesn't name the file")
	}

	testaid.NoError(t, os.Remove(recent)) // as if a day had passed
	server.awaitTitles(c, saved+"; Saved changes of n1 are still in a file, but no longer a warning")
	awaitState("0")
	testaid.NoError(t, os.Remove(old))
	awaitCheck(t, c, "", "AWA OK - 2 nodes online |")
}

func TestSetAside_secondFileIsNotified(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	saved := say.Of(awa.SetAside).Headline("n0")
	server := newNtfy(t)
	c := awatest.New(t, 1, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	first := saveChanges(t, c, 0, time.Hour)
	server.awaitTitles(c, saved)
	second := saveChanges(t, c, 0, -2*time.Second) // surely later than the message
	server.awaitTitles(c, saved+"; "+saved)
	c.Stop(0)
	testaid.NoError(t, os.Remove(first))
	testaid.NoError(t, os.Remove(second))
	c.Start(0)
	server.awaitTitles(c, saved+"; "+saved+"; "+say.Of(awa.SetAside).End("n0"))
}

func hasCode(st awa.ClusterStatus, code awa.HealthCode) bool {
	return slices.ContainsFunc(st.Health, func(c awa.Condition) bool { return c.Code == code })
}

// An agent that hears of changes but can't fetch them reports OLD_LIST in every output.
func TestOldList(t *testing.T) {
	testaid.Slow(t)
	var ahead atomic.Pointer[awa.Self] // the ping answer of a fake agent that never sends its changes
	ahead.Store(&awa.Self{Name: "x", UID: "x"})
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ping" {
			http.Error(w, "{}", http.StatusInternalServerError)
			return
		}
		self := *ahead.Load()
		self.TimeMS = time.Now().UnixMilli()
		json.NewEncoder(w).Encode(map[string]any{"status": self})
	}))
	defer node.Close()
	program := filepath.Join(t.TempDir(), "program")
	testaid.NoError(t, testaid.WriteProgram(program, []byte("#!/bin/sh\ncat >>"+program+".got\n"), 0o755))
	c := awatest.New(t, 2, withWeb(func(cfg *daemon.Config) {
		cfg.OnEvent = program
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == node.Listener.Addr().String() {
				return new(net.Dialer).DialContext(ctx, network, addr)
			}
			return dial(ctx, network, addr)
		}
	}))
	_, port, _ := net.SplitHostPort(node.Listener.Addr().String())
	id, _ := c.MustEdit(0, awa.Edit{Action: awa.Create,
		Data: fmt.Appendf(nil, `{"name":"x","host":"127.0.0.1","port":%q}`, port)})
	self, err := c.Ping(0)
	testaid.NoError(t, err)
	const old = "the node list of n0 is 2 changes old, and x has a newer list"
	awaitAnswer := func(path, want string) {
		t.Helper()
		c.Wait(path, func() error {
			if _, body := getPage(t, c, 0, path); !strings.HasPrefix(body, want) {
				return errors.New(body)
			}
			return nil
		})
	}
	awaitAnswer("/check", "AWA OK - ")
	ahead.Store(&awa.Self{Name: "x", UID: "x", Cluster: self.Cluster, History: self.History, State: id + 2, Kinds: self.Kinds})
	awaitAnswer("/check", "AWA WARNING - "+old+" (3 nodes online)")
	awaitAnswer("/check?node=n1", "AWA WARNING - "+old+" (n1 online, ")
	awaitPage(t, c, 0, "/", "<h1>"+say.Of(awa.OldList).Headline("n0")+"</h1>", old)
	awaitPage(t, c, 0, "/metrics", `code="OLD_LIST"`)
	if !strings.Contains(c.Summary(0), "; OLD_LIST: the node list of n0 is 2 changes old") {
		t.Errorf("it says to systemd: %s", c.Summary(0))
	}
	c.Wait("the script gets the event", func() error {
		b, err := os.ReadFile(program + ".got")
		if err == nil && !strings.Contains(string(b), `"code":"OLD_LIST"`) {
			err = fmt.Errorf("%s", b)
		}
		return err
	})
	other := self.History
	other.Epoch++
	ahead.Store(&awa.Self{Name: "x", UID: "x", Cluster: self.Cluster, History: other, State: id + 2, Kinds: self.Kinds})
	c.Wait("another history makes no list old", func() error {
		if st := liveStatus(t, c, 0); hasCode(st, awa.OldList) {
			return fmt.Errorf("%+v", st.Health)
		}
		return nil
	})
}

// Edits that are still being replicated don't cause OLD_LIST.
func TestOldList_edits(t *testing.T) {
	testaid.Slow(t)
	c := awatest.New(t, 3)
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			c.Edit(ctx, i%3, awatest.CreateEdit(fmt.Sprint("db", i)))
		}
	})
	for i := range 60 {
		if st := liveStatus(t, c, i%3); hasCode(st, awa.OldList) {
			t.Errorf("agent %d: %+v", i%3, st.Health)
		}
	}
	stop()
	writer.Wait()
}
