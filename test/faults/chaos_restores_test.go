//go:build system && chaos

package faults

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"are-we-alive/test/support/testaid"
)

// Which snapshots TestChaosGrowth takes and restores.

const (
	// snapshotsMost limits the snapshots of one agent.
	snapshotsMost = 8
	// deadMost is longer than an edit waits for a leader, so that some edits are refused.
	deadMost = 12 * time.Second
	// voteMovesWithin is how long a dead voter can keep its vote: a minute, and the time to replace it.
	voteMovesWithin = 2 * time.Minute
)

// takeRandomSnapshots takes a snapshot of one agent, or sometimes of all, as a nightly backup does.
func (g *growth) takeRandomSnapshots() {
	agents := []*agent{g.randomAgent()}
	if g.oneIn(4) {
		agents = g.agents
	}
	for _, a := range agents {
		g.takeSnapshot(a)
		if all := g.snapshots[a]; len(all) > snapshotsMost {
			surplus := all[len(all)/2+g.rand.IntN(len(all)/2)] // old snapshots are the dangerous ones
			g.dropSnapshotsIf(a, func(s snapshot) bool { return s.dir == surplus.dir })
		}
	}
}

// restoreRandom rolls back up to three agents to about the same time. Sometimes they lose their votes first.
func (g *growth) restoreRandom() {
	plan := g.withRandomStart(restorePlan{snapshots: g.pickSnapshots()})
	if len(plan.snapshots) == 0 {
		return
	}
	plan.whileDead = func() { g.pause(deadMost) }
	hasTime := time.Until(g.end) > 2*voteMovesWithin
	if g.oneIn(5) && hasTime {
		g.awaitSteady()
		if !g.losesMajority(plan.agents()) {
			plan.whileDead = g.untilVotesMove(plan)
		}
	}
	g.restoreAndSettle(plan)
}

// restoreOnlyVoter rolls back the one of two agents that has the vote, after it was dead long enough for refusals.
func (g *growth) restoreOnlyVoter() {
	g.awaitSteady()
	voter := g.referenceAgent()
	g.takeSnapshot(voter)
	g.pause(2 * time.Second)
	choices := g.snapshots[voter]
	g.restoreAndSettle(g.withRandomStart(restorePlan{
		snapshots: []snapshot{choices[g.rand.IntN(len(choices))]},
		whileDead: func() { g.watch(deadMost) },
	}))
}

// pickSnapshots chooses snapshots of different agents. Unless the cluster has one server, one agent keeps its disk.
func (g *growth) pickSnapshots() []snapshot {
	count := 1
	if len(g.agents) > 2 && g.oneIn(2) {
		count = min(2+g.rand.IntN(2), len(g.agents)-1)
	}
	var picked []snapshot
	for _, i := range g.rand.Perm(len(g.agents)) {
		choices := slices.Clone(g.snapshots[g.agents[i]])
		if len(g.agents) == 1 { // with other voters on its list, which are gone for good, it would need recover
			choices = slices.DeleteFunc(choices, func(s snapshot) bool { return s.servers > 1 })
		}
		switch {
		case len(choices) == 0 || len(picked) == count:
		case len(picked) == 0:
			picked = append(picked, choices[g.rand.IntN(len(choices))])
		default:
			picked = append(picked, nearest(choices, picked[0].taken))
		}
	}
	return picked
}

// nearest returns the snapshot that was taken closest to a time.
func nearest(choices []snapshot, to time.Time) snapshot {
	distance := func(s snapshot) time.Duration { return s.taken.Sub(to).Abs() }
	return slices.MinFunc(choices, func(a, b snapshot) int { return cmp.Compare(distance(a), distance(b)) })
}

// restoreFounder rolls the founder back to when it had one companion, and then to when it was alone, or the other way
// round. The first time it is dead until it has lost its vote. Its link always comes up late, and its writer pauses
// in one of the two restores.
func (g *growth) restoreFounder(founder *agent) {
	g.awaitSteady()
	quietTurn := g.rand.IntN(2)
	for turn, i := range g.rand.Perm(2) {
		choices := g.snapshots[founder]
		fits := slices.IndexFunc(choices, func(s snapshot) bool { return s.servers == i+1 })
		if fits < 0 || g.t.Failed() { // an earlier restore can have made it obsolete
			continue
		}
		plan := restorePlan{
			snapshots: []snapshot{choices[fits]},
			linkDelay: 2*time.Second + g.upTo(linkDelayMost-2*time.Second),
			quiet:     turn == quietTurn,
		}
		if turn == 0 {
			plan.whileDead = g.untilVotesMove(plan)
		}
		g.happens["founder restored"]++
		g.restoreAndSettle(plan)
	}
}

// untilVotesMove returns a function that waits until the other agents have a leader and all the votes.
func (g *growth) untilVotesMove(plan restorePlan) func() {
	return func() {
		g.happens["restore after the votes moved"]++
		g.logStep("waiting until the dead agents have no vote")
		testaid.Await(g.t, voteMovesWithin, func() error {
			answers := g.ping(g.agents...)
			voters := votersOf(answers[g.leaderIn(answers)])
			stillVotes := func(s snapshot) bool { return slices.Contains(voters, s.self.UID) }
			if len(voters) == 0 || slices.ContainsFunc(plan.snapshots, stillVotes) {
				return fmt.Errorf("the leader's voters are %v", voters)
			}
			return nil
		})
	}
}

// restoreAndSettle restores snapshots, and waits until the cluster is steady again.
func (g *growth) restoreAndSettle(plan restorePlan) {
	g.happens[fmt.Sprintf("restore of %d", len(plan.snapshots))]++
	r := g.restoreSnapshots(plan)
	if r.majorityLost {
		g.happens["restore of a majority"]++
	}
	if r.majorityLost && !plan.quiet { // the old list can win, and the younger agents must register again
		defer g.noteUnlisted(r.unaware.from, g.agents...)
	}
	g.awaitSteady()
	g.logStep("the cluster is steady")
	g.collectSetAside(g.agents...)

	// A snapshot with dropped changes would bring back a conflict that the ledger doesn't know.
	leader := g.referenceAgent()
	for _, a := range g.agents {
		g.dropSnapshotsIf(a, func(s snapshot) bool { return !g.extends(leader, positionOf(s.self)) })
	}
}
