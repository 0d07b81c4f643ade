package watch

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

const (
	// shareSweeps is how many background sweeps run in each Config.Watch period if the list is long.
	shareSweeps = 2
	// extraPings limits how many nodes a background sweep of a long list pings in its second round, such as nodes that
	// were not online or that other agents can't reach. If these pings push the rate above 50 a second, the next sweep
	// is delayed.
	extraPings = 40
)

// Thresholds for accepting reports about a node that this agent did not ping.
const (
	// minReporters is how many agents must report a node missing. A single agent may be faulty or cut off.
	minReporters = 2
	// minAnswers is how many agents must answer before a node that none reports missing counts as online.
	minAnswers = 20
	// minConfirmations is how many of the nodes that other agents report as not online must also fail this agent's own
	// ping, before it believes the reports about the nodes that it didn't ping. Each reported node that answers
	// requires that many more failures.
	minConfirmations = 10
)

// pingsOnlyOwnShare reports whether this is a background sweep of a long list, which pings only this agent's share of
// the nodes.
func (s *sweep) pingsOnlyOwnShare() bool {
	return s.scope.background && s.scope.isWhole() && s.pingableCount > awa.WatchAllMost && !s.list.isOutboundOnly
}

// planShare limits a sweep's first pings to this agent's share, and to the agents whose uids are in always. Nodes of
// the share that were not online are pinged later, so that their timeouts don't delay the other results. For each of
// them, a random online agent is pinged instead, to get as many reports as usual. The caller holds m.mu.
func (s *sweep) planShare(always []string) {
	s.m.shareStartState = cmp.Or(s.m.shareStartState, s.self.State)
	share := awa.WatchShareOf(s.self.UID, s.pingableCount)
	away := 0
	for t := range s.eachTask {
		if !t.AcceptsPings {
			continue
		}
		t.inShare = share.Has(t.entry.ID) || t.IsSelf || (t.entry.UID != "" && slices.Contains(always, t.entry.UID))
		t.isProbedHere = t.inShare && !t.node.isNotOnline()
		if t.inShare && !t.isProbedHere {
			away++
		}
	}
	if away == 0 {
		return
	}
	others := s.tasksWhere(func(t *task) bool { return !t.inShare && !t.node.isNotOnline() && t.entry.UID != "" })
	for i := range min(away, len(others)) {
		j := i + rand.IntN(len(others)-i)
		others[i], others[j] = others[j], others[i]
		others[i].isProbedHere = true
	}
}

// pingReportedNodes sends the second round of pings in a background sweep of a long list: to the nodes that were not
// online, and to those that the first round's answers report as not online or as having a problem. It then adds the
// reports to the tasks as evidence.
func (s *sweep) pingReportedNodes(p *pulse) {
	m := s.m
	mayBeOwnFault := p.lateness() >= m.pauseThreshold() || s.shortage() != nil || s.ctx.Err() != nil
	m.mu.Lock()
	s.peerReports = s.tallyReports()
	extra := s.extraTasks()
	var failed []uint64
	for _, t := range s.tasksWhere(func(t *task) bool { return t.AcceptsPings && !t.IsSelf && t.Own.IsFailure() }) {
		failed = append(failed, t.entry.ID)
	}
	for _, t := range extra {
		t.isProbedHere = true
	}
	m.mu.Unlock()
	if !mayBeOwnFault {
		// Tell other agents now, because the sweep's remaining steps take longer than a ping.
		m.publishRumors(failed, s.secondhandMissing())
	}
	s.pingAll(extra)
	s.agentPings.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	s.peerReports = s.tallyReports()
	s.addReports()
}

// addReports turns what other agents report about each agent into evidence for that agent's task. The caller holds
// m.mu.
func (s *sweep) addReports() {
	now := time.Now()
	areConfirmed := s.confirmsReports()
	fine := &verdict.Evidence{Outcome: verdict.Answered, Reporters: s.peerReports.agents, Began: s.began, Ended: now}
	for i, r := range s.peerReports.byNode {
		switch t := &s.tasks[i]; {
		case !t.AcceptsPings:
		case r.isReportedNotOnline():
			t.Report = &verdict.Evidence{Outcome: verdict.Failed, Reporters: r.reporters(), Began: s.began, Ended: now}
			t.markReportUnlessBelieved(r.isCredible() && areConfirmed)
		case s.peerReports.agents >= minAnswers && !s.isNewNode(t):
			t.Report = fine
		}
	}
}

// isNewNode reports whether a node has no verdict, and other agents may not have pinged it yet.
func (s *sweep) isNewNode(t *task) bool {
	return t.node.Verdict == "" && t.entry.Changed > s.m.shareStartState
}

// report counts, for one node, the agents whose ping answers say that they can't reach it, that they heard so from
// other agents, or that it has a problem.
type report struct{ missedBy, secondhandBy, ailingBy int }

// reporters returns the larger of the two counts of agents that report the node missing.
func (r report) reporters() int { return max(r.missedBy, r.secondhandBy) }

