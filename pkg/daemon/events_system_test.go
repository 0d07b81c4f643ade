//go:build system

package daemon_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/daemon"
)

func TestEvents(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 3)
	c.WaitSame()
	const offline = "offline: its agent was stopped (by a signal), 1 other does not see it either"
	awaitHappened(t, c, 0, "n2", "joined: at "+c.Addr(2), "online")
	c.Stop(2)
	awaitHappened(t, c, 0, "n2", "stopped: by a signal", offline)
	awaitHappened(t, c, 1, "n2", "stopped: by a signal", offline)
	c.Start(2)
	awaitHappened(t, c, 1, "n2", offline, "restarted: its agent was restarted")
	awaitHappened(t, c, 2, "n2", "stopped: by a signal", "watching: again: what happened meanwhile was not seen",
		"restarted: its agent was restarted")

	maintain := func(until string) {
		n := c.Nodes(0)["n1"]
		e := awa.Edit{Action: awa.Update, Key: awa.NewUID(), Data: fmt.Appendf(nil,
			`{"id":%d,"name":"n1","host":%q,"port":%d,"maintenance":%q,"by":"ops"}`, n.ID, n.Host, n.Port, until)}
		if _, _, err := c.Client().Edit(t.Context(), c.Addr(0), e, 0); err != nil {
			t.Fatal(err)
		}
	}
	until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	maintain(until)
	awaitHappened(t, c, 2, "n1", "maintenance: until "+until)
	maintain("")
	awaitHappened(t, c, 2, "n1", "maintenance: until "+until, "maintenance_ended")
	// It must begin before it is over, on a busy machine too.
	maintain(time.Now().Add(testaid.Stretch(2 * time.Second)).UTC().Format(time.RFC3339))
	c.Wait("the maintenance is over", func() error {
		if all := happened(t, c, 2, "n1"); all[len(all)-1] != "maintenance_ended: its time is over" {
			return fmt.Errorf("%q", all)
		}
		return nil
	})

	e := awatest.CreateEdit("gone")
	e.Key = awa.NewUID()
	_, node, err := c.Client().Edit(t.Context(), c.Addr(0), e, 0)
	if err != nil {
		t.Fatal(err)
	}
	// How many others do not see it depends on how many have heard of it by then.
	const refused = "offline: the host answers, its agent is not running (connection refused)"
	c.Wait("gone is offline", func() error {
		all := happened(t, c, 1, "gone")
		if len(all) != 2 || all[0] != "joined: at "+node.Addr() || !strings.HasPrefix(all[1], refused) {
			return fmt.Errorf("%q", all)
		}
		return nil
	})
	del := awa.Edit{Action: awa.Delete, Key: awa.NewUID(), Data: fmt.Appendf(nil, `{"id":%d,"by":"ops"}`, node.ID)}
	if _, _, err := c.Client().Edit(t.Context(), c.Addr(0), del, 0); err != nil {
		t.Fatal(err)
	}
	c.Wait("it is removed", func() error {
		set, err := c.Client().Events(t.Context(), c.Addr(1), awa.EventQuery{Nodes: []string{"gone"}})
		if last := set.Events[len(set.Events)-1]; err != nil || last.Kind != awa.EventRemoved || last.By != "ops from 127.0.0.1" {
			return fmt.Errorf("%+v, %v", last, err)
		}
		return nil
	})

	agent, shares, err := c.Client().Availability(t.Context(), c.Addr(0))
	if err != nil || agent != "n0" || len(shares) != 3 {
		t.Fatalf("%s: %+v, %v", agent, shares, err)
	}
	for _, s := range shares {
		day := s.Shares[0]
		if well := day.Online == day.Watched; well != (s.Name != "n2") || day.Watched == 0 {
			t.Errorf("%s was online for %v of %v", s.Name, time.Duration(day.Online), time.Duration(day.Watched))
		}
	}
}

// All agents say of the leader that it can't notify people when its program fails. The leader says why.
func TestOnEvent_fails(t *testing.T) {
	t.Parallel()
	program := filepath.Join(t.TempDir(), "program")
	if err := testaid.WriteProgram(program, []byte("#!/bin/sh\necho no mail server >&2\nexit 1\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.OnEvent = program }))
	c.WaitSame()
	c.MustEdit(0, awatest.CreateEdit("dead"))
	for i := range 3 {
		c.Wait("agent "+c.Name(i)+" says it", func() error {
			want, leader := "awa-agent doctor --notify on ", c.Leader()
			if i == leader {
				want = "exit status 1: no mail server"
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

// What the leader can't deliver, another agent does. What nobody can is tried again, and is a health code meanwhile.
func TestNotify_refused(t *testing.T) {
	t.Parallel()
	server := newNtfy(t)
	server.refuse = func(attempt int) bool { return attempt == 1 } // that of the leader
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	c.WaitSame()
	c.MustEdit(0, awatest.CreateEdit("dead"))
	server.wait(c, "dead is offline")
	server.mu.Lock()
	tried := server.tried
	server.refuse = func(attempt int) bool { return attempt <= tried+6 } // two attempts of all agents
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
			return h.Code == awa.NotNotified && strings.Contains(h.Text, "internal server error")
		}) {
			return fmt.Errorf("%+v, %v", st.Health, err)
		}
		if strings.Contains(fmt.Sprint(st), "geheim") {
			t.Errorf("the status has secrets: %+v", st)
		}
		return nil
	})
	server.wait(c, "dead is offline; second is offline")
	for i := range 3 {
		if c.Logged(i, "geheim") {
			t.Errorf("the log of agent %d has secrets", i)
		}
	}
}

// An alarm that nobody could deliver outlives a restart of all agents. It is delivered once the service takes messages.
func TestNotify_restartOfAll(t *testing.T) {
	t.Parallel()
	server := newNtfy(t)
	server.refuse = func(int) bool { return true }
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Notify = server.target(t, "") }))
	c.WaitSame()
	c.MustEdit(0, awatest.CreateEdit("dead"))
	refused := func() {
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
	refused()
	c.Stop(0, 1, 2)
	c.Start(0, 1, 2)
	refused()
	c.Kill(0, 1, 2)
	c.Start(0, 1, 2)
	server.mu.Lock()
	server.refuse = nil
	server.mu.Unlock()
	server.wait(c, "dead is offline")
	c.MustEdit(0, awatest.CreateEdit("last")) // whose message comes after a second one, if there were one
	server.wait(c, "dead is offline; last is offline")
}
