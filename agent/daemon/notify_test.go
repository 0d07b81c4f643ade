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
	"are-we-alive/agent/notify/attempts"
	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// ntfy is a fake ntfy server that answers as ntfy's documentation describes.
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
		n.tried++
		if n.refuse != nil && n.refuse(n.tried) {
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

// target returns a notify URL for this server. more has further JSON fields, each after a comma.
func (n *ntfy) target(t *testing.T, more string) []notifyconfig.Target {
	t.Helper()
	var c notifyconfig.Setting
	err := c.UnmarshalText(fmt.Appendf(nil, `[{"url": "ntfy://ops:geheim@%s/geheim?disabletls=yes"%s}]`, n.Listener.Addr(),
		more))
	testaid.NoError(t, err)
	return c.Targets
}

// receivedTitles returns the titles of the messages about nodes, without their durations. It skips those that a busy
// machine causes: "Other agents ...", and "An agent is ..." when an agent needs several sweeps to join.
func (n *ntfy) receivedTitles() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var all []string
	for _, title := range n.titles {
		title, _, _ = strings.Cut(title, " after ")
		if !strings.HasPrefix(title, "Other agents ") && !strings.HasPrefix(title, "An agent is ") {
			all = append(all, title)
		}
	}
	return strings.Join(all, "; ")
}

// awaitTitles waits until receivedTitles returns want.
func (n *ntfy) awaitTitles(c *awatest.Cluster, want string) {
	c.Wait("people hear: "+want, func() error {
		if got := n.receivedTitles(); got != want {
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
	server.awaitTitles(c, say.Offline("n2"))
	c.Start(2)
	server.awaitTitles(c, say.Offline("n2")+"; "+say.Back("n2"))
	c.MustEdit(2, awatest.CreateEdit("db1"))
	server.awaitTitles(c, say.Offline("n2")+"; "+say.Back("n2")+"; "+say.Offline("db1"))
}

// TestNotify_attempts finds a refused and a sent alarm in the sender's log, its metrics, and after a restart its record.
func TestNotify_attempts(t *testing.T) {
	t.Parallel()
	server := newNtfy(t)
	broken := newNtfy(t)
	broken.refuse = func(int) bool { return true }
	targets := slices.Concat(server.target(t, ""), broken.target(t, ""))
	c := awatest.New(t, 1, withWeb(func(cfg *daemon.Config) { cfg.Notify = targets }))
	c.Wait("the counters start at zero", func() error {
		return checkMetrics(t, c, 0, `awa_notification_attempts_total{result="sent",scheme="ntfy"} 0`)
	})
	c.MustEdit(0, awatest.CreateEdit("db1"))
	c.Wait("both attempts are logged", func() error {
		if !c.Logged(0, "notification sent", say.Offline("db1")) || !c.Logged(0, "notification not sent", say.Offline("db1")) {
			return errors.New("a line is missing")
		}
		return nil
	})
	c.Wait("the attempt is counted", func() error {
		if checkMetrics(t, c, 0, `awa_notification_attempts_total{result="sent",scheme="ntfy"} 0`) == nil {
			return errors.New("the counter is 0")
		}
		return nil
	})
	c.Stop(0)
	c.Start(0)
	record, err := c.Client().Sent(t.Context(), c.Addr(0), attempts.Key)
	testaid.NoError(t, err)
	for _, target := range targets {
		if !strings.Contains(string(record), target.URL.ID()) || strings.Contains(string(record), "geheim") {
			t.Errorf("the record lacks %v, or has its secret: %s", target.URL, record)
		}
	}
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

// awaitCall waits for the monitor's first call.
func (m *monitor) awaitCall(c *awatest.Cluster) {
	c.Wait("the heartbeat is called", func() error {
		if m.calls.Load() == 0 {
			return errors.New("it has had no call")
		}
		return nil
	})
}

// awaitTeam waits until every agent knows that all others have its only channel.
func awaitTeam(c *awatest.Cluster) {
	for _, i := range c.Running() {
		c.Wait("the agents know each other's channels", func() error {
			self, err := c.Ping(i)
			if err == nil && self.Channels[0].Others != c.Len()-1 {
				err = fmt.Errorf("agent %d knows of %d others", i, self.Channels[0].Others)
			}
			return err
		})
	}
}

// Only the agent on duty calls the heartbeat URL. If its call fails, another agent makes the call.
func TestHeartbeat(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	m := newMonitor(t)
	// An agent that joins may call before it knows the leader. So the followers get the URL once they are members.
	hasFormed := false
	c := awatest.New(t, 3, awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == 0 || hasFormed {
			cfg.Heartbeat = m.url
		}
	}))
	c.WaitSame()
	m.awaitCall(c)
	hasFormed = true
	for _, follower := range []int{1, 2} {
		c.Stop(follower)
		c.Start(follower)
		c.WaitSame()
	}
	awaitTeam(c)
	if calls := m.calls.Load(); calls != 1 {
		t.Fatalf("%d calls, want only the leader's", calls)
	}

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

// If the leader has no notify URL and no heartbeat URL, the agent that has them uses them.
func TestNotify_leaderLacksChannels(t *testing.T) {
	testaid.Slow(t)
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
	m.awaitCall(c)
	c.Kill(1)
	server.awaitTitles(c, say.Offline("n1"))
	c.Start(1)
	server.awaitTitles(c, say.Offline("n1")+"; "+say.Back("n1"))
	if c.Leader() == holder {
		t.Fatal("the agent with the channels leads, so this test shows nothing")
	}
}
