//go:build !race

package daemon_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// If the leader's on_event script fails, all agents report NOT_NOTIFIED for the leader. The leader also gives the
// cause.
func TestOnEvent_fails(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	program := filepath.Join(t.TempDir(), "program")
	testaid.NoError(t, testaid.WriteProgram(program, []byte("#!/bin/sh\necho no mail server >&2\nexit 1\n"), 0o755))
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.OnEvent = program }))
	c.WaitSame()
	c.MustEdit(0, awatest.CreateEdit("dead"))
	for i := range 3 {
		c.Wait("agent "+c.Name(i)+" says it", func() error {
			leader := c.Leader()
			want := "on " + c.Name(leader) + ", run awa-agent doctor --notify"
			if i == leader {
				want = "exit status 1: " + want
			}
			st, err := c.Client().ClusterStatus(t.Context(), c.Addr(i), true)
			if !slices.ContainsFunc(st.Health, func(h awa.Condition) bool {
				return h.Code == awa.NotNotified && h.Agent == c.Name(leader) && strings.Contains(h.Text, want)
			}) {
				return fmt.Errorf("%+v, %v", st.Health, err)
			}
			return nil
		})
	}
}

// If the leader can't deliver a message, another agent does. If no agent can, they retry, and report NOT_NOTIFIED in
// the meantime.
func TestNotify_refused(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	server := newNtfy(t)
	server.refuse = func(attempt int) bool { return attempt == 1 } // the leader's attempt
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	c.WaitSame()
	c.MustEdit(0, awatest.CreateEdit("dead"))
	server.awaitTitles(c, say.Offline("dead"))
	server.mu.Lock()
	tried := server.tried
	server.refuse = func(attempt int) bool { return attempt <= tried+6 } // two attempts by each agent
	server.mu.Unlock()
	if tried != 2 {
		t.Errorf("the service was asked %d times, not by the leader and one other", tried)
	}
	again := awatest.CreateEdit("second")
	again.Key = awa.NewUID()
	c.MustEdit(0, again)
	c.Wait("it is a health code", func() error {
		st, err := c.Client().ClusterStatus(t.Context(), c.Addr(c.Leader()), true)
		if !slices.ContainsFunc(st.Health, func(h awa.Condition) bool {
			return h.Code == awa.NotNotified && strings.Contains(h.Text, "500")
		}) {
			return fmt.Errorf("%+v, %v", st.Health, err)
		}
		if text := fmt.Sprint(st); strings.Contains(text, "geheim") || strings.Contains(text, "internal server error") {
			t.Errorf("the status has secrets, or the service's own words: %+v", st)
		}
		return nil
	})
	server.awaitTitles(c, say.Offline("dead")+"; "+say.Offline("second"))
	for i := range 3 {
		if c.Logged(i, "geheim") {
			t.Errorf("the log of agent %d has secrets", i)
		}
	}
}

// An undelivered alarm survives a restart of all agents. It is delivered once the service accepts messages. An agent
// that stops last or starts first may begin an attempt of its own, so each agent may deliver it, but only once.
func TestNotify_restartOfAll(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	server := newNtfy(t)
	server.refuse = func(int) bool { return true }
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	c.WaitSame()
	c.MustEdit(0, awatest.CreateEdit("dead"))
	awaitAttempts := func() {
		t.Helper()
		server.mu.Lock()
		before := server.tried
		server.mu.Unlock()
		c.Wait("all agents have tried", func() error {
			server.mu.Lock()
			defer server.mu.Unlock()
			if server.tried < before+3 {
				return fmt.Errorf("%d attempts, after %d", server.tried, before)
			}
			return nil
		})
	}
	awaitAttempts()
	c.Stop(0, 1, 2)
	c.Start(0, 1, 2)
	awaitAttempts()
	c.Kill(0, 1, 2)
	c.Start(0, 1, 2)
	c.Leader()
	server.mu.Lock()
	server.refuse = nil
	server.mu.Unlock()
	// A restart can take longer than the four sweeps that confirm an outage, so people may hear of the agents too.
	deadNode := regexp.MustCompile(`\b(dead|last)\b`)
	awaitNames := func(pattern string) {
		t.Helper()
		c.Wait("people hear of "+pattern, func() error {
			titles := server.receivedTitles()
			if names := strings.Join(deadNode.FindAllString(titles, -1), " "); !regexp.MustCompile(pattern).MatchString(names) {
				return fmt.Errorf("they heard %q", titles)
			}
			return nil
		})
	}
	awaitNames("^(dead ?){1,3}$")
	c.MustEdit(0, awatest.CreateEdit("last")) // further repeats would arrive before this message
	awaitNames("^(dead ){1,3}last")
}
