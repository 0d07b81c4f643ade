//go:build system

package upgrade

import (
	"fmt"
	"net"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// firstWithNotify is the first release that has notify URLs and nodes without an agent.
const firstWithNotify = "bbdfedb"

// TestNotify_one_agent checks that today's agent ends an alarm that the release sent. If the node returns
// while the agent is stopped, only the release's stored data shows that there was an alarm.
func TestNotify_one_agent(t *testing.T) {
	t.Parallel()
	for name, returnsEarly := range map[string]bool{"returns during the upgrade": true, "returns later": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forCommits(t, releases.Since(firstWithNotify), func(t *testing.T, commit string) {
				c, in := newNotifyingCluster(t, commit, 1)
				a := c.agents[0]
				if commit != firstWithNotify { // which probes ports at every check
					a.Args = append(a.Args, "--tcp-interval", "1s")
				}
				c.start(1)
				host, port := unusedAddr(t)
				device := listen(t, host, port)
				c.run(c.agent, a, "node", "add", "switch1", host, port, "--tcp")
				c.awaitVerdict(a, "switch1", "online")
				testaid.NoError(t, device.Close())
				in.await("switch1", alarm())

				c.stop(a)
				if !returnsEarly {
					c.upgradeAll()
					c.awaitVerdict(a, "switch1", "offline")
				}
				in.expectOpen("switch1")
				listen(t, host, port)
				if returnsEarly {
					c.upgradeAll()
				}
				in.await("switch1", recovery())
			})
		})
	}
}

// TestNotify_cluster upgrades a cluster one agent at a time while one is dead. Today's agents must end the release's alarm.
func TestNotify_cluster(t *testing.T) {
	t.Parallel()
	c, in := newNotifyingCluster(t, releases.Last, 3)
	c.start(3)
	dead := c.agents[2]
	dead.Kill()
	in.await(dead.Name, alarm())
	for _, a := range c.agents[:2] {
		c.upgrade(a)
		c.awaitVerdict(a, dead.Name, "offline")
	}
	in.expectOpen(dead.Name)
	c.upgrade(dead)
	in.await(dead.Name, recovery())
}

// TestNotify_mixed runs one version on the founder and another on the other agents. First another agent dies and
// returns while the founder leads. Then the founder does, so that the other version must take over.
func TestNotify_mixed(t *testing.T) {
	t.Parallel()
	for name, founderUpgraded := range map[string]bool{"the release leads first": false, "today leads first": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, in := newNotifyingCluster(t, releases.Last, 3)
			founder := c.agents[0]
			upgraded := c.agents[1:]
			if founderUpgraded {
				upgraded = c.agents[:1]
			}
			for _, a := range upgraded {
				a.Change = nil
			}
			c.start(3)
			for _, a := range []*program.Agent{c.agents[2], founder} {
				t.Logf("%s dies while %s leads", a.Name, c.ask(c.check, a).Leader)
				a.Kill()
				in.await(a.Name, alarm())
				in.expectOpen(a.Name)
				a.Start()
				in.await(a.Name, recovery())
				c.awaitHealthy(a)
			}
		})
	}
}

// newNotifyingCluster prepares a cluster whose agents all send their notifications to the returned inbox.
func newNotifyingCluster(t *testing.T, commit string, size int) (*cluster, *inbox) {
	t.Helper()
	in := newInbox(t) // first, so that it outlives the agents
	c := newCluster(t, commit, "", size)
	for _, a := range c.agents {
		in.subscribe(a)
	}
	return c, in
}

// awaitVerdict waits until an agent knows a leader and reports the given verdict for a node.
func (c *cluster) awaitVerdict(a *program.Agent, node, verdict string) {
	c.t.Helper()
	testaid.Await(c.t, time.Minute, func() error {
		v := c.ask(c.check, a)
		for _, n := range v.Nodes {
			if v.Leader != "" && n.Name == node && n.Verdict == verdict {
				return nil
			}
		}
		return fmt.Errorf("check_awa at %s: %+v, want a leader and %s %s", a.Name, v, node, verdict)
	})
}

// listen opens the port of a node without an agent, until the listener is closed or the test ends.
func listen(t *testing.T, host, port string) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(host, port))
	testaid.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener
}
