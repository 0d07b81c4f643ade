package daemon_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// killAgent ends an agent and leaves its run record as it was. Cluster.Kill alone only cuts the agent's network.
func killAgent(t *testing.T, c *awatest.Cluster, i int) {
	t.Helper()
	record := filepath.Join(c.Dir(i), "run.json")
	testaid.NoError(t, os.Link(record, record+".kept"))
	c.Kill(i)
	testaid.NoError(t, c.Ended(i))
	c.Return(i)
	testaid.NoError(t, os.Rename(record+".kept", record))
}

// rebootable is a cluster of two agents, of which n1 has a boot id that tests can change.
type rebootable struct {
	*awatest.Cluster
	t    *testing.T
	boot string
}

func newRebootable(t *testing.T) *rebootable {
	t.Helper()
	c := &rebootable{t: t, boot: "first"}
	c.Cluster = awatest.New(t, 2, awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == 1 {
			cfg.BootID = c.boot
		}
	}))
	c.WaitAll(2)
	c.awaitCrash("none")
	return c
}

// startWith starts n1 with a boot id, and waits until both agents have the event and the crash, as in awaitCrash.
func (c *rebootable) startWith(boot, event, crash string) {
	c.t.Helper()
	c.boot = boot
	c.Start(1)
	awaitEvents(c.t, c.Cluster, 0, "n1", event)
	awaitEvents(c.t, c.Cluster, 1, "n1", event)
	c.awaitCrash(crash)
}

// awaitCrash waits until both agents say of n1's crash that it "warns", is "dismissed", or that there is "none".
func (c *rebootable) awaitCrash(want string) {
	c.t.Helper()
	for i := range c.Len() {
		c.Wait("the crash of n1", func() error {
			status, err := c.Client().ClusterStatus(c.t.Context(), c.Addr(i), false, "n1")
			if err != nil {
				return err
			}
			n := status.Nodes[0]
			got := "none"
			if n.Crash.Warns(time.Now()) {
				got = "warns"
			} else if n.Crash != nil {
				got = "dismissed"
			}
			if n.Verdict != awa.Online || got != want {
				return fmt.Errorf("agent %d: n1 is %s, and its crash %s, want %s", i, n.Verdict, got, want)
			}
			return nil
		})
	}
}

// lastDay returns the availability of n1 according to n0.
func (c *rebootable) lastDay() awa.Uptime {
	c.t.Helper()
	_, all, err := c.Client().Availability(c.t.Context(), c.Addr(0))
	testaid.NoError(c.t, err)
	return all[slices.IndexFunc(all, func(n awa.NodeUptime) bool { return n.Name == "n1" })].Shares[0]
}

func TestCrash_killedAgentAndCleanReboot(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newRebootable(t)
	killAgent(t, c.Cluster, 1)
	c.startWith("first", "restarted: its agent ended without a clean stop", "none")
	c.Stop(1)
	awaitEvents(t, c.Cluster, 0, "n1", "offline: its agent was stopped (by a signal)")
	c.startWith("second", "rebooted: its server was rebooted", "none")
	if day := c.lastDay(); day.Crashes != 0 || day.Kills != 1 || day.Planned == 0 {
		t.Errorf("the availability of n1 is %+v", day)
	}
}

func TestCrash_warnsUntilMaintenance(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newRebootable(t)
	killAgent(t, c.Cluster, 1)
	c.startWith("second", "rebooted: its server rebooted unexpectedly (crash or power loss)", "warns")
	if day := c.lastDay(); day.Crashes != 1 || day.Kills != 0 || day.Planned != 0 || day.Unplanned == 0 {
		t.Errorf("the availability of n1 is %+v", day)
	}
	history, err := c.Client().NodeHistory(t.Context(), c.Addr(0), "N1", 1)
	if err != nil || len(history.Outages) != 1 || !history.Outages[0].Crashed || history.Uptimes[3].Crashes != 1 {
		t.Errorf("the history of n1 is %+v (%v)", history, err)
	}
	if _, err := c.Client().NodeHistory(t.Context(), c.Addr(0), "n9", 1); !errors.Is(err, awa.ErrUnknownNode) {
		t.Errorf("the history of an unknown node: %v", err)
	}
	c.Stop(1)
	c.startWith("second", "restarted: its agent was restarted", "warns")

	n := c.Nodes(0)["n1"]
	n.Maintenance = time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	c.MustEdit(0, awatest.UpdateEdit(n))
	c.Wait("n1 to dismiss its crash", func() error {
		self, err := c.Ping(1)
		if err != nil || !self.Crash.Dismissed {
			return fmt.Errorf("%+v, %v", self.Crash, err)
		}
		return nil
	})
	c.awaitCrash("dismissed")
}
