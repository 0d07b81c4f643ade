package watch

import (
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// The search for an agent that reaches a node whose watchers don't. The caller of each function here holds m.mu.
//
// If no agent is known to reach the node, all spares try once before it is offline. From then on they probe it in
// rotation, 10 or 35 s apart.

const (
	// maxSparesInLongList bounds a search above awa.WatchAllMost agents, each of which would otherwise ask all others.
	maxSparesInLongList = 8
	// silentNodeSpareInterval is the time between two spares' attempts on a silent node. The watchers leave three pings
	// in 30 s.
	silentNodeSpareInterval = 10 * time.Second
	// liveServerSpareInterval is that time for a server that is up, and so may count the attempts.
	liveServerSpareInterval = 35 * time.Second
	// firstSearchLasts is how long the first verdict on a node waits for the opinions of overloaded agents.
	firstSearchLasts = 15 * time.Second
	// returnNoticedWithin is how long a watcher that has a way to a node can still miss it after its return.
	returnNoticedWithin = time.Minute
)

// maxSearched returns how many spares a search asks.
func (s *sweep) maxSearched() int {
	if len(s.list.pingableAgents) > awa.WatchAllMost {
		return maxSparesInLongList
	}
	return len(s.list.pingableAgents)
}

// hasWitness reports whether the agent that reached a node last can be asked, and has not just said goodbye.
func (s *sweep) hasWitness(t *task) bool {
	agent := s.askableAgent(t, s.witnessOf(t))
	if agent == nil {
		return false
	}
	n := s.m.nodeOf(agent)
	return n == nil || n.Goodbye == nil
}

// wasUnreached reports whether the last decision found no agent that reaches a node.
func (t *task) wasUnreached() bool {
	last, _ := t.node.evidence.Last()
	return t.node.evidence.IsDown() || last.Rule == verdict.WitnessAway
}

// needsSearch reports whether all spares must try a node that the watchers don't reach. A restart of this agent doesn't
// repeat the search.
func (s *sweep) needsSearch(t *task) bool {
	return !s.hasWitness(t) && !t.wasUnreached() && !t.node.wasOfflineBeforeRestart()
}

// isFirstSearch reports whether a node is new, so that any agent that doesn't reply may be the only one to reach it.
func (s *sweep) isFirstSearch(t *task) bool {
	return t.kind != awa.KindAgent && t.node.Verdict == "" && s.began.Sub(t.node.trackedAt) < firstSearchLasts
}

// spareInTurn returns the spare whose turn it is at a lost node, or nil. The clock decides, so that all agents ask the
// same one, which probes once for all of them.
func (s *sweep) spareInTurn(t *task) *awa.Node {
	spares := s.rosterOf(t).spares
	if len(spares) == 0 {
		return nil
	}
	turn := silentNodeSpareInterval
	if last, _ := t.node.evidence.Last(); showsServerIsUp(last.Basis) {
		turn = liveServerSpareInterval
	}
	turns := s.m.cfg.Clock().UnixMilli() / max(turn, s.m.cfg.Watch).Milliseconds()
	return spares[uint64(turns)%uint64(len(spares))]
}

// showsServerIsUp reports whether a failure shows that the server is up.
func showsServerIsUp(e *verdict.Evidence) bool {
	return e.Symptom == awa.CausePortClosed || e.Symptom == awa.CauseOnlyPing
}

// noteOnlyWitness records, after a decision that a node is alive, whether all other watchers miss it. While they disagree,
// as when one has just taken its place, an earlier finding stays.
func (s *sweep) noteOnlyWitness(t *task, d verdict.Decision) {
	isSearched := !t.AcceptsPings && !t.IsOutboundOnly && t.branchAgents == nil
	if !isSearched || d.Verdict == awa.Unjudged {
		return
	}
	witness := s.witnessOf(t)
	others, missing := 0, 0
	for _, agent := range s.rosterOf(t).watchers {
		if self, _ := s.lastAnswerOf(agent); agent.Name != witness && agent != s.ownEntry && self != nil {
			others++
			failsToo := func(e *verdict.Evidence) bool { return e.By == agent.Name && e.IsFailure() }
			if (peer{agent, self}).misses(t) || (d.Verdict == awa.Unreachable && slices.ContainsFunc(t.Opinions, failsToo)) {
				missing++
			}
		}
	}
	if missing < others {
		t.node.otherWatcherReachedAt = s.began
	}
	switch {
	case missing == 0 && d.Verdict == awa.Online, s.began.Sub(t.node.offlineAt) < returnNoticedWithin:
		t.node.OnlyWitness = ""
	case missing == others && (d.Verdict == awa.Unreachable || !s.witnessAnswerIsOld(t)):
		t.node.OnlyWitness = witness
	}
}

// witnessAnswerIsOld reports whether the witness's answer is from before the other watchers began to miss a node. That means
// nothing for a node that is new to this agent, because they may never have reached it.
func (s *sweep) witnessAnswerIsOld(t *task) bool {
	answer := t.node.evidence.Witness()
	isNew := t.node.evidence.Answer() == nil && s.began.Sub(t.node.trackedAt) < returnNoticedWithin
	return !isNew && (answer == nil || !answer.Ended.Add(-answer.Age).After(t.node.otherWatcherReachedAt))
}

// absentWitness returns verdict.Round.AbsentWitness. An agent that has not reached the node itself takes the word of the
// others.
func (s *sweep) absentWitness(t *task) string {
	if t.AcceptsPings {
		return ""
	}
	last := t.node.evidence.CheckIn()
	witness := s.witnessOf(t)
	switch {
	case last != nil && s.isGone(witness) && !s.hasLiveContact(last.Self):
		return witness
	case witness != "" && witness == t.node.OnlyWitness && s.isGone(witness):
		return witness
	case t.inquiryState == nil, t.node.evidence.Answer() != nil:
		return ""
	}
	for _, h := range t.inquiryState.witnessReports {
		isAbsent := s.isGone(h.By) || (h.witnessIsAway && s.askableAgent(t, h.By) == nil)
		if h.isOnlyWitness && isAbsent && (witness == "" || witness == h.By) {
			return h.By
		}
	}
	return ""
}

// isGone reports whether the named agent is on the list, and no agent reaches it.
func (s *sweep) isGone(name string) bool {
	agent := s.list.nodeNamed(name)
	if agent == nil {
		return false
	}
	_, answers := s.lastAnswerOf(agent)
	return !answers && !s.isRelayed(agent)
}

// isRelayed reports whether other agents reach an agent that doesn't answer this one, and have had time to ask it. Just
// after its return, they still name it for what it had reached before.
func (s *sweep) isRelayed(agent *awa.Node) bool {
	return s.relayFor(agent) != nil && s.began.Sub(s.m.nodeOf(agent).offlineAt) > s.m.cfg.Watch+verdict.PassedOnFor
}
