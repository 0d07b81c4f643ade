package watch

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// Whom to ask about a node with an agent. The caller of each function here holds m.mu.

const (
	// agentsAsked is how many other agents are asked for a second opinion.
	agentsAsked = 3
	// maxAsked is how many a sweep asks in all, if the failed nodes have different witnesses.
	maxAsked = 16
)

// peer is another agent that answers, and has our history.
type peer struct {
	entry *awa.Node
	self  *awa.Self
}

func (p peer) misses(t *task) bool {
	_, found := slices.BinarySearch(p.self.NotOnline(), t.entry.ID)
	return found
}

// peerChoices is what a sweep has worked out about whom to ask. It is only valid until more pings have ended.
type peerChoices struct {
	peers   []peer
	isAsked map[*awa.Node]bool
	rosters map[rosterKey]*roster
}

func (s *sweep) forgetChoices() { s.choices = peerChoices{} }

// answer returns what the node's agent has said in this sweep, or what stands in for that, or nil.
func (t *task) answer() *awa.Self {
	switch {
	case t.IsOutboundOnly: // nobody can ask it
	case t.Own.IsAnswer():
		return t.Own.Self
	case t.Own != nil && t.Own.Doubt == verdict.Loss:
		return t.node.evidence.Answer().Self
	}
	return nil
}

// isPeer reports whether an answer, which may be nil, is from a peer.
func (s *sweep) isPeer(self *awa.Self) bool {
	return self != nil && self.UID != s.self.UID && s.canJudge(self, awa.KindAgent)
}

// eachPeer yields the peers of this sweep, and those outside its scope that have answered before.
func (s *sweep) eachPeer(yield func(peer) bool) {
	for t := range s.eachTask {
		if self := t.answer(); s.isPeer(self) && !yield(peer{t.entry, self}) {
			return
		}
	}
	for i := range s.scope.otherStatuses {
		st := &s.scope.otherStatuses[i]
		at, isListed := indexOf(s.list.nodes, st.Node.ID)
		isOutside := isListed && s.taskOf(st.Node.ID) == nil && !st.Node.IsOutboundOnly()
		if isOutside && st.Verdict == awa.Online && s.isPeer(st.Self) && !yield(peer{&s.list.nodes[at], st.Self}) {
			return
		}
	}
}

// sortedPeers returns the peers. Those that miss the fewest of the nodes in question come first, and ties are random.
func (s *sweep) sortedPeers() []peer {
	if s.choices.isAsked != nil {
		return s.choices.peers
	}
	all := slices.Collect(s.eachPeer)
	misses := make(map[*awa.Node]int, len(all))
	for _, p := range all {
		for _, id := range p.self.NotOnline() {
			if t := s.taskOf(id); t != nil && !t.Own.IsAnswer() {
				misses[p.entry]++
			}
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(a, b peer) int { return cmp.Compare(misses[a.entry], misses[b.entry]) })
	s.choices.peers = all
	s.choices.isAsked = map[*awa.Node]bool{}
	return all
}

// choosePeers returns the first peers, and the node's witness. So a node is offline only if the agent that last reached
// it doesn't any more. A background sweep asks nobody if it has recent opinions or credible reports,
// which say nothing new about an unreachable node.
func (s *sweep) choosePeers(t *task) (chosen []*awa.Node) {
	peers := s.sortedPeers()
	s.withdrawOpinions(t)
	// If no agent answers now, an old opinion would hide that this agent may be cut off.
	mayReuse := s.scope.background && len(peers) > 0
	reachesIt := func(p peer) bool { return reportsAllProblems(p.self) && !p.misses(t) }
	isDisputed := mayReuse && t.node.evidence.IsDown() && !s.isShare() && slices.ContainsFunc(peers, reachesIt)
	t.ReusesOpinions = mayReuse && !isDisputed && t.node.evidence.HasRecentOpinions(s.began)
	if t.ReusesOpinions || (t.Report.IsFailure() && t.node.Verdict != awa.Unreachable) {
		return nil
	}
	add := func(agent *awa.Node) {
		if agent != nil && (s.choices.isAsked[agent] || len(s.choices.isAsked) < maxAsked) {
			s.choices.isAsked[agent] = true
			chosen = append(chosen, agent)
		}
	}
	for _, p := range peers[:min(agentsAsked, len(peers))] {
		add(p.entry)
	}
	add(s.likelyWitness(t, peers))
	return chosen
}

// likelyWitness returns the agent that reached a node when it was last asked, or else a peer that doesn't miss it. For
// a node of which nothing is known, it can also be an agent for which a check had too little time. It may be nil.
func (s *sweep) likelyWitness(t *task, peers []peer) *awa.Node {
	if last := t.node.evidence.Witness(); last != nil && last.By != "" && !s.isWithdrawn(t, last) {
		return s.list.nodeNamed(last.By)
	}
	if i := slices.IndexFunc(peers, func(p peer) bool { return !p.misses(t) }); i >= 0 {
		return peers[i].entry
	}
	if last, _ := t.node.evidence.Last(); last.Verdict != "" || len(s.list.pingableAgents) > awa.WatchAllMost {
		return nil
	}
	for _, agent := range s.list.pingableAgents {
		if other := s.taskOf(agent.ID); other != nil && other != t && other.Own != nil && other.Own.Doubt == verdict.ShortWait {
			return agent
		}
	}
	return nil
}

func (s *sweep) withdrawOpinions(t *task) {
	t.node.evidence.Withdraw(func(e *verdict.Evidence) bool { return !e.Began.After(s.began) && s.isWithdrawn(t, e) })
}

// isWithdrawn reports whether the agent of an earlier opinion has gone away, or had reached the node and now misses it.
func (s *sweep) isWithdrawn(t *task, e *verdict.Evidence) bool {
	agent := s.list.nodeNamed(e.By)
	if agent == nil {
		return true
	}
	self, answers := s.lastAnswerOf(agent)
	return !answers || (e.IsAnswer() && self != nil && peer{agent, self}.misses(t))
}

// lastAnswerOf reports whether an agent answers this one, by the latest sweep that has pinged it. One that has never
// been pinged does. self is its last answer, or nil.
func (s *sweep) lastAnswerOf(agent *awa.Node) (self *awa.Self, answers bool) {
	n := s.m.nodeOf(agent)
	switch {
	case agent == s.ownEntry:
		return &s.self, true
	case n == nil:
		return nil, true
	}
	if answer := n.evidence.Answer(); answer != nil {
		self = answer.Self
	}
	_, decidedAt := n.evidence.Last()
	if t := s.taskOf(agent.ID); t != nil && t.Own.IsCertain() && !decidedAt.After(t.Own.Ended) {
		return self, t.Own.IsAnswer()
	}
	return self, !n.isNotOnline()
}

// canJudge reports whether an agent has our list, and can probe a kind of node.
func (s *sweep) canJudge(agent *awa.Self, kind awa.NodeKind) bool {
	if agent.Cluster != s.self.Cluster || agent.History != s.self.History {
		return false
	}
	switch kind {
	case awa.KindAgent:
		return true
	case awa.KindTCP:
		return agent.TCP || agent.UID == s.self.UID
	case awa.KindPing:
		return agent.Ping && !agent.CantPing
	}
	return agent.Knows(kind)
}
