//go:build system && chaos

package faults

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// growth is a chaos whose cluster changes its size. Its agents are the current members, the oldest first.
type growth struct {
	*chaos
	servers []*agent // members or not
	end     time.Time
	// target is the node that all writers relabel. They don't add and remove nodes, because after a
	// rollback the id of a writer's node can be an agent's.
	target awa.Node
}

// TestChaosGrowth repeatedly grows a cluster from one server to seven and shrinks it back, while each agent takes
// edits. It takes snapshots throughout, and later restores them with links that come up late. Each time the cluster
// reaches seven servers, its founder is rolled back to when it was the only voter.
//
// Every edit is accounted for (see account). check_awa never says OK while lists contradict each other, and never
// advises stopping a healthy agent.
func TestChaosGrowth(t *testing.T) {
	t.Parallel()
	g := &growth{chaos: newChaos(t, 7)}
	g.servers = g.agents
	g.end = time.Now().Add(g.lasts)
	pollers := g.poll(2 * time.Second) // of all servers
	defer func() {                     // also if the agents never agree again
		g.endWriters(g.servers...)
		g.judgeAdvice(pollers.end(), g.servers)
		g.account(g.listOf(g.referenceAgent()))
		g.summarize()
	}()
	g.startFounder()
	g.cycle()
	for !g.isOver() {
		g.cycle()
	}
	g.endWriters(g.servers...)
	g.awaitSame()
	if countEdits(g.edits, refused) == 0 {
		t.Error("no edit was refused")
	}
}

// isOver reports whether the time is up or the test has failed.
func (g *growth) isOver() bool { return time.Now().After(g.end) || g.t.Failed() }

// cycle grows the cluster and shrinks it again. When the time is up, it finishes only the first cycle, without the
// random restores.
func (g *growth) cycle() {
	g.happens["cycle"]++
	isCutShort := func() bool { return g.t.Failed() || g.isOver() && g.happens["cycle"] > 1 }
	founder := g.agents[0]
	for len(g.agents) < len(g.servers) && !isCutShort() {
		if len(g.agents) <= 2 {
			g.takeSnapshot(founder)
		}
		g.runForAWhile()
		g.join()
	}
	if !isCutShort() {
		g.restoreFounder(founder)
	}
	for len(g.agents) > 1 && !isCutShort() {
		g.runForAWhile()
		g.leave(g.randomAgent())
	}
}

// runForAWhile lets the cluster work for a few seconds, takes snapshots, and sometimes restores some.
// It always does so with two servers, where a single disk has the only vote.
func (g *growth) runForAWhile() {
	g.pause(3 * time.Second)
	g.takeRandomSnapshots()
	if g.oneIn(2) { // otherwise the next step can come while the voters change
		g.awaitSteady()
	}
	g.pause(3 * time.Second)
	g.takeRandomSnapshots()
	switch {
	case g.isOver():
	case len(g.agents) == 2:
		g.restoreOnlyVoter()
	case g.oneIn(3):
		g.pause(2 * time.Second)
		g.restoreRandom()
	}
}

// startFounder starts the first agent, and adds the target: a port of the monitor, so that check_awa can say OK.
func (g *growth) startFounder() {
	g.t.Helper()
	var ln net.Listener
	g.monitor.inside(func() (err error) {
		ln, err = net.Listen("tcp", g.monitor.addr+":80")
		return err
	})
	g.t.Cleanup(func() { ln.Close() })
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			conn.Close()
		}
	}()

	founder := g.servers[0]
	g.agents = []*agent{founder}
	began := time.Now()
	founder.start("--first")
	g.awaitListed(founder)
	g.noteUnlisted(began, founder)
	g.edit(founder, "node", "add", "target", g.monitor.addr, "80", "--tcp")
	target, err := g.nodeAt(founder, "target")
	testaid.NoError(g.t, err)
	g.target = target
	g.startWriter(founder)
}

// join adds a server with an empty disk. It doesn't wait for the voters to change.
func (g *growth) join() {
	g.t.Helper()
	isFree := func(a *agent) bool { return !slices.Contains(g.agents, a) }
	a := g.servers[slices.IndexFunc(g.servers, isFree)]
	g.happens["join"]++
	g.logStep("%s joins as server %d", a.name, len(g.agents)+1)
	defer g.unlist(a)()
	a.start("--join", g.randomAgent().host.addr)
	g.startWriter(a)
	g.awaitListed(a)
	g.agents = append(g.agents, a)
}

