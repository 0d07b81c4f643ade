//go:build system && !only

package faults

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// limitConnections applies the rules of "ufw limit" to the agent's port, for the connections of some hosts.
func (h *host) limitConnections(from ...*host) {
	for _, other := range from {
		isNew := []string{"-A", "INPUT", "-s", other.addr, "-p", "tcp", "--dport", port, "--syn", "-m", "recent"}
		h.iptables(append(isNew, "--set")...)
		h.iptables(append(isNew, "--update", "--seconds", "30", "--hitcount", "6", "-j", "REJECT")...)
	}
}

// While a voter is stopped, the leader's pings and Raft exceed its limit. They must not keep it exceeded afterward.
func TestConnectionLimit_endsAfterARestart(t *testing.T) {
	t.Parallel()
	const reopensWithin = 5 * time.Minute // two pauses, because checks that overlap can use up the limit after one
	c := newSmallCluster(t, 3)
	c.startAll()
	c.awaitVoters(3, voterMost)
	c.ensureFollowers(3)
	limited := c.n(3)
	others := c.except(limited)
	limited.host.limitConnections(others[0].host, others[1].host)
	limited.kill()
	for range 6 {
		c.ask(others[0])
		c.ask(others[1])
	}
	limited.start()
	if got := c.ask(others[0]); got.State == 0 {
		t.Fatalf("the limit is not exceeded: %s", got.Text)
	}
	testaid.Await(t, reopensWithin, func() error {
		for _, a := range others {
			if got := c.ask(a); got.State != 0 {
				return fmt.Errorf("%s says %s", a.name, got.Text)
			}
		}
		return nil
	})
	c.awaitVoters(3, reopensWithin) // Raft's new connections can exceed the limit once more
	c.awaitEdit(limited, "after-the-limit")
}
