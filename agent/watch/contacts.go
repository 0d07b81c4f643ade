package watch

import (
	"context"
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// The sweep of an outbound-only agent. Its contacts are the agents that answer its pings. While one does, it takes that
// contact's verdict on every node that it doesn't reach itself. While none does, it judges only its contacts and its own
// devices, and all other nodes are not checked.
//
// An agent that only a contact reaches has that contact as its OnlyWitness, which survives a restart.

const (
	// The pause between two pings of an agent that has never answered doubles up to rareTries, or up to searchTries while
	// no contact answers.
	rareTries   = 5 * time.Minute
	searchTries = 30 * time.Second
	// contactLag is how long a contact may still call a dead agent online, if its packets were getting lost before.
	contactLag = 30 * time.Second
	// contactPoll is how often a sweep looks whether a contact has answered.
	contactPoll = 5 * time.Millisecond
	// maxNames is how many names fit into the request for a status.
	maxNames = 50
)

// triesAgent reports whether the sweep pings an agent. The caller holds w.mu.
func (s *sweep) triesAgent(t *task) bool {
	n := t.node
	if !slices.Contains(s.list.listeners(), t.entry) {
		return false
	}
	if n.OnlyWitness == "" || n.evidence.Answer() != nil {
		return true
	}
	longest := rareTries
	if s.w.last.Isolated {
		longest = searchTries
	}
	return s.scope.background && s.began.Sub(n.pingedAt()) >= min(n.pingedAt().Sub(n.trackedAt), longest)
}

// someContacts returns the ids of a few contacts, online ones first. The caller holds w.mu.
func (w *Watcher) someContacts(l *list) []uint64 {
	var online, away []uint64
	for _, agent := range l.listeners() {
		switch n := w.nodeOf(agent); {
		case n == nil, n.OnlyWitness != "":
		case n.isAway():
			away = append(away, agent.ID)
		default:
			online = append(online, agent.ID)
		}
	}
	all := append(online, away...)
	return all[:min(len(all), agentsAsked)]
}

// runBelieving is run for an outbound-only agent.
func (s *sweep) runBelieving() {
	s.pingAll(s.plan())
	go s.awaitPings()
	contact := s.awaitContact()
	theirs := s.fetchVerdicts(contact)
	<-s.pinged

	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	lost := s.lostContact()
	for t := range s.each {
		switch {
		case t.IsSelf, t.rests:
		case t.Own.IsAnswer(), t.answer() != nil:
			t.node.OnlyWitness = ""
		case contact != nil || lost == nil:
			s.believe(t, theirs[t.entry.ID])
		case !t.probes || t.node.OnlyWitness != "":
			t.Belief = verdict.OfLostContact(s.own.Name, lost.Name, time.Now())
		}
	}
}

// awaitContact returns the contact to believe, or nil if none answers. It waits only briefly for the slower ones.
func (s *sweep) awaitContact() *awa.Node {
	for wait := askNextAfter; ; wait = contactPoll {
		select {
		case <-s.pinged:
			return s.bestContact()
		case <-time.After(wait):
		}
		if contact := s.bestContact(); contact != nil {
			return contact
		}
	}
}

// bestContact returns the first of the answering contacts that miss the fewest nodes, or nil.
func (s *sweep) bestContact() *awa.Node {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	var best peer
	for t := range s.each {
		self := t.answer()
		if s.isPeer(self) && (best.self == nil || len(self.NotOnline()) < len(best.self.NotOnline())) {
			best = peer{t.entry, self}
		}
	}
	return best.entry
}

// lostContact returns a contact that is away, preferably one that has said goodbye, or nil. The caller holds w.mu.
func (s *sweep) lostContact() (lost *awa.Node) {
	for t := range s.each {
		isAway := t.Own.IsFailure() || (t.Own.IsMiss() && t.node.evidence.IsDown())
		if t.HasAgent && isAway && t.node.OnlyWitness == "" && (lost == nil || t.node.Goodbye != nil) {
			lost = t.entry
		}
	}
	return lost
}

// fetchVerdicts returns a contact's verdicts on the nodes that have not answered yet, by id. contact may be nil.
func (s *sweep) fetchVerdicts(contact *awa.Node) map[uint64]*verdict.Evidence {
	var names []string
	s.w.mu.Lock()
	for t := range s.each {
		if !t.IsSelf && !t.rests && !t.Own.IsAnswer() {
			names = append(names, t.entry.Name)
		}
	}
	s.w.mu.Unlock()
	if contact == nil || len(names) == 0 {
		return nil
	}
	if len(names) > maxNames {
		names = nil
	}
	began := time.Now()
	ctx, cancel := context.WithDeadline(s.ctx, s.scope.limit(began.Add(s.w.timing.ProbeTime+s.w.cfg.PingTimeout)))
	defer cancel()
	status, _ := s.w.cfg.Listener.ClusterStatus(ctx, contact.Addr(), s.scope.background, names...) // on error, it is empty
	if s.scope.background && s.isOverdue(status, contact) {
		status, _ = s.w.cfg.Listener.ClusterStatus(ctx, contact.Addr(), false, names...)
	}
	all := map[uint64]*verdict.Evidence{}
	for _, st := range status.Nodes {
		hasVerdict := st.Verdict != awa.Unjudged || st.NotChecked()
		if t := s.taskOf(st.Node.ID); t != nil && t.entry.UID == st.Node.UID && hasVerdict {
			all[st.Node.ID] = verdict.OfContact(contact.Name, st, began, time.Now())
		}
	}
	return all
}

// isOverdue reports whether a contact's last background sweep is too old to believe, as after a pause of its process.
func (s *sweep) isOverdue(status awa.ClusterStatus, contact *awa.Node) bool {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	self := s.taskOf(contact.ID).answer() // its clock may differ from this agent's
	longest := 3 * max(s.w.cfg.Watch, awa.DefaultWatch)
	return self != nil && len(status.Nodes) > 0 && time.UnixMilli(self.TimeMS).Sub(status.SweptAt) > longest
}

// believe takes a contact's verdict. If that is nil, the last one stands in while it is fresh. The caller holds w.mu.
func (s *sweep) believe(t *task, theirs *verdict.Evidence) {
	last, decidedAt := t.node.evidence.Last()
	isOwnDevice := t.probes && !t.HasAgent
	switch {
	case isOwnDevice && !theirs.IsCertain():
	case theirs != nil:
		t.Belief = theirs
		t.asked().goodbye = theirs.Status.Goodbye
		if t.HasAgent && t.Own.IsFailure() && theirs.IsAnswer() && !s.wasJustReached(t.node) {
			t.node.OnlyWitness = theirs.By
		}
	case last.Rule == verdict.Believed && s.w.timing.IsFresh(s.began.Sub(decidedAt)):
		t.Belief = last.Basis
	default:
		t.doubtUnconfirmed()
	}
}

// wasJustReached reports whether this agent may have reached a node within contactLag, perhaps before its own restart.
func (s *sweep) wasJustReached(n *node) bool {
	if answer := n.evidence.Answer(); answer != nil {
		return s.began.Sub(answer.Ended) < contactLag
	}
	return n.Verdict != "" && s.began.Sub(n.trackedAt) < contactLag
}
