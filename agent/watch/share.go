package watch

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// shareSweeps is the number of share sweeps per Config.Watch.
	shareSweeps = 2
	// extraPings limits a share sweep's pings of nodes that were away or are reported missing. If they push the
	// rate above 50 pings a second, the next sweep is delayed.
	extraPings = 40
	// ownLasts is how long this agent's own ping result overrides other agents' reports.
	ownLasts = 10 * time.Second
)

// Thresholds for accepting reports about a node that this agent did not ping.
const (
	// minReporters is how many agents must report a node missing. A single agent may be faulty or cut off.
	minReporters = 2
	// minAnswers is how many agents must answer before a node that none reports missing counts as online.
	minAnswers = 20
	// minConfirmations is how many reported nodes must fail this agent's own ping, plus as many for each that answers.
	minConfirmations = 10
)

// isShare reports whether the sweep leaves nodes to other agents.
func (s *sweep) isShare() bool {
	return s.scope.background && s.scope.only == nil && s.agents() > awa.WatchAllMost
}

// index returns the index of the node with the given id.
func (s *sweep) index(id uint64) (i int, ok bool) { return indexOf(s.nodes, id) }

func indexOf(nodes []awa.Node, id uint64) (i int, ok bool) {
	return slices.BinarySearchFunc(nodes, id, func(n awa.Node, id uint64) int { return cmp.Compare(n.ID, id) })
}

// runShare pings this agent's share of a long list, plus nodes that were away or that another agent reports as
// missing or ailing. For each node in its share that was away, it pings a substitute to get enough reports.
func (s *sweep) runShare(p *pulse) {
	always := append([]string{s.ours.UID}, s.w.cfg.Always()...)
	s.views = s.w.lastViews(s.nodes, s.ours.State)
	share := awa.WatchShareOf(s.ours.UID, s.agents())
	for i, n := range s.nodes {
		isAlwaysPinged := n.UID != "" && slices.Contains(always, n.UID)
		s.views[i].inShare = share.Has(n.ID) || isAlwaysPinged
		if s.isAgentless(i) {
			s.views[i].inShare = s.statuses[i].Verdict == ""
		}
	}
	// Ping the nodes that were away later, so that they don't delay news about the others.
	first := s.indices(func(i int) bool { return s.views[i].inShare && !s.views[i].away })
	away := s.indices(func(i int) bool { return s.views[i].inShare && s.views[i].away })
	s.ping(append(first, s.substitutes(len(away))...))
	heard := s.reports()
	s.excuseSelf()
	mayBeOwnFault := p.lateness() >= s.w.tooLate() || s.shortage() != nil || s.ctx.Err() != nil
	if !mayBeOwnFault {
		s.w.publish(s.missing(), s.hears(heard)) // now, because the rest takes longer than a ping
	}
	s.ping(s.extraNodes(heard))
	s.useReportsAsOpinions(s.reports())
}

// useReportsAsOpinions takes the reports as second opinions on nodes that enough agents miss, if this sweep's
// pings confirm them.
func (s *sweep) useReportsAsOpinions(heard reports) {
	if !s.confirmsReports(heard) {
		return
	}
	for _, i := range s.failed() {
		if r := heard.of[i]; r.isCredible() {
			s.opinions[i] = opinion{asked: min(r.reporters(), awa.MaxSeenBy), at: time.Now()}
		}
	}
}

// view is what this agent knew of a node before a sweep.
type view struct {
	id       uint64
	inShare  bool // it belongs to this agent's share
	known    bool
	isNew    bool // unknown, and added or changed after Watcher.sharedFrom
	away     bool
	pingedAt time.Time // when this agent's own last ping of it began
	isRecent bool      // pinged, or reported away, within ownLasts
}

// lastViews returns a view of each node. state is the list's state.
func (w *Watcher) lastViews(nodes []awa.Node, state uint64) []view {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sharedFrom = cmp.Or(w.sharedFrom, state)
	all := make([]view, len(nodes))
	for i, n := range nodes {
		all[i] = w.viewOf(n)
	}
	return all
}

