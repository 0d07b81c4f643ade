package watch

import (
	"slices"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// This file decides which nodes a sweep pings, and how long it waits for each.

const (
	// connectTime is a time for opening a TCP connection that is long enough for the kernel to retransmit a lost SYN.
	connectTime = 3 * time.Second
	// hurriedPingTimeout is how long a check pings a node that is known to be down or under maintenance. It allows a
	// second attempt, or a new connection to another continent. hurriedOpinionTimeout is the time for the second
	// opinions that follow. Together they stay below a second.
	hurriedPingTimeout    = 600 * time.Millisecond
	hurriedOpinionTimeout = 330 * time.Millisecond

	// probesPerSecond limits how many online nodes without an agent the background sweeps check, on average.
	probesPerSecond = 200
	// skipTimePerAgent, times the number of agents, is how long a non-voter skips an online node without an agent. All
	// non-voters together thus ask twice a second about each node, so that a large cluster doesn't flood the node's
	// watchers.
	skipTimePerAgent = 500 * time.Millisecond
	// maxSkipTime is the longest time for which a non-voter skips an online node without an agent.
	maxSkipTime = time.Minute
)

// task is a sweep's work on one node. After the pings have started, Monitor.mu guards its changing fields.
type task struct {
	verdict.Round
	entry        *awa.Node
	node         *node
	kind         awa.NodeKind
	branchAgents []*awa.Node // the outbound-only agents that probe the node, or nil

	isProbedHere    bool // this agent pings the node itself
	isSkipped       bool // the sweep doesn't check the node, and shows its last status
	hasShortTimeout bool // the sweep doesn't wait long for the node
	needsNewConn    bool // an answer over an open connection would not count; see knock.go
	opensConn       bool // the ping needs a new connection, or the last ping has lost its connection
	isPaused        bool // the ping is not sent, and counts as refused; see refusals.go
	inShare         bool // the node is in this agent's share of a long list
	isStale         bool // the node's entry changed during the sweep, so the result is dropped
	hasStarted      bool // the node's ping has started
	wasBusy         bool // this process was still overloaded when the ping ended

	endedAt      time.Time     // when the node's ping ended, by Config.Clock
	inquiryState *inquiryState // nil until other agents are asked
}

// hasPacedProbes reports whether the node's prober decides when to probe, so that a result can take several sweeps.
func (t *task) hasPacedProbes() bool { return t.kind == awa.KindPing || t.kind == awa.KindHTTP }

// newTasks makes a task for each node in the scope. The caller holds m.mu.
func (s *sweep) newTasks() {
	add := func(entry *awa.Node) {
		t := task{entry: entry, node: s.m.track(entry), kind: entry.Kind(), isProbedHere: true}
		t.branchAgents = s.list.branchAgentsOf(entry)
		t.node.plannedAt = s.began
		t.Began = s.began
		t.IsSelf = entry == s.list.own
		t.IsOutboundOnly = entry.IsOutboundOnly()
		if t.IsOutboundOnly {
			t.kind = awa.KindOutboundOnly
		}
		t.AcceptsPings = t.kind == awa.KindAgent
		if t.AcceptsPings {
			t.IsPathClosed = s.list.isPathClosed(s.ownEntry, entry)
			t.needsNewConn = t.node.knocks.needsNewConn()
			t.opensConn = t.needsNewConn || t.node.evidence.Own().IsFailure()
			t.isPaused = t.opensConn && s.m.refusals.isPaused(entry.Addr())
			s.pingableCount++
		}
		if s.scope.isCheck && t.kind == awa.KindPing && t.branchAgents == nil {
			t.AnswerLasts = probe.AnswerLasts(len(s.list.nodes) - len(s.list.pingableAgents))
		}
		s.tasks = append(s.tasks, t)
	}
	if s.scope.isWhole() {
		s.tasks = make([]task, 0, len(s.list.nodes))
		for i := range s.list.nodes {
			add(&s.list.nodes[i])
		}
		return
	}
	for _, id := range s.scope.idsIn(s.list) {
		if i, ok := indexOf(s.list.nodes, id); ok {
			add(&s.list.nodes[i])
		}
	}
}

// plan decides what the sweep does about each node, and returns the tasks whose nodes it pings first.
func (s *sweep) plan() []*task {
	var always []string
	if s.scope.background {
		always = s.m.cfg.VoterUIDs()
	}
	now := s.m.cfg.Clock()
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	s.m.listAge.note(s.self.State, s.m.cfg.Watch)
	s.planSkips(slices.Contains(always, s.self.UID))
	for t := range s.eachTask {
		t.hasShortTimeout = s.shouldUseShortTimeout(t, now)
		t.isProbedHere = !t.isSkipped && s.isProber(t)
		t.node.isProbedForBranch = t.isProbedHere && t.branchAgents != nil
	}
	if s.pingsOnlyOwnShare() {
		s.planShare(always)
	}
	if s.scope.isCheck && !s.scope.deadline.IsZero() && len(s.tasks) > firstPermits {
		s.suspects = &suspects{everQueued: map[uint64]bool{}}
	}
	return s.tasksWhere(func(t *task) bool { return t.isProbedHere })
}

// shouldUseShortTimeout reports whether a check waits only briefly for a node, because it is known to be down or is
// under maintenance. The background sweeps give it its full time.
func (s *sweep) shouldUseShortTimeout(t *task, now time.Time) bool {
	if !s.scope.isCheck || s.m.sweepDeadline.IsZero() || t.IsSelf {
		return false
	}
	// a short ping could not show that the node is back
	if t.AcceptsPings && t.maxRoundTrips()*t.node.roundTrip() > hurriedPingTimeout {
		return false
	}
	_, decidedAt := t.node.evidence.Last()
	isKnownDown := t.node.evidence.IsDown() && s.m.timing.IsFresh(s.began.Sub(decidedAt))
	return isKnownDown || (t.entry.Maintenance != "" && t.entry.InMaintenance(now))
}

// planSkips lets a background sweep skip nodes without an agent that were online recently. It never skips a node that
// another agent reports as not online, an outbound-only node, a node that only outbound-only agents probe, or a node
// that this agent watches by ICMP or HTTP. Voters skip nodes for a shorter time, so that they notify sooner.
func (s *sweep) planSkips(isVoter bool) {
	m := s.m
	agentless := len(s.tasks) - s.pingableCount
	if !s.scope.background || !s.scope.isWhole() || agentless == 0 {
		return
	}
	every := time.Duration(agentless) * time.Second / probesPerSecond
	if !isVoter {
		every = max(every, min(time.Duration(s.pingableCount)*skipTimePerAgent, maxSkipTime))
	}
	missed := reportedNotOnline(m.lastResult.Nodes)
	for t := range s.eachTask {
		last, decidedAt := t.node.evidence.Last()
		isRecent := !t.AcceptsPings && s.began.Sub(decidedAt) < every-m.cfg.Watch
		isPaced := t.IsOutboundOnly || t.branchAgents != nil || (t.hasPacedProbes() && s.isProber(t))
		t.isSkipped = isRecent && last.Verdict == awa.Online && !missed[t.entry.ID] && !isPaced
	}
}

// reportedNotOnline returns the ids of the nodes that any agent's ping answer in nodes lists as not online.
func reportedNotOnline(nodes []awa.NodeStatus) map[uint64]bool {
	missed := map[uint64]bool{}
	for i := range nodes {
		if self := nodes[i].Self; self != nil {
			for _, id := range self.NotOnline() {
				missed[id] = true
			}
		}
	}
	return missed
}

// probeTime returns how long the ping of a node without an agent may take.
func probeTime(pingTimeout time.Duration) time.Duration {
	return max(pingTimeout, min(3*pingTimeout, connectTime))
}

// fullTimeout returns the timeout for the ping of a node, unless the node is hurried or the sweep's deadline is near.
func (s *sweep) fullTimeout(t *task) time.Duration {
	if t.AcceptsPings {
		return s.m.cfg.PingTimeout
	}
	return s.m.timing.ProbeTime
}

// maxRoundTrips returns how many round trips a ping of the node can take.
func (t *task) maxRoundTrips() time.Duration {
	if t.AcceptsPings {
		return verdict.SetUpTrips
	}
	return 1
}

// minConclusiveWait returns how long a shortened ping must have waited before its silence counts as a failure. travel
// is the time that its packets spend on the network.
func (s *sweep) minConclusiveWait(travel time.Duration) time.Duration {
	return s.m.cfg.PingTimeout/4 + travel
}
