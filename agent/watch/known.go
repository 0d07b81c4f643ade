package watch

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// A result is fresh for two intervals of the background sweeps, within these limits.
	minFresh = 30 * time.Second
	maxFresh = 5 * time.Minute
)

// isFresh reports whether a result from the given time may still stand in for a ping.
func (w *Watcher) isFresh(at time.Time) bool {
	return time.Since(at) <= min(max(minFresh, 2*w.cfg.Watch), maxFresh)
}

// sightingAt returns the sighting of n if this process made it where n is now, and otherwise nil. The caller holds w.mu.
func (w *Watcher) sightingAt(n *awa.Node) *sighting {
	g := w.sightingOf(*n)
	if g == nil || g.heldSince.IsZero() || !g.isAt(n) {
		return nil
	}
	return g
}

// isAt reports whether the last result is for the place where n is now.
func (g *sighting) isAt(n *awa.Node) bool {
	return g.node.Changed == n.Changed || isSameTarget(g.node, *n)
}

// isKnownAway reports whether a sighting, which may be nil, is a fresh failure. The caller holds w.mu.
func (w *Watcher) isKnownAway(g *sighting) bool {
	if g == nil || g.Verdict == awa.Online || g.Verdict == awa.Unjudged {
		return false
	}
	return w.isFresh(g.checkedAt)
}

// isKnownOnline reports whether a sighting, which may be nil, is a fresh success that doesn't rest on rumors. The
// caller holds w.mu.
func (w *Watcher) isKnownOnline(g *sighting) bool {
	return g != nil && g.Verdict == awa.Online && g.Goodbye == nil && w.isFresh(g.reachedAt)
}

// noteResult records when the result in st, whose ping began at the given time, was new.
func (g *sighting) noteResult(st *awa.NodeStatus, ping time.Time) {
	if !g.isAt(&st.Node) {
		g.reachedAt = time.Time{} // reports must not carry an answer over to the new address
	}
	g.node = st.Node
	g.checkedAt = ping
	switch {
	case st.Verdict != awa.Online:
		g.reachedAt = time.Time{}
	case st.Told > 0:
	case st.Self != nil: // it may be an earlier answer, see ping.weigh
		g.reachedAt = ping.Add(-st.Age)
	default:
		g.reachedAt = ping
	}
}

// useKnown fills in the nodes that a check had no time for, if the background sweeps have a fresh status.
// It must follow recordSweep, so that the reports in this sweep's answers count.
func (s *sweep) useKnown() {
	unjudged := s.indices(func(i int) bool { return s.statuses[i].Verdict == awa.Unjudged && !s.statuses[i].NotChecked() })
	if !s.usesKnown || len(unjudged) == 0 {
		return
	}
	isOutdated := s.contradictsKnown()
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	heard := s.recentReports()
	for _, i := range unjudged {
		st, ok := s.knownStatus(i, heard)
		if !ok || (isOutdated && st.Verdict == awa.Online) {
			continue
		}
		st.Node = s.nodes[i]
		st.Background = true
		st.Age = min(st.Age.Round(time.Millisecond), awa.MaxAge)
		s.statuses[i] = st
	}
}

// contradictsKnown reports whether more nodes have fallen silent than have answered. An outage has then just begun,
// and earlier answers mean nothing.
func (s *sweep) contradictsKnown() bool {
	balance := 0
	for i := range s.statuses {
		switch {
		case s.nodes[i].ID == s.own.ID:
		case s.statuses[i].Verdict == awa.Online:
			balance++
		case s.timedOut[i] && !s.isHurried(i):
			balance--
		}
	}
	return balance < 0
}

// knownStatus returns the fresh status of node i, without its Node. The caller holds w.mu.
func (s *sweep) knownStatus(i int, heard *recentReports) (st awa.NodeStatus, ok bool) {
	w := s.w
	n := &s.nodes[i]
	g := w.sightingAt(n)
	switch {
	case w.isKnownAway(g):
		st = g.last()
		st.Age = max(st.Age, time.Since(g.checkedAt))
		return st, true
	case heard.missed[n.ID]:
		return st, false
	case w.isKnownOnline(g):
		st = g.lastAnswer()
		hidesAilment := heard.ailing[n.ID] && !isAiling(&st)
		return st, !hidesAilment
	case heard.ailing[n.ID], s.isAgentless(i), isSuspect(w.sightingOf(*n)):
		return st, false
	}
	age, isCovered := heard.coverage(n)
	st = awa.NodeStatus{Verdict: awa.Online, Told: minReporters, Age: age}
	if g != nil {
		st.Since = g.Since
		g.complete(&st)
	}
	return st, isCovered
}