// viewOf returns what is known of a node. The caller holds w.mu.
func (w *Watcher) viewOf(n awa.Node) view {
	g := w.sightingOf(n)
	if g == nil || g.Verdict == "" {
		return view{id: n.ID, isNew: n.Changed > w.sharedFrom}
	}
	v := view{id: n.ID, known: true, away: g.Verdict != awa.Online, pingedAt: g.ownPingAt}
	pingedRecently := time.Since(g.ownPingAt) < ownLasts
	awayRecently := v.away && time.Since(g.confirmedAt) < ownLasts
	v.isRecent = pingedRecently || awayRecently
	return v
}

// substitutes returns up to n agents outside the share, chosen at random.
func (s *sweep) substitutes(n int) []int {
	others := s.indices(func(i int) bool { return !s.views[i].inShare && !s.views[i].away && s.nodes[i].UID != "" })
	n = min(n, len(others))
	for i := range n {
		j := i + rand.IntN(len(others)-i)
		others[i], others[j] = others[j], others[i]
	}
	return others[:n]
}

// report counts the answering agents that list a node in Sees, Hears and Ailing of their awa.Self.
type report struct{ misses, hears, ails int }

// reporters returns the larger of the two counts of agents that report the node missing.
func (r report) reporters() int { return max(r.misses, r.hears) }

// isMissed reports whether any agent reports the node missing.
func (r report) isMissed() bool { return r.reporters() > 0 }

// isCredible reports whether enough agents report the node missing.
func (r report) isCredible() bool { return r.reporters() >= minReporters }

// reports has the report for every node.
type reports struct {
	of     []report // by node index
	agents int      // number of agents that reported
}

// reports tallies the other agents' answers so far.
func (s *sweep) reports() reports {
	all := reports{of: make([]report, len(s.nodes))}
	for p := range s.statuses {
		st := &s.statuses[p]
		if !sameHistory(st, &s.ours) || st.Self.NotOnline() == nil || st.Self.UID == s.ours.UID {
			continue
		}
		all.agents++
		s.forEachID(slices.Values(st.Self.NotOnline()), func(i int) { all.of[i].misses++ })
		s.forEachID(st.Self.Hears.All(), func(i int) { all.of[i].hears++ })
		s.forEachID(slices.Values(st.Self.Ailing), func(i int) { all.of[i].ails++ })
	}
	return all
}

// forEachID calls f with the index of the node for each id. It skips ids that are out of ascending order.
func (s *sweep) forEachID(ids iter.Seq[uint64], f func(i int)) {
	i := 0
	for id := range ids {
		for i < len(s.views) && s.views[i].id < id {
			i++
		}
		if i < len(s.views) && s.views[i].id == id {
			f(i)
			i++
		}
	}
}

// hears returns the nodes that enough agents can't reach themselves, if there are more than extraPings. With fewer,
// it is faster for each agent to ping them.
func (s *sweep) hears(heard reports) awa.IDSet {
	var ids []uint64
	for i, r := range heard.of {
		if r.misses >= minReporters {
			ids = append(ids, s.nodes[i].ID)
		}
	}
	if len(ids) <= extraPings {
		return nil
	}
	return awa.NewIDSet(slices.Values(ids))
}

// The reasons for an extra ping, highest priority first.
const (
	missedByMany = iota
	missedByOne
	unheard   // too few reports, or the node is new
	shareAway // it was away and is in the share
	otherAway // it was away and is outside the share, or is ailing
	reasons   // the number of reasons
)

// extraNodes returns at most extraPings more nodes to ping, ordered by reason, then by the age of their last ping. A
// quarter of the pings is reserved for nodes that were away. If more nodes are missedByMany than it can ping, it
// takes just enough of them to confirm the reports (see confirmsReports), then the nodes with too few reporters.
func (s *sweep) extraNodes(heard reports) []int {
	var nodes [reasons][]int
	for i, v := range s.views {
		if !s.pingedAt[i].IsZero() {
			continue // it has been pinged already
		}
		because := func(reason int) { nodes[reason] = append(nodes[reason], i) }
		r := heard.of[i]
		switch {
		case v.away && v.inShare:
			because(shareAway)
		case v.away || r.ails > 0:
			because(otherAway)
		case r.isCredible():
			because(missedByMany)
		case r.isMissed():
			because(missedByOne)
		case heard.agents < minAnswers, v.isNew:
			because(unheard)
		}
	}
	for _, of := range nodes {
		rand.Shuffle(len(of), func(i, j int) { of[i], of[j] = of[j], of[i] })
		slices.SortStableFunc(of, func(i, j int) int { return s.views[i].pingedAt.Compare(s.views[j].pingedAt) })
	}
	many := nodes[missedByMany]
	var later []int
	if len(many) > extraPings { // reports decide the rest, see reportedVerdict
		later = many[2*minConfirmations:]
		many = many[:2*minConfirmations]
	}
	news := slices.Concat(many, nodes[missedByOne], nodes[unheard], later)
	away := slices.Concat(nodes[shareAway], nodes[otherAway])
	news = news[:min(len(news), max(extraPings*3/4, extraPings-len(away)))]
	return slices.Concat(news, away[:min(len(away), extraPings-len(news))])
}

