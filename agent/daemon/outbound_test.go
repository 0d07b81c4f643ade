package daemon_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/agent/list/consensus"
	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// firewalled is a cluster in which one agent can be outbound-only, and behind a firewall.
type firewalled struct {
	*awatest.Cluster
	t        *testing.T
	outbound int                    // the agent that gets the setting at its next start, or -1
	blocked  atomic.Pointer[string] // the address to which no agent can connect
	ownPort  bool                   // a clone is configured with its own port, not the original's
}

func newFirewalled(t *testing.T, size int) *firewalled {
	t.Helper()
	c := &firewalled{t: t, outbound: -1}
	c.Cluster = awatest.New(t, size, awatest.Configure(func(i int, cfg *daemon.Config) {
		cfg.Timing.Replace = time.Hour
		cfg.OutboundOnly = i == c.outbound
		if i >= size {
			c.configureClone(cfg)
		}
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if blocked := c.blocked.Load(); blocked != nil && addr == *blocked {
				return nil, &net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}
			}
			return dial(ctx, network, addr)
		}
	}))
	return c
}

// configureClone configures an agent like the outbound-only one.
func (c *firewalled) configureClone(cfg *daemon.Config) {
	cfg.Name = c.Name(c.outbound)
	cfg.OutboundOnly = true
	if !c.ownPort {
		cfg.Port = c.Nodes(0)[cfg.Name].Port
	}
}

// setOutboundOnly restarts an agent with or without the setting, and waits until all agents list it that way and see
// it online.
func (c *firewalled) setOutboundOnly(i int, isSet bool) {
	c.t.Helper()
	c.outbound = -1
	if isSet {
		c.outbound = i
	}
	c.Stop(i)
	c.Start(i)
	for _, at := range c.Running() {
		c.awaitNode(at, i, fmt.Sprintf("outbound-only: %t", isSet), func(n awa.NodeStatus) bool {
			return n.Node.IsOutboundOnly() == isSet && n.Verdict == awa.Online
		})
	}
}

// awaitNode waits until an agent's status of agent i matches.
func (c *firewalled) awaitNode(at, i int, what string, matches func(awa.NodeStatus) bool) {
	c.t.Helper()
	c.Wait(fmt.Sprintf("agent %d says of agent %d: %s", at, i, what), func() error {
		st, err := c.Client().ClusterStatus(c.t.Context(), c.Addr(at), false)
		if err != nil {
			return err
		}
		if n := nodeOf(c.t, c.Cluster, st, i); !matches(n) {
			return fmt.Errorf("it says %+v, and %+v", n, st.Health)
		}
		return nil
	})
}

// awaitHealthy waits until no running agent has a health code, apart from NO_KEY.
func (c *firewalled) awaitHealthy() {
	c.t.Helper()
	for _, i := range c.Running() {
		c.Wait(fmt.Sprintf("agent %d has no health code", i), func() error {
			st := liveStatus(c.t, c.Cluster, i)
			if slices.ContainsFunc(st.Health, func(h awa.Condition) bool { return h.Code != awa.NoKey }) {
				return fmt.Errorf("it says %+v", st.Health)
			}
			return nil
		})
	}
}

// A voter that becomes outbound-only gives up its vote, and can vote again once the setting is off.
func TestOutboundOnly_onAndOff(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct {
		size                 int
		leads, isUnreachable bool
	}{
		"a voter":                    {size: 3},
		"a voter with a successor":   {size: 4},
		"the leader":                 {size: 3, leads: true},
		"the only voter of two":      {size: 2, leads: true},
		"an unreachable voter":       {size: 3, isUnreachable: true},
		"the unreachable only voter": {size: 2, leads: true, isUnreachable: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newFirewalled(t, test.size)
			voters := c.Voters()
			leader := c.Leader()
			i := voters[slices.IndexFunc(voters, func(i int) bool { return (i == leader) == test.leads })]
			if test.isUnreachable {
				c.blocked.Store(new(c.Addr(i)))
				c.Stop(i)
				c.Start(i)
				isAway := func(n awa.NodeStatus) bool { return n.Verdict != awa.Online }
				c.awaitNode((i+1)%test.size, i, "not online", isAway)
			}

			c.setOutboundOnly(i, true)
			c.Wait("it has lost its vote", func() error {
				if voters := c.Voters(); slices.Contains(voters, i) {
					return fmt.Errorf("the voters are %v", voters)
				}
				return nil
			})
			c.WaitVoters(consensus.TargetVoters(test.size - 1))
			_, added := c.MustEdit(i, awatest.CreateEdit("x"))
			c.MustEdit((i+1)%test.size, awatest.DeleteEdit(added.ID))
			c.WaitSame()
			c.awaitHealthy()

			c.blocked.Store(nil)
			c.setOutboundOnly(i, false)
			c.WaitVoters(consensus.TargetVoters(test.size))
			c.awaitHealthy()
		})
	}
}