// leave removes a server's node, stops its agent and destroys its disk.
func (g *growth) leave(a *agent) {
	g.t.Helper()
	g.happens["leave"]++
	g.logStep("%s leaves %d servers", a.name, len(g.agents)-1)
	defer g.unlist(a)()
	g.endWriters(a)
	g.agents = g.except(a)
	at := g.randomAgent()
	testaid.Await(g.t, voterMost, func() error { // the only voter stays until another agent can take over
		if _, err := g.nodeAt(at, a.name); errors.Is(err, awa.ErrUnknownNode) {
			return nil
		}
		out, _ := g.monitor.command(program.Path("awa-agent"), "node", "remove", a.name, "--agent", at.host.addr,
			"--key-file", g.clusterKey()).CombinedOutput()
		return fmt.Errorf("%s is on the list: %s", a.name, out)
	})
	a.stop()
	g.wipe(a)
	g.awaitSteady()
}

// startWriter starts a writer whose keys differ from those of the server's earlier writers.
func (g *growth) startWriter(a *agent) {
	g.t.Helper()
	prefix := fmt.Sprintf("%s.%d", a.name, g.happens["join"])
	g.writers[a] = startRelabeler(g.t, a, prefix, g.target)
}

// awaitListed waits until an agent is on its own list.
func (g *growth) awaitListed(a *agent) {
	g.t.Helper()
	uid := g.awaitPing(a).UID
	testaid.Await(g.t, voterMost, func() error {
		node, err := g.nodeAt(a, a.name)
		if err == nil && node.UID != uid {
			return fmt.Errorf("node %s still belongs to an earlier agent", a.name)
		}
		return err
	})
}

// awaitSteady waits until the members agree on a leader and on the right number of voters, and their lists don't
// conflict or lag.
func (g *growth) awaitSteady() {
	g.t.Helper()
	began := time.Now()
	testaid.Await(g.t, voterMost, func() error {
		g.neverOKWhileDifferent()
		err := g.checkSteady()
		if err != nil && time.Since(began) > steadyMost {
			g.t.Fatalf("after %v still: %v", steadyMost, err)
		}
		return err
	})
	for _, a := range g.agents {
		g.awaitListed(a)
	}
}

// steadyMost limits the wait for a steady cluster however busy the machine is, so that a failing run ends in time.
const steadyMost = 150 * time.Second

// checkSteady returns what keeps the cluster from being steady, or nil.
func (g *growth) checkSteady() error {
	before := g.ping(g.agents...)
	leader := g.leaderIn(before)
	if leader == nil {
		return errors.New("no agent leads")
	}
	voters := votersOf(before[leader])
	if want := votersFor(len(g.agents)); len(voters) != want {
		return fmt.Errorf("%s leads %d voters, want %d", leader.name, len(voters), want)
	}
	after := g.ping(g.agents...)
	for _, a := range g.agents {
		switch {
		case before[a].Leader != before[leader].UID:
			return fmt.Errorf("%s does not follow %s", a.name, leader.name)
		case after[a].State < before[leader].State:
			return fmt.Errorf("%s lags behind %s", a.name, leader.name)
		case !g.extends(leader, positionOf(before[a])):
			return fmt.Errorf("the leader %s lacks the list of %s (%v)", leader.name, a.name, positionOf(before[a]))
		}
	}
	return nil
}

// extends reports whether an agent's list includes the list at a position.
func (g *growth) extends(a *agent, at position) bool {
	own := positionOf(g.awaitPing(a))
	return own.State >= at.State && !g.conflicts(a, own, at)
}

// leaderIn returns the agent that claims to lead and has the most followers, or nil.
func (g *growth) leaderIn(answers map[*agent]awa.Self) (leader *agent) {
	followers := map[string]int{}
	for _, self := range answers {
		followers[self.Leader]++
	}
	most := 0
	for _, a := range g.agents {
		self, ok := answers[a]
		if ok && self.Leader == self.UID && followers[self.UID] > most {
			leader = a
			most = followers[self.UID]
		}
	}
	return leader
}

// referenceAgent returns the agent whose list counts as the cluster's: the leader, or else the oldest member.
func (g *growth) referenceAgent() *agent {
	if leader := g.leaderIn(g.ping(g.agents...)); leader != nil {
		return leader
	}
	return g.agents[0]
}

// votersFor returns the number of voters that docs/dev/architecture.md promises for a number of agents.
func votersFor(agents int) int {
	switch {
	case agents <= 2:
		return 1
	case agents <= 4:
		return 3
	}
	return 5
}
