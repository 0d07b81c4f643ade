package watch

import (
	"errors"
	"slices"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// A node without an agent is pinged by the prober for its kind (package probe). Shares do not apply to it, because a
// few agents can't cover many such nodes. Instead, background sweeps deal with it less often while it is online.

const (
	// connectTime is long enough for the kernel to retransmit a lost SYN.
	connectTime = 3 * time.Second
	// probesPerSecond is how many online nodes an agent's background sweeps deal with, on average.
	probesPerSecond = 200
	// restPerAgent limits all non-voters together to two pings a second per node, so that a large cluster floods
	// neither a printer nor its watchers.
	restPerAgent = 500 * time.Millisecond
	// maxRest caps the resulting pause between one agent's pings.
	maxRest = time.Minute
)

// isAgentless reports whether node i is a node without an agent.
func (s *sweep) isAgentless(i int) bool {
	_, ok := s.agentless[i]
	return ok
}

// agents returns how many nodes are meant to have an agent.
func (s *sweep) agents() int { return len(s.nodes) - len(s.agentless) }

// probeTime returns how long the ping of a node without an agent may take.
func (w *Watcher) probeTime() time.Duration {
	timeout := w.cfg.PingTimeout
	return max(timeout, min(3*timeout, connectTime))
}

// timeoutOf returns how long the ping of node i may take.
func (s *sweep) timeoutOf(i int) time.Duration {
	if s.isAgentless(i) {
		return s.w.probeTime()
	}
	return s.w.cfg.PingTimeout
}

// probed turns a prober's result into the node's status.
func (p *ping) probed(r probe.Result) {
	s := p.s
	node := s.nodes[p.i]
	st := awa.NodeStatus{Node: node, Verdict: awa.Online, RTT: r.RTT}
	if r.Err != nil {
		st = diagnosis.Failed(node, r.Err)
	}
	timedOut := awa.IsTimeout(r.Err)
	cantPing := st.Symptom == awa.CauseCantPing
	provesNothing := p.isTooShort() && (timedOut || cantPing)
	switch {
	case r.Err == nil: // the node is online
		if s.scope.background && s.agentless[p.i] == awa.KindPing {
			s.w.loss.Add(node.ID, r.Lost)
		}
	case errors.Is(r.Err, awa.ErrShortage):
		s.noteShortage(r.Err)
		return
	case s.cutShort(time.Now()), provesNothing:
		return
	case cantPing:
		s.statuses[p.i] = awa.NodeStatus{Node: node, Verdict: awa.Unjudged, Symptom: st.Symptom, Error: st.Error}
		return
	case timedOut:
		st = p.timedOut(st, r.Err)
	case st.Symptom == awa.CauseRefused:
		st = portClosed(node)
	}
	if r.AnswersPing && st.Symptom == awa.CauseNoAnswer {
		st.Symptom = awa.CauseOnlyPing
	}
	st.Age = r.Age.Round(time.Millisecond)
	st.AnswersPing = r.AnswersPing
	st = p.weigh(st)
	st.Since = s.w.cfg.Clock()
	hadLittleTime := s.isHurried(p.i) || p.timeout < s.timeoutOf(p.i)/2
	wasHurried := timedOut && hadLittleTime
	if s.assigned[p.i] != nil && !wasHurried {
		st = s.noteOwn(st, r.InDoubt)
	}
	s.statuses[p.i] = st
}

// noteOwn adds this agent's result for an assigned node to its reachability, and returns the result that counts. A
// first refusal is doubted only by a witness, because another agent's last success may be from before the outage.
func (s *sweep) noteOwn(st awa.NodeStatus, inDoubt bool) awa.NodeStatus {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	reach := s.w.reachabilityOf(st.Node)
	if inDoubt && !reach.isReachedBy(s.own.Name) {
		since := st.Since
		st = portClosed(st.Node)
		st.Since = since
	}
	reach.noteOwn(st, s.own.Name)
	return st
}

func portClosed(n awa.Node) awa.NodeStatus {
	return awa.NodeStatus{Node: n, Verdict: awa.Offline, Stage: awa.StageConnect, Error: awa.PortClosed,
		Symptom: awa.CausePortClosed}
}

// skipResting reuses the last status of the nodes without an agent that this background sweep skips. It skips none that
// another agent misses, and none with signs of packet loss, whose last answer must stay recent.
func (s *sweep) skipResting() {
	if !s.scope.background || s.scope.only != nil || len(s.agentless) == 0 {
		return
	}
	w := s.w
	every := time.Duration(len(s.agentless)) * time.Second / probesPerSecond
	if !slices.Contains(w.cfg.Always(), s.ours.UID) { // voters ping more often, to notify sooner
		every = max(every, min(time.Duration(s.agents())*restPerAgent, maxRest))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	missed := missedByAny(w.last.Nodes)
	for i := range s.agentless {
		n := s.nodes[i]
		g := w.sightings[n.ID]
		c := w.contactOf(n)
		isLossy := c != nil && w.showsLoss(c, &s.ours)
		isFine := g != nil && g.Verdict == awa.Online && !missed[n.ID] && !isLossy
		if isFine && n.Changed <= w.last.state && time.Since(g.ownPingAt) < every-w.cfg.Watch {
			st := g.last()
			st.Node = n
			st.RTT = g.rtt
			s.statuses[i] = st
		}
	}
}

// missedByAny returns the ids of the nodes that any of the answering agents missed.
func missedByAny(nodes []awa.NodeStatus) map[uint64]bool {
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
