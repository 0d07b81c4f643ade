package watch

import (
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// If a node's watchers don't reach it, a search looks for another agent that does. The caller of each function here
// holds m.mu.
//
// If no agent is known to reach the node, all spares try once before it is offline. From then on they probe it in
// rotation, 10 or 35 s apart.

const (
	// maxSparesInLongList is how many spares a search asks in a list of more than awa.WatchAllMost agents. Without a
	// limit, each agent would ask all others.
	maxSparesInLongList = 8
	// silentNodeSpareInterval is the time between the probes of two spare agents on a silent node. The watchers leave
	// room for three more pings in 30 s within the node's rate limit.
	silentNodeSpareInterval = 10 * time.Second
	// liveServerSpareInterval is the time between the attempts of two spare agents on a node whose server is up. It is
	// long because the server may count connections and ban the agents.
	liveServerSpareInterval = 35 * time.Second
	// firstSearchLasts is how long the first verdict on a node waits for the opinions of overloaded agents.
	firstSearchLasts = 15 * time.Second
	// returnNoticedWithin is how long after a node's return a watcher may still report it as missing, although its path
	// to the node works.
	returnNoticedWithin = time.Minute
)

// maxSparesToAsk returns how many spare agents are asked to probe a node that its watchers don't reach.
func (s *sweep) maxSparesToAsk() int {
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

// wasUnreached reports whether no agent reached the node at its last verdict.
func (t *task) wasUnreached() bool {
	last, _ := t.node.evidence.Last()
	return t.node.evidence.IsDown() || last.Rule == verdict.WitnessAway
}

// mustAskAllSpares reports whether all spare agents must probe a node that its watchers don't reach, to find one that
// reaches it. A restart of this agent doesn't repeat that for a node that was already offline.
func (s *sweep) mustAskAllSpares(t *task) bool {
	return !s.hasWitness(t) && !t.wasUnreached() && !t.node.wasOfflineBeforeRestart()
}

// awaitsFirstVerdict reports whether a node was just added and has no verdict. Any agent that has not given its opinion
// yet may then be the only one that reaches the node.
func (s *sweep) awaitsFirstVerdict(t *task) bool {
	return t.node.Verdict == "" && s.began.Sub(t.node.trackedAt) < firstSearchLasts
}

// spareInTurn returns the spare agent whose turn it is to probe a node that no agent reaches, or nil. The wall clock
// picks the spare, so that all agents ask the same spare and it probes once for all of them.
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

// spareThatHears returns a spare agent that doesn't miss an outbound-only node, or nil. It needs no turn, because the
// question causes no probe.
func (s *sweep) spareThatHears(t *task) *awa.Node {
	if !t.IsOutboundOnly {
		return nil
	}
	for _, agent := range s.rosterOf(t).spares {
		if self, _ := s.lastAnswerOf(agent); self != nil && (peer{agent, self}).reaches(t) {
			return agent
		}
	}
	return nil
}

// showsServerIsUp reports whether a failure shows that the server is up.
func showsServerIsUp(e *verdict.Evidence) bool {
	isWebServer := e.Web != nil && (e.Stage == awa.StageTLS || e.Stage == awa.StageReply)
	return e.Symptom == awa.CausePortClosed || e.Symptom == awa.CauseOnlyPing || isWebServer
}

// noteOnlyWitness records whether only one agent reaches a node without an agent, while all other watchers fail to. If
// the other watchers disagree, for example because one of them is new, the previous record stays.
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
			hasFailed := d.Verdict == awa.Unreachable && slices.ContainsFunc(t.Opinions, failsToo)
			if hasFailed || (peer{agent, self}).reportsNotOnline(t) {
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

// witnessAnswerIsOld reports whether the node's last answer to any agent is from before the other watchers stopped
// reaching it. The node may then have just died. It is false for a new node, which the other watchers may never have
// reached.
func (s *sweep) witnessAnswerIsOld(t *task) bool {
	answer := t.node.evidence.Witness()
	isNew := t.node.evidence.Answer() == nil && s.began.Sub(t.node.trackedAt) < returnNoticedWithin
	return !isNew && (answer == nil || !answer.Ended.Add(-answer.Age).After(t.node.otherWatcherReachedAt))
}

// absentWitness returns the name of the only agent that could reach the task's node, if that agent is now offline.
// Otherwise it returns "". If this agent has never reached the node itself, it relies on what other agents report.
func (s *sweep) absentWitness(t *task) string {
	last := t.node.evidence.CheckIn()
	witness := s.witnessOf(t)
	if e := t.node.evidence.Witness(); e != nil && e.IsSecondhand && e.Self != nil { // a check-in that was passed on
		last = e
		witness = e.By
	}
	switch {
	case t.IsPathClosed && len(t.Opinions) == 0: // this agent's own failure says nothing
		return s.absentAgentWithPath(t, witness)
	case t.AcceptsPings:
		return ""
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

// absentAgentWithPath returns the name of an agent that would tell this agent about a node past a closed path, if none
// of those agents answers. It prefers witness. It returns "" if one answers, or if there is none and so never will be
// an opinion.
func (s *sweep) absentAgentWithPath(t *task, witness string) (name string) {
	for _, agent := range s.list.pingableAgents {
		if agent == t.entry || s.list.isPathClosed(agent, t.entry) {
			continue
		}
		if _, answers := s.lastAnswerOf(agent); answers {
			return ""
		}
		isExpected := !s.list.isPathClosed(s.ownEntry, agent)
		if isExpected && (name == "" || agent.Name == witness) {
			name = agent.Name
		}
	}
	return name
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

// isRelayed reports whether this agent can't reach an agent, but other agents can and so pass on its results. It is
// false just after that agent was offline, because the other agents still report its results from before.
func (s *sweep) isRelayed(agent *awa.Node) bool {
	return s.relayFor(agent) != nil && s.began.Sub(s.m.nodeOf(agent).offlineAt) > s.m.cfg.Watch+verdict.PassedOnFor
}