// isReportedNotOnline reports whether any agent reports the node missing.
func (r report) isReportedNotOnline() bool { return r.reporters() > 0 }

// isCredible reports whether enough agents report the node missing.
func (r report) isCredible() bool { return r.reporters() >= minReporters }

// reports has what other agents' ping answers say about each node of a sweep.
type reports struct {
	byNode []report // by node index
	agents int      // number of agents that reported
}

// tallyReports counts, for each node, the agents whose ping answers in this sweep report it as not online or as having
// a problem.
func (s *sweep) tallyReports() reports {
	all := reports{byNode: make([]report, len(s.tasks))}
	for p := range s.eachPeer {
		if p.self.NotOnline() == nil {
			continue
		}
		all.agents++
		s.forEachID(slices.Values(p.self.NotOnline()), func(i int) { all.byNode[i].missedBy++ })
		s.forEachID(p.self.Hears.All(), func(i int) { all.byNode[i].secondhandBy++ })
		s.forEachID(slices.Values(p.self.Ailing), func(i int) { all.byNode[i].ailingBy++ })
	}
	return all
}

// forEachID calls f with the index of the node for each id. It skips ids that are out of ascending order.
func (s *sweep) forEachID(ids iter.Seq[uint64], f func(i int)) {
	i := 0
	for id := range ids {
		for i < len(s.tasks) && s.tasks[i].entry.ID < id {
			i++
		}
		if i < len(s.tasks) && s.tasks[i].entry.ID == id {
			f(i)
			i++
		}
	}
}

// secondhandMissing returns the nodes that at least minReporters other agents can't reach, for this agent to pass on.
// It returns nil if there are at most extraPings such nodes, because it is then faster for each agent to ping them.
func (s *sweep) secondhandMissing() awa.IDSet {
	var ids []uint64
	for i, r := range s.peerReports.byNode {
		if r.missedBy >= minReporters {
			ids = append(ids, s.tasks[i].entry.ID)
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
	tooFewReports // too few reports, or the node is new
	// downInShare is for a node in this agent's share that was not online. It is also for a node that only other agents
	// reach, because no report would show that node's death.
	downInShare
	downOutsideShare // a node outside this agent's share that was not online, or one with a reported problem
	pingReasonCount  // the number of reasons
)

// extraTasks returns at most extraPings nodes for the second round of pings in a background sweep of a long list, ordered
// by reason and then by the age of their last ping. If other agents report too many nodes to ping them all, a sample that
// can confirm the reports comes first.
func (s *sweep) extraTasks() []*task {
	var nodes [pingReasonCount][]*task
	for i, r := range s.peerReports.byNode {
		t := &s.tasks[i]
		if t.isProbedHere || !t.AcceptsPings {
			continue
		}
		because := func(reason int) { nodes[reason] = append(nodes[reason], t) }
		switch {
		case t.node.isNotOnline() && t.inShare, t.node.Verdict == awa.Unreachable:
			because(downInShare)
		case t.node.isNotOnline() || r.ailingBy > 0:
			because(downOutsideShare)
		case r.isCredible():
			because(missedByMany)
		case r.isReportedNotOnline():
			because(missedByOne)
		case s.peerReports.agents < minAnswers, s.isNewNode(t):
			because(tooFewReports)
		}
	}
	for _, of := range nodes {
		rand.Shuffle(len(of), func(i, j int) { of[i], of[j] = of[j], of[i] })
		slices.SortStableFunc(of, func(a, b *task) int { return a.node.pingedAt().Compare(b.node.pingedAt()) })
	}
	many := nodes[missedByMany]
	var rest []*task
	// There are too many to ping. Ping a sample first, and judge the others by the reports.
	if len(many) > extraPings {
		rest = many[2*minConfirmations:]
		many = many[:2*minConfirmations]
	}
	news := slices.Concat(many, nodes[missedByOne], nodes[tooFewReports], rest)
	away := divideExtraPings(nodes[downInShare], nodes[downOutsideShare])
	return divideExtraPings(news, away)
}

// divideExtraPings returns at most extraPings tasks. It prefers the urgent ones, but reserves a quarter for the others,
// which would otherwise never be pinged during a large outage.
func divideExtraPings(urgent, others []*task) []*task {
	urgent = urgent[:min(len(urgent), max(extraPings*3/4, extraPings-len(others)))]
	return slices.Concat(urgent, others[:min(len(others), extraPings-len(urgent))])
}

// confirmsReports reports whether this sweep's pings confirm the reports of missing nodes. They don't if the network
// is cut only between other servers.
func (s *sweep) confirmsReports() bool {
	silent, answered := 0, 0
	for i, r := range s.peerReports.byNode {
		switch t := &s.tasks[i]; {
		case !r.isCredible():
		case t.Own.IsAnswer():
			answered++
		case t.Own.IsFailure():
			silent++
		}
	}
	return silent >= minConfirmations*(1+answered)
}
