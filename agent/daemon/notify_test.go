package daemon_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"are-we-alive/agent/daemon"
	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// ntfy is a server that answers as the documentation of ntfy says.
type ntfy struct {
	*httptest.Server
	mu     sync.Mutex
	refuse func(attempt int) bool // nil refuses none
	tried  int
	titles []string
}

func newNtfy(t *testing.T) *ntfy {
	n := &ntfy{}
	n.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.tried++; n.refuse != nil && n.refuse(n.tried) {
			http.Error(w, `{"code":50001,"http":500,"error":"internal server error"}`, http.StatusInternalServerError)
			return
		}
		if r.Method == http.MethodPost {
			n.titles = append(n.titles, r.Header.Get("Title"))
		}
		io.WriteString(w, `{"id":"hwQ2YpKdmg","time":1635528757,"event":"message","topic":"ops","message":"x"}`)
	}))
	t.Cleanup(n.Close)
	return n
}

// target is a topic of the server.
func (n *ntfy) target(t *testing.T, more string) []notify.Target {
	t.Helper()
	var c notify.Config
	err := c.UnmarshalText(fmt.Appendf(nil, `[{"url": "ntfy://ops:geheim@%s/geheim?disabletls=yes"%s}]`, n.Listener.Addr(),
		more))
	testaid.NoError(t, err)
	return c.Targets
}

// got returns what was told of nodes, without how long something has lasted. On a busy machine an agent can say for a
// while that others don't reach it.
func (n *ntfy) got() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var all []string
	for _, title := range n.titles {
		title, _, _ = strings.Cut(title, " after ")
		if !strings.HasPrefix(title, "Other agents ") {
			all = append(all, title)
		}
	}
	return strings.Join(all, "; ")
}

// wait waits until people were told something.
func (n *ntfy) wait(c *awatest.Cluster, want string) {
	c.Wait("people hear: "+want, func() error {
		if got := n.got(); got != want {
			return fmt.Errorf("they heard %q", got)
		}
		return nil
	})
}

func TestNotify(t *testing.T) {
	t.Parallel()
	server := newNtfy(t)
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	c.WaitSame()
	if self, err := c.Ping(0); err != nil || !self.NotifyURLs {
		t.Errorf("it does not say that it knows URLs: %+v (%v)", self, err)
	}
	c.Kill(2)
	server.wait(c, "n2 is offline")
	c.Start(2)
	server.wait(c, "n2 is offline; n2 is back")
}

// monitor is an outside service that expects a heartbeat.
type monitor struct {
	url     delivery.URL
	calls   atomic.Int64
	refused atomic.Int64 // the number of the call that fails
}

func newMonitor(t *testing.T) *monitor {
	t.Helper()
	m := &monitor{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if m.calls.Add(1) == m.refused.Load() {
			http.Error(w, "not now", http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	var err error
	m.url, err = delivery.ParseURL(server.URL + "/geheim")
	testaid.NoError(t, err)
	return m
}

// wait waits until the monitor has had exactly this many calls.
func (m *monitor) wait(c *awatest.Cluster, want int64) {
	c.Wait("the heartbeat is called", func() error {
		if calls := m.calls.Load(); calls != want {
			return fmt.Errorf("%d calls, want %d", calls, want)
		}
		return nil
	})
}

// Only the agent on duty calls the heartbeat URL, and another agent makes the call that it can't.
func TestHeartbeat(t *testing.T) {
	t.Parallel()
	m := newMonitor(t)
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Heartbeat = m.url }))
	c.WaitSame()
	c.WaitVoters(3)
	m.wait(c, 1)
	m.refused.Store(2)
	c.Kill(c.Leader())
	// Until there is a new leader, the agent with the lowest id is on duty. So either survivor may call first.
	c.Wait("the agent on duty has delegated the delivery", func() error {
		asked := func(i int) bool { return c.Logged(i, "another agent called it") }
		if !slices.ContainsFunc(c.Running(), asked) {
			return errors.New("none has")
		}
		return nil
	})
	if calls := m.calls.Load(); calls != 3 && calls != 4 {
		t.Errorf("%d calls, want the first leader's, the refused one, its replacement, and at most one more", calls)
	}
}

// A notify URL and a heartbeat URL that the leader lacks are served by the agent that has them.
func TestNotify_leaderLacksChannels(t *testing.T) {
	t.Parallel()
	const holder = 2
	server, m := newNtfy(t), newMonitor(t)
	c := awatest.New(t, 3, awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == holder {
			cfg.Notify = server.target(t, "")
			cfg.Heartbeat = m.url
		}
	}))
	c.WaitSame()
	m.wait(c, 1)
	c.Kill(1)
	server.wait(c, "n1 is offline")
	c.Start(1)
	server.wait(c, "n1 is offline; n1 is back")
	if c.Leader() == holder {
		t.Fatal("the agent with the channels leads, so this test shows nothing")
	}
}
