//go:build system && !only

package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// TestOldList makes a voter miss edits while it polls every agent ten times a second. Once a node is dead, no agent
// may say OK, even if its list lacks that node.
func TestOldList(t *testing.T) {
	t.Parallel()
	rounds := testaid.Seeds(t, 1)
	for name, test := range map[string]struct {
		size  int
		round func(*cluster, int) (dead span)
	}{
		"a voter was down":        {3, (*cluster).missWhileDown},
		"a link is cut, 3 agents": {3, (*cluster).missBehindCut},
		"a link is cut, of 5":     {5, (*cluster).missBehindCut},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSmallCluster(t, test.size)
			c.startAll()
			c.awaitVoters(test.size, voterMost)
			pollers := c.poll(100 * time.Millisecond)
			var dead []span
			for i := range rounds {
				dead = append(dead, test.round(c, i))
			}
			pollers.awaitOK(t) // otherwise they could be unable to see a false one
			answers := pollers.end()
			for _, wrong := range falseOK(answers, dead) {
				t.Error(wrong)
			}
			fmt.Printf("%s: %d rounds, %d answers.\n", name, rounds, len(answers))
		})
	}
}

// missWhileDown kills a voter, adds a dead node while it is down, and starts it again.
func (c *cluster) missWhileDown(round int) (dead span) {
	victim, other := c.twoRandomAgents()
	victim.kill()
	killed := time.Now()
	sleepBetween(time.Second, 25*time.Second)
	name := fmt.Sprint("db", round)
	c.awaitEdit(other, name)
	victim.start()
	began := time.Now()
	c.awaitHeld(victim, name)
	if took := time.Since(began); took > testaid.Stretch(time.Second) {
		c.t.Errorf("%s had the edit %v after it had listened again", victim.name, took)
	}
	c.edit(victim, "node", "set", name, "--label", "seen=here")
	sleepBetween(0, time.Second)
	dead = span{killed, time.Now()}
	c.removeDeadNode(name)
	return dead
}

// missBehindCut cuts the link between the leader and a voter, and adds a dead node meanwhile.
func (c *cluster) missBehindCut(round int) (dead span) {
	leader := c.named(c.ask(c.n(1)).Leader)
	out := c.agents[0]
	for out == leader {
		out = c.agents[rand.IntN(len(c.agents))]
	}
	c.cut([]int{slices.Index(c.agents, leader) + 1}, []int{slices.Index(c.agents, out) + 1})
	sleepBetween(0, 5*time.Second)
	name := fmt.Sprint("db", round)
	c.awaitEdit(c.agents[rand.IntN(len(c.agents))], name)
	added := time.Now()
	for _, a := range c.agents {
		c.awaitHeld(a, name)
	}
	if took := time.Since(added); took > testaid.Stretch(20*time.Second) {
		c.t.Errorf("all agents had the edit after %v", took)
	}
	for i, a := range c.agents { // each accepts edits, which all agents show at once
		label := fmt.Sprintf("at%d=%s", i, a.name)
		c.edit(a, "node", "set", name, "--label", label)
		got := c.ask(a)
		if got.hasCodeFor("NO_LEADER", "") || got.hasCodeFor("NO_LEADER", a.name) || len(got.Voters) != len(c.agents) {
			c.t.Errorf("%s takes edits and says: %v, voters %v", a.name, got.Health, got.Voters)
		}
	}
	sleepBetween(0, 5*time.Second)
	dead = span{added, time.Now()}
	for _, h := range c.hosts() {
		h.clearFirewall()
	}
	c.removeDeadNode(name)
	return dead
}

// twoRandomAgents returns two random agents.
func (c *cluster) twoRandomAgents() (a, b *agent) {
	order := rand.Perm(len(c.agents))
	return c.agents[order[0]], c.agents[order[1]]
}

// awaitHeld waits until an agent's list has a node.
func (c *cluster) awaitHeld(a *agent, name string) {
	c.t.Helper()
	testaid.Await(c.t, voterMost, func() error { return c.checkListed(a, name) })
}

// removeDeadNode removes a dead node, and waits until every agent reports OK.
func (c *cluster) removeDeadNode(name string) {
	c.t.Helper()
	c.edit(c.n(1), "node", "remove", name)
	for _, a := range c.agents {
		testaid.Await(c.t, voterMost, func() error {
			if got := c.ask(a); got.State != 0 || len(got.Voters) != len(c.agents) {
				return fmt.Errorf("%s says %d, %s", a.name, got.State, got.Text)
			}
			return nil
		})
	}
}
