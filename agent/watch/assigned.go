package watch

import (
	"context"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// An assigned node is one that not every agent may probe: it is watched by its ports, or has awa.Node.From. Its
// watchers (see roster) probe it, and the other agents accept their opinions. Its witness is the agent that reached it
// last. A sweep has two steps for it:
//
//  1. While it pings, it asks the watchers and the witness, unless this agent is a watcher that reaches the node.
//  2. If no agent has reached the node, it asks the rest of those agents, and spares if there is no witness.
//
// The node's reachability then turns the results into a status.

const (
	// searchAtOnce is how many spares a sweep asks about a node that has no witness.
	searchAtOnce = 8
	// quietTurn is the time between two spares' attempts on a server that is up, and so may count them.
	quietTurn = 35 * time.Second
)

// assignment is what a sweep knows of an assigned node.
type assignment struct {
	roster      *roster
	asked       []string       // the agents that were asked, and this one if it probes the node
	opinions    []agentOpinion // their answers
	sparesAsked int            // how many spares had their turn
}

// isAssigned reports whether a node of this kind is an assigned node.
func isAssigned(n awa.Node, kind awa.NodeKind) bool { return kind.IsCounted() || n.From() != nil }

// pingOrAsk pings the nodes that this agent watches, and meanwhile asks other agents about the assigned nodes.
func (s *sweep) pingOrAsk(nodes []int) {
	own, queues := s.divide(nodes)
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	patient := map[int][]awa.Node{}
	hurried := map[int][]awa.Node{}
	for i, queue := range queues {
		if s.isHurried(i) {
			hurried[i] = queue
		} else {
			patient[i] = queue
		}
	}
	within := s.timeForOpinions()
	var asking sync.WaitGroup
	asking.Go(func() { s.inquire(ctx, patient, within) })
	asking.Go(func() { s.inquire(s.ctx, hurried, min(within, hurriedPing)) })
	s.pingAll(own)
	if s.reachesAll(patient) {
		cancel()
	}
	asking.Wait()
	s.judge(slices.DeleteFunc(slices.Clone(nodes), func(i int) bool { return !s.isReached(i) }))
}

// divide returns the nodes to ping, and the agents to ask about the assigned nodes.
func (s *sweep) divide(nodes []int) (own []int, queues map[int][]awa.Node) {
	queues = map[int][]awa.Node{}
	now := time.Now()
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	for _, i := range nodes {
		a := s.assigned[i]
		if a == nil {
			own = append(own, i)
			continue
		}
		a.roster = s.rosterOf(i)
		reach := s.w.reachabilityOf(s.nodes[i])
		s.pingedAt[i] = now
		if s.isProber(i) {
			own = append(own, i)
			a.asked = append(a.asked, s.own.Name)
			if reach.isReachedBy(s.own.Name) {
				continue
			}
		}
		queues[i] = s.unaskedOf(i, reach.witness)
		if reach.isOffline && !s.isHurried(i) {
			queues[i] = append(queues[i], s.sparesInTurn(i, reach)...)
		}
	}
	return own, queues
}

// isProber reports whether this agent probes an assigned node in every sweep. Probes that no server counts do no
// harm, so all agents that may send them do.
func (s *sweep) isProber(i int) bool {
	if !s.agentless[i].IsCounted() {
		return s.own.HasLabels(s.nodes[i].From())
	}
	return s.assigned[i].roster.isWatcher(s.own.Name)
}

// timeForOpinions returns how long the first step may take: a whole probe, and the round trip to its agent.
func (s *sweep) timeForOpinions() time.Duration {
	within := s.w.probeTime() * 9 / 8
	if !s.deadline.IsZero() {
		within = min(within, time.Until(s.deadline))
	}
	return within
}

// reachesAll reports whether this agent's own probes have reached all of these nodes.
func (s *sweep) reachesAll(queues map[int][]awa.Node) bool {
	for i := range queues {
		if s.statuses[i].Verdict != awa.Online {
			return false
		}
	}
	return true
}

// isReached reports whether node i is an assigned node that another agent has reached, and this agent hasn't.
func (s *sweep) isReached(i int) bool {
	a := s.assigned[i]
	if a == nil || s.statuses[i].Verdict == awa.Online {
		return false
	}
	return slices.ContainsFunc(a.opinions, func(o agentOpinion) bool { return o.Verdict == awa.Online })
}

// unaskedOf returns the watchers of node i and the named agents, without those that this sweep has asked.
func (s *sweep) unaskedOf(i int, names ...string) []awa.Node {
	a := s.assigned[i]
	queue := slices.Clone(a.roster.watchers)
	for _, name := range names {
		if agent, ok := a.roster.find(name); ok && !slices.ContainsFunc(queue, named(name)) {
			queue = append(queue, agent)
		}
	}
	return slices.DeleteFunc(queue, func(agent awa.Node) bool { return slices.Contains(a.asked, agent.Name) })
}

// sparesInTurn returns the spares that try node i in this sweep.
//
// If the node has no witness, every agent asks the first spares at once, so that a new node raises no false alarm. The
// first watcher goes on through the rest. After that, or if there is a witness, it asks one spare at a time. The other
// agents learn of a success from its opinions.
func (s *sweep) sparesInTurn(i int, reach *reachability) []awa.Node {
	a := s.assigned[i]
	spares := a.roster.spares
	_, hasWitness := a.roster.find(reach.witness)
	leads := a.roster.isLedBy(s.own.Name)
	isSearching := !hasWitness && reach.sparesTried < len(spares) && (reach.sparesTried == 0 || leads)
	var inTurn []awa.Node
	switch {
	case isSearching:
		inTurn = spares[reach.sparesTried:min(reach.sparesTried+searchAtOnce, len(spares))]
	case leads && len(spares) > 0 && reach.isOffline && time.Now().After(reach.nextTurn):
		inTurn = []awa.Node{spares[reach.sparesTried%len(spares)]}
	}
	a.sparesAsked = len(inTurn)
	return slices.DeleteFunc(slices.Clone(inTurn), func(agent awa.Node) bool {
		return agent.Name == reach.witness || slices.Contains(a.asked, agent.Name)
	})
}

// prepareSecondStep chooses whom to ask about the given nodes, which nobody has reached. It returns the inquiry to run.
func (s *sweep) prepareSecondStep(nodes []int) (run func()) {
	queues := map[int][]awa.Node{}
	within := s.timeLeft()
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	clear(s.rosters) // this sweep's pings may have changed them
	for _, i := range nodes {
		a := s.assigned[i]
		reach := s.w.reachabilityOf(s.nodes[i])
		a.roster = s.rosterOf(i)
		names := []string{reach.witness}
		for _, o := range a.opinions {
			names = append(names, o.Witness)
		}
		if len(a.opinions) == 0 {
			names = append(names, s.own.Name)
		}
		queues[i] = s.unaskedOf(i, names...)
		if reach.isOffline { // the spares have had their turn
			continue
		}
		for _, spare := range s.sparesInTurn(i, reach) {
			if !slices.ContainsFunc(queues[i], named(spare.Name)) {
				queues[i] = append(queues[i], spare)
			}
			within = s.timeToSearch()
		}
	}
	return func() { s.inquire(s.ctx, queues, within) }
}

// timeToSearch returns how long the second step may take if it asks spares.
func (s *sweep) timeToSearch() time.Duration {
	within := s.w.cfg.PingTimeout * 3 / 2
	if !s.scope.due.IsZero() {
		within = min(within, time.Until(s.scope.due))
	}
	return within
}

// unreached returns the assigned nodes that this sweep has dealt with, and that nobody has reached.
func (s *sweep) unreached() []int {
	return s.indices(func(i int) bool {
		a := s.assigned[i]
		return a != nil && a.roster != nil && s.statuses[i].Verdict != awa.Online && !s.isReached(i)
	})
}

// judge sets the status of assigned nodes from this agent's own results and the other agents' opinions.
func (s *sweep) judge(nodes []int) {
	now := s.w.cfg.Clock()
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	for _, i := range nodes {
		st := s.w.reachabilityOf(s.nodes[i]).judge(evidence{
			assignment: s.assigned[i], own: s.statuses[i], self: s.own.Name, probeTime: s.w.probeTime(),
		})
		st.Node = s.nodes[i]
		if st.Verdict != awa.Unjudged {
			st.Since = now
		}
		s.statuses[i] = st
		s.opinions[i] = opinion{asked: st.Asked, seenBy: st.SeenBy, at: time.Now()}
	}
}
