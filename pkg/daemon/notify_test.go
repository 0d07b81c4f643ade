package daemon_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"are-we-alive/pkg/awatest"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/daemon"
	"are-we-alive/pkg/notify"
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
		if title, _, _ = strings.Cut(title, " after "); title != "over" && !strings.Contains(title, "others can't reach it") {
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

// The heartbeat is the leader's alone, and another agent makes the call that the leader can't.
func TestHeartbeat(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	calls, refused := 0, 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if calls++; calls == refused {
			http.Error(w, "not now", http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	url, err := notify.ParseURL(server.URL + "/geheim")
	testaid.NoError(t, err)
	called := func(times int) {
		t.Helper()
		testaid.Await(t, awatest.Patience, func() error {
			mu.Lock()
			defer mu.Unlock()
			if calls != times {
				return fmt.Errorf("%d calls, want %d", calls, times)
			}
			return nil
		})
	}
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Heartbeat = url }))
	c.WaitSame()
	c.WaitVoters(3)
	called(1)
	mu.Lock()
	refused = 2
	mu.Unlock()
	c.Kill(c.Leader())
	called(3)
	c.Wait("the new leader has asked another one", func() error {
		if !c.Logged(c.Leader(), "another agent called it") {
			return errors.New("it has not")
		}
		return nil
	})
}