// fillUnpinged fills in the status of the nodes that this agent did not ping.
func (s *sweep) fillUnpinged() {
	heard := s.reports()
	confirmed := s.confirmsReports(heard)
	now := s.w.cfg.Clock()
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	for i := range s.statuses {
		if !s.pingedAt[i].IsZero() || s.statuses[i].Verdict == awa.Online { // pinged, or filled in by skipResting
			continue
		}
		// Don't use s.views: a concurrent live sweep may have pinged the node.
		v := s.w.viewOf(s.nodes[i])
		st := &s.statuses[i]
		r := heard.of[i]
		verdict := s.reportedVerdict(v, r, heard.agents, confirmed)
		switch {
		case verdict != "" && !s.isAgentless(i):
			*st = awa.NodeStatus{Verdict: verdict, Since: now, Told: cmp.Or(r.reporters(), heard.agents)}
			s.pingedAt[i] = s.began
		case v.known:
			if g := s.w.sightings[v.id]; g != nil { // nil if it has just left the list
				if v.away && r.isMissed() {
					g.confirmedAt = now
					g.checkedAt = s.began
				}
				*st = g.last()
			}
		}
		st.Node = s.nodes[i]
		g := s.w.sightings[v.id]
		hasAnswered := g != nil && g.self != nil
		if r.ails > 0 && st.Verdict == awa.Online && hasAnswered {
			st.Ails = g.self.Health
			st.Loss = lossBy(g.self.Loss, time.UnixMilli(g.self.TimeMS).Sub(g.answeredAt))
			st.Crash = g.crash.last
			st.Checks = g.checks.complete(g.self.Checks)
			st.SavedAt = g.self.SavedAtBy(time.UnixMilli(g.self.TimeMS).Sub(g.answeredAt))
		}
	}
}

// reportedVerdict returns the verdict that follows from the reports on a node, or "" to keep the previous verdict. A
// node that no agent reports missing is online. A node that several report missing is offline if this agent's own
// pings have confirmed the reports.
func (s *sweep) reportedVerdict(v view, r report, agents int, confirmed bool) awa.Verdict {
	switch {
	case !v.away && !v.isRecent && r.isCredible() && confirmed:
		return awa.Offline
	case v.away && v.isRecent, r.isMissed(), agents < minAnswers, v.isNew:
		return ""
	}
	return awa.Online
}

// confirmsReports reports whether this sweep's pings confirm the reports of missing nodes. They don't if the network
// is cut only between other servers.
func (s *sweep) confirmsReports(heard reports) bool {
	silent, answered := 0, 0
	for i, r := range heard.of {
		if s.pingedAt[i].IsZero() || !r.isCredible() {
			continue
		}
		if s.statuses[i].Verdict == awa.Online {
			answered++
		} else {
			silent++
		}
	}
	return silent >= minConfirmations*(1+answered)
}

// known returns the statuses that have a verdict.
func (s *sweep) known() []awa.NodeStatus {
	unknown := func(st awa.NodeStatus) bool { return st.Verdict == "" }
	if !s.isShare() || !slices.ContainsFunc(s.statuses, unknown) {
		return s.statuses
	}
	// Clone, because s.statuses shares its indices with other slices.
	return slices.DeleteFunc(slices.Clone(s.statuses), unknown)
}

// pinged returns how many agents this sweep pinged.
func (s *sweep) pinged() int {
	isPingedAgent := func(i int) bool { return s.statuses[i].Told == 0 && !s.pingedAt[i].IsZero() && !s.isAgentless(i) }
	return len(s.indices(isPingedAgent))
}