// isSuspect reports whether a sighting, which may be nil or old, casts doubt on a node.
func isSuspect(g *sighting) bool { return g != nil && (g.Verdict != awa.Online || g.Goodbye != nil) }

// lastAnswer returns the status of an online node with all that its last answer said.
func (g *sighting) lastAnswer() awa.NodeStatus {
	st := g.last()
	st.Told = 0
	st.RTT = g.rtt
	st.Age = max(st.Age, time.Since(g.reachedAt))
	if g.self == nil {
		return st
	}
	st.Self = g.self
	st.Checks = g.self.Checks
	st.Skew = g.skew
	st.SkewError = g.skewError
	st.Loss = lossBy(g.self.Loss, g.skew)
	g.complete(&st)
	return st
}

// recentReports is what the fresh answers of other agents say about the nodes.
type recentReports struct {
	missed    map[uint64]bool // the ids in any Self.NotOnline
	ailing    map[uint64]bool // the ids in any Self.Ailing
	reporters []reporter      // the newest first
	settled   uint64          // see listAge
}

// reporter is an agent that would have named any node of its share that is away or ailing.
type reporter struct {
	share   awa.WatchShare
	sweptAt time.Time // when it pinged its share, at the earliest
}

// recentReports collects the reports. The caller holds w.mu.
func (s *sweep) recentReports() *recentReports {
	w := s.w
	all := &recentReports{missed: map[uint64]bool{}, ailing: map[uint64]bool{}, settled: w.listAge.settled}
	agents := 0
	for i := range s.list {
		if s.list[i].Kind() == awa.KindAgent {
			agents++
		}
	}
	for self, answeredAt := range s.freshAnswers {
		for _, id := range self.NotOnline() {
			all.missed[id] = true
		}
		for _, id := range self.Ailing {
			all.ailing[id] = true
		}
		sweptAt := answeredAt.Add(-w.cfg.Watch)
		if reportsAll(self) && self.State >= all.settled && w.isFresh(sweptAt) {
			all.reporters = append(all.reporters, reporter{awa.WatchShareOf(self.UID, agents), sweptAt})
		}
	}
	slices.SortFunc(all.reporters, func(a, b reporter) int { return b.sweptAt.Compare(a.sweptAt) })
	return all
}

// freshAnswers yields the fresh answers of the other agents that have our history, with their times. The caller holds
// w.mu.
func (s *sweep) freshAnswers(yield func(*awa.Self, time.Time) bool) {
	for _, g := range s.w.sightings {
		if g.self == nil || g.UID == s.ours.UID || !s.w.isKnownOnline(g) || !s.canJudge(g.self, "") {
			continue
		}
		if !yield(g.self, g.reachedAt) {
			return
		}
	}
}

// reportsAll reports whether an answer names every node of the agent's share that is away or ailing. Released agents
// know neither crashes nor packet loss.
func reportsAll(self *awa.Self) bool {
	isCut := len(self.NotOnline()) >= awa.MaxSees || len(self.Ailing) >= awa.MaxSees
	return self.NotOnline() != nil && self.Ping && !isCut
}

// coverage reports whether n is in the shares of minReporters agents, and returns the age of their results.
func (r *recentReports) coverage(n *awa.Node) (age time.Duration, isCovered bool) {
	if n.Changed > r.settled {
		return 0, false
	}
	found := 0
	for i := range r.reporters {
		if !r.reporters[i].share.Has(n.ID) {
			continue
		}
		found++
		if found == minReporters {
			return time.Since(r.reporters[i].sweptAt), true
		}
	}
	return 0, false
}

// settleSweeps is how many intervals of the background sweeps other agents need to get a change and ping its node.
const settleSweeps = 3

// listAge tells the nodes that other agents have had time to ping from those that were just added or changed.
type listAge struct {
	settled uint64 // a state that the list had settleSweeps ago or earlier, or else at the start
	next    uint64 // the state at nextAt
	nextAt  time.Time
}

// noteState records the list's state at the start of a background sweep.
func (w *Watcher) noteState(state uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	age := &w.listAge
	if age.settled == 0 || time.Since(age.nextAt) >= settleSweeps*w.cfg.Watch {
		*age = listAge{settled: min(cmp.Or(age.next, state), state), next: state, nextAt: time.Now()}
	}
}