// A clone is DUPLICATE on all agents, and its reports don't hide the death of the original.
func TestOutboundOnly_clone(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	for name, ownPort := range map[string]bool{"with the same address": false, "with its own address": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const original = 2
			c := newFirewalled(t, 3)
			c.ownPort = ownPort
			c.setOutboundOnly(original, true)
			c.WaitVoters(1)
			clone := c.Add()
			c.Leave(clone)
			c.Stop(original)
			testaid.NoError(t, os.CopyFS(c.Dir(clone), os.DirFS(c.Dir(original))))
			c.Start(original)
			c.awaitNewestProcess(original)

			c.Start(clone)
			awaitHealth(t, c.Cluster, clone, awa.Duplicate, c.Name(original))
			awaitHealth(t, c.Cluster, 0, awa.Duplicate, c.Name(original))
			c.awaitNewestProcess(original)

			c.Kill(original)
			for at := range original {
				c.awaitNode(at, original, "offline", func(n awa.NodeStatus) bool { return n.Verdict == awa.Offline })
			}
			c.Stop(clone)
			c.Start(clone)
			tick := time.NewTicker(awatest.Watch)
			defer tick.Stop()
			for end := time.Now().Add(verdict.CheckInLasts / 2); time.Now().Before(end); <-tick.C {
				if n := nodeOf(t, c.Cluster, liveStatus(t, c.Cluster, 0), original); n.Verdict != awa.Offline {
					t.Fatalf("the dead original is %+v", n)
				}
			}
			awaitHealth(t, c.Cluster, clone, awa.Duplicate, c.Name(original))
			c.Stop(clone)
		})
	}
}

// awaitNewestProcess waits until the agents before agent i have a report of its running process.
func (c *firewalled) awaitNewestProcess(i int) {
	c.t.Helper()
	self, err := c.Ping(i)
	testaid.NoError(c.t, err)
	for at := range i {
		c.awaitNode(at, i, "its newest process reports", func(n awa.NodeStatus) bool {
			return n.Verdict == awa.Online && n.Self != nil && n.Self.Instance == self.Instance
		})
	}
}

// After a kill, the others still have a report of the old process. The new one doesn't take that for a clone's.
func TestOutboundOnly_killedAgentIsNoClone(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	const killed = 2
	c := newFirewalled(t, 3)
	c.setOutboundOnly(killed, true)
	c.WaitVoters(1)
	killAgent(t, c.Cluster, killed)
	c.Start(killed)
	c.awaitNewestProcess(killed)
	awaitEvents(t, c.Cluster, 0, c.Name(killed), "restarted: its agent ended without a clean stop")
	c.awaitHealthy()
	for i := range c.Len() {
		if c.Logged(i, string(awa.Duplicate)) || c.Logged(i, "a copy of this data directory") {
			t.Errorf("agent %d has reported a clone", i)
		}
	}
}

// Nobody can bring an outbound-only agent the correction of an address that it needs to fetch that correction.
func TestOutboundOnly_wrongAddressOfTheOnlyListenerIsCorrected(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newFirewalled(t, 2)
	c.setOutboundOnly(1, true)
	c.WaitVoters(1)
	hub := c.Nodes(0)[c.Name(0)]
	setPort := func(port awa.Port) {
		data := fmt.Sprintf(`{"id":%d,"name":%q,"host":%q,"port":%d}`, hub.ID, hub.Name, hub.Host, port)
		c.MustEdit(0, awa.Edit{Action: awa.Update, Data: []byte(data)})
	}
	_, wrongPort, err := awa.ParseAddr(testaid.FreeAddr(t), 0)
	testaid.NoError(t, err)
	c.blocked.Store(new(c.Addr(1)))
	setPort(wrongPort)
	c.awaitNode(1, 0, "offline at the wrong port", func(n awa.NodeStatus) bool {
		return n.Node.Port == wrongPort && n.Verdict == awa.Offline
	})
	setPort(hub.Port)
	c.awaitNode(1, 0, "online", func(n awa.NodeStatus) bool { return n.Verdict == awa.Online })
	c.awaitHealthy()
}
