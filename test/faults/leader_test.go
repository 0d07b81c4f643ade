//go:build system

package faults

import (
	"fmt"
	"slices"

	"are-we-alive/test/support/testaid"
)

// named returns the agent with the given name.
func (c *cluster) named(name string) *agent {
	i := slices.IndexFunc(c.agents, func(a *agent) bool { return a.name == name })
	if i < 0 {
		c.t.Fatalf("there is no agent %s", name)
	}
	return c.agents[i]
}

// awaitLeader waits until all five agents vote and report the same leader.
func (c *cluster) awaitLeader() (leader *agent) {
	c.t.Helper()
	testaid.Await(c.t, voterMost, func() error {
		leader = nil
		for _, a := range c.agents {
			got := c.ask(a)
			if len(got.Voters) != 5 || got.Leader == "" || leader != nil && got.Leader != leader.name {
				return fmt.Errorf("check_awa at %s names the leader %q and the voters %v, want one leader and 5 voters: %s",
					a.name, got.Leader, got.Voters, got.Text)
			}
			leader = c.named(got.Leader)
		}
		return nil
	})
	return leader
}
