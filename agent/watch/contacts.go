package watch

import (
	"context"
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// This file has the sweep of an outbound-only agent. Its contacts are the agents that answer its pings. While a contact
// answers, the agent adopts that contact's verdict on every node that it doesn't reach itself. While no contact
// answers, it judges only its contacts and the nodes that it probes itself.
//
// If only a contact reaches another agent, the contact is stored as that agent's OnlyWitness, which survives a restart.

const (
	// An outbound-only agent pings an agent that has never answered it less and less often. The pause doubles up to
	// maxRetryPause, or up to maxRetryPauseIsolated while no contact answers.
	maxRetryPause         = 5 * time.Minute
	maxRetryPauseIsolated = 30 * time.Second
	// contactLag is how long after an agent's death a contact may still report it as online, because packet loss can
	// explain the silence.
	contactLag = 30 * time.Second
	// contactPoll is how often the sweep of an outbound-only agent checks whether a contact has answered.
	contactPoll = 5 * time.Millisecond
	// maxNames is the most node names in a status request to a contact. For more nodes, the agent requests all.
	maxNames = 50
)

// pingsPossibleContact reports whether this outbound-only agent pings another agent in this sweep. It rarely pings an
// agent that so far only its contacts have reached. The caller holds m.mu.
func (s *sweep) pingsPossibleContact(t *task) bool {
	n := t.node
	if !slices.Contains(s.list.possibleContacts(), t.entry) {
		return false
	}
	if n.OnlyWitness == "" || n.evidence.Answer() != nil {
		return true
	}
	longest := maxRetryPause
	if s.m.lastResult.Isolated {
		longest = maxRetryPauseIsolated
	}
	return s.scope.background && s.began.Sub(n.pingedAt()) >= min(n.pingedAt().Sub(n.trackedAt), longest)
}

// contactsToAsk returns the ids of a few contacts, online ones first. The caller holds m.mu.
func (m *Monitor) contactsToAsk(l *nodeList) []uint64 {
	var online, away []uint64
	for _, agent := range l.possibleContacts() {
		switch n := m.nodeOf(agent); {
		case n == nil, n.OnlyWitness != "":
		case n.isNotOnline():
			away = append(away, agent.ID)
		default:
			online = append(online, agent.ID)
		}
	}
	all := append(online, away...)
	return all[:min(len(all), agentsAsked)]
}

// runOutboundOnly collects the evidence of a sweep on an outbound-only agent. It pings the agent's contacts and the
// nodes that it probes itself, and takes the verdicts on all other nodes from one contact.
func (s *sweep) runOutboundOnly() {
	s.pingAll(s.plan())
	go s.awaitPings()
	contact := s.awaitContact()
	theirs := s.fetchVerdicts(contact)
	<-s.pingsDone

	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	lost := s.lostContact()
	for t := range s.eachTask {
		switch {
		case t.IsSelf, t.isSkipped:
		case t.Own.IsAnswer(), t.agentAnswer() != nil:
			t.node.OnlyWitness = ""
		case contact != nil || lost == nil:
			s.adoptContactVerdict(t, theirs[t.entry.ID])
		case !t.isProbedHere || t.node.OnlyWitness != "":
			t.Belief = verdict.OfLostContact(s.ownEntry.Name, lost.Name, time.Now())
		}
	}
}

// awaitContact returns the contact whose verdicts this outbound-only agent adopts, or nil if no contact answers. Once
// one contact has answered, it waits only briefly for slower contacts.
func (s *sweep) awaitContact() *awa.Node {
	for wait := askNextAfter; ; wait = contactPoll {
		select {
		case <-s.pingsDone:
			return s.bestContact()
		case <-time.After(wait):
		}
		if contact := s.bestContact(); contact != nil {
			return contact
		}
	}
}

// bestContact returns the contact that reaches the most nodes, among the contacts that have answered in this sweep. It
// returns nil if none has.
func (s *sweep) bestContact() *awa.Node {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	var best peer
	for t := range s.eachTask {
		self := t.agentAnswer()
		if s.isPeer(self) && (best.self == nil || s.blindSpots(self) < s.blindSpots(best.self)) {
			best = peer{t.entry, self}
		}
	}
	return best.entry
}

// blindSpots estimates from a contact's ping answer how many nodes it doesn't reach.
func (s *sweep) blindSpots(contact *awa.Self) int {
	switch {
	case contact.NotOnline() == nil: // it has not finished a background sweep
		return len(s.list.nodes)
	case contact.CantPing:
		return len(contact.NotOnline()) + 1
	}
	return len(contact.NotOnline())
}

// lostContact returns a contact that has stopped answering, or nil. It prefers a contact that has said goodbye. The
// caller holds m.mu.
func (s *sweep) lostContact() (lost *awa.Node) {
	for t := range s.eachTask {
		isAway := t.Own.IsFailure() || (t.Own.IsMiss() && t.node.evidence.IsDown())
		if t.AcceptsPings && isAway && t.node.OnlyWitness == "" && (lost == nil || t.node.Goodbye != nil) {
			lost = t.entry
		}
	}
	return lost
}

// fetchVerdicts returns a contact's verdicts on the nodes that have not answered yet, by id. contact may be nil.
func (s *sweep) fetchVerdicts(contact *awa.Node) map[uint64]*verdict.Evidence {
	var names []string
	s.m.mu.Lock()
	for t := range s.eachTask {
		if !t.IsSelf && !t.isSkipped && !t.Own.IsAnswer() {
			names = append(names, t.entry.Name)
		}
	}
	s.m.mu.Unlock()
	if contact == nil || len(names) == 0 {
		return nil
	}
	if len(names) > maxNames {
		names = nil
	}
	began := time.Now()
	ctx, cancel := context.WithDeadline(s.ctx, s.scope.capByDeadline(began.Add(s.m.timing.ProbeTime+s.m.cfg.PingTimeout)))
	defer cancel()
	// The error is ignored, because status is then empty.
	status, _ := s.m.cfg.ContactClient.ClusterStatus(ctx, contact.Addr(), s.scope.background, names...)
	if s.scope.background && s.isContactStale(status, contact) {
		status, _ = s.m.cfg.ContactClient.ClusterStatus(ctx, contact.Addr(), false, names...)
	}
	all := map[uint64]*verdict.Evidence{}
	skew := s.skewOfContact(contact)
	for _, st := range status.Nodes {
		if st.SkewError > 0 { // the contact has measured it against its own clock
			st.Skew += skew
		}
		hasVerdict := st.Verdict != awa.Unjudged || st.NotChecked()
		if t := s.taskOf(st.Node.ID); t != nil && t.entry.UID == st.Node.UID && hasVerdict {
			all[st.Node.ID] = verdict.OfContact(contact.Name, st, began, time.Now())
		}
	}
	return all
}

// skewOfContact returns how far a contact's clock is ahead of this agent's, or 0 if that is unknown.
func (s *sweep) skewOfContact(contact *awa.Node) time.Duration {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if answer := s.taskOf(contact.ID).node.evidence.Answer(); answer != nil {
		return answer.Skew
	}
	return 0
}

// isContactStale reports whether a contact's last background sweep is too old to rely on, for example because the
// contact's process was paused.
func (s *sweep) isContactStale(status awa.ClusterStatus, contact *awa.Node) bool {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	self := s.taskOf(contact.ID).agentAnswer() // the contact's clock may differ from this agent's
	longest := 3 * max(s.m.cfg.Watch, awa.DefaultWatch)
	return self != nil && len(status.Nodes) > 0 && time.UnixMilli(self.TimeMS).Sub(status.SweptAt) > longest
}

// adoptContactVerdict makes a contact's verdict this outbound-only agent's own. If the contact gave none (theirs is
// nil), its previous verdict is used for as long as that is fresh. The caller holds m.mu.
func (s *sweep) adoptContactVerdict(t *task, theirs *verdict.Evidence) {
	last, decidedAt := t.node.evidence.Last()
	isOwnDevice := t.isProbedHere && !t.AcceptsPings
	onlyLackedTime := !t.Own.IsCertain() && s.freshAnswer(t.node) != nil
	switch {
	case isOwnDevice && !theirs.IsCertain():
	case onlyLackedTime && theirs != nil && theirs.Status.Verdict == awa.Unreachable: // that is the contact's path
	case onlyLackedTime && theirs.IsFailure() && t.AcceptsPings && s.scope.isCheck:
		t.Own = notAnsweredYet // it may be the contact's path or a death, so the next background sweep decides
	case theirs != nil:
		t.Belief = theirs
		t.ensureInquiryState().goodbye = theirs.Status.Goodbye
		if t.AcceptsPings && t.Own.IsFailure() && theirs.IsAnswer() && !s.wasJustReached(t.node) {
			t.node.OnlyWitness = theirs.By
		}
	case last.Rule == verdict.Believed && s.m.timing.IsFresh(s.began.Sub(decidedAt)):
		t.Belief = last.Basis
	default:
		t.markFailureInconclusive()
	}
}

// wasJustReached reports whether this agent may have reached a node within contactLag, perhaps before its own restart.
func (s *sweep) wasJustReached(n *node) bool {
	if answer := n.evidence.Answer(); answer != nil {
		return s.began.Sub(answer.Ended) < contactLag
	}
	return n.Verdict != "" && s.began.Sub(n.trackedAt) < contactLag
}
