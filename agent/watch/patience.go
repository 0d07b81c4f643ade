package watch

import (
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// patience is how long after its last answer a node with signs of packet loss may be silent and still be online. The
	// sweep that finds it dead ends within 30 s of its death.
	patience = 20 * time.Second
	// resendDelay is the least time after which Linux resends a TCP segment. Echo requests are repeated later still.
	resendDelay = 200 * time.Millisecond
	// A node shows signs of loss if minResent of its last recentAnswers answers came late enough to have been resent. With
	// 0.5 % loss that is so for 1 % of the time, and with 50 % nearly always.
	recentAnswers = 16
	minResent     = 2
	// keptAnswers is enough for one of them to be prompt even with 50 % loss each way. That one shows the distance.
	keptAnswers = 48
)

// contact is what all of this agent's pings of a node have shown, including those for other agents and follow-ups.
// Watcher.mu guards it.
type contact struct {
	node awa.Node

	last       awa.NodeStatus  // from the last answer
	answeredAt time.Time       // when that arrived
	delays     []time.Duration // how long the last answered pings took, the newest last
	hasFailed  bool            // a ping has failed since, and was not excused

	isSilent    bool      // a ping that began after the last answer got none
	returnedAt  time.Time // when the last silence ended
	followUntil time.Time // when the follow-ups end
}

// contactOf returns the contact with n, or nil if n has not answered at its present address. The caller holds w.mu.
func (w *Watcher) contactOf(n awa.Node) *contact {
	c := w.contacts[n.ID]
	if c == nil || c.node.UID != n.UID {
		return nil
	}
	if c.node.Changed != n.Changed && !isSameTarget(c.node, n) {
		return nil
	}
	return c
}

// weigh records the result of the ping, and returns the status that counts: the node's last answer in place of silence
// that packet loss can explain.
func (p *ping) weigh(st awa.NodeStatus) awa.NodeStatus {
	s := p.s
	isOwn := st.Node.ID == s.own.ID
	if isOwn || s.agentless[p.i].IsCounted() { // a port must not get more attempts
		return st
	}
	if st.Verdict == awa.Online {
		s.w.noteAnswer(st, p.began)
		return st
	}
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	c := s.w.contactOf(st.Node)
	if c == nil {
		return st
	}
	isSilence := st.Symptom == awa.CauseNoAnswer || st.Symptom == awa.CauseTimeout
	if !isSilence {
		c.hasFailed = true
		c.followUntil = time.Time{}
		return st
	}
	if !p.began.Before(c.answeredAt) {
		c.isSilent = true
	}
	switch {
	case s.scope.onlyObserves && s.assigned[p.i] == nil:
		return st
	case s.w.isExcused(c, &s.ours):
		s.w.followUp(c, c.answeredAt.Add(patience))
		s.excused[p.i] = true
		return c.lastAnswer(st)
	}
	if !c.hasFailed && st.Stage == awa.StageConnect { // a hung agent would have to accept the connections
		s.w.followUp(c, time.Now().Add(searchTime))
	}
	c.hasFailed = true
	return st
}

// noteAnswer records the answer to a ping that began at the given time.
func (w *Watcher) noteAnswer(st awa.NodeStatus, began time.Time) {
	now := time.Now()
	took := now.Sub(began)
	isOwnDelay := took >= resendDelay && w.cfg.Busy()
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.contactOf(st.Node)
	if c == nil {
		c = &contact{}
		w.contacts[st.Node.ID] = c
	}
	c.node = st.Node
	c.last = st
	c.answeredAt = now
	c.hasFailed = false
	if c.isSilent {
		c.isSilent = false
		c.returnedAt = now
		w.followUp(c, now.Add(searchTime))
	}
	waitedForReturn := began.Before(c.returnedAt) // so an outage explains its delay
	if !isOwnDelay && !waitedForReturn {
		c.addDelay(took)
	}
	if countResent(c.delays) >= minResent {
		c.followUntil = time.Time{}
	}
}

func (c *contact) addDelay(took time.Duration) {
	if len(c.delays) == keptAnswers {
		c.delays = slices.Delete(c.delays, 0, 1)
	}
	c.delays = append(c.delays, took)
}

// isExcused reports whether packet loss can explain that a node is silent now. The caller holds w.mu.
func (w *Watcher) isExcused(c *contact, ours *awa.Self) bool {
	if c.hasFailed || time.Since(c.answeredAt) >= patience {
		return false
	}
	g := w.sightingOf(c.node)
	isStopping := g != nil && g.Goodbye != nil
	return !isStopping && w.showsLoss(c, ours)
}

// showsLoss reports whether there are signs of packet loss between this agent and the node. Late answers show heavy
// loss within a few pings, long before it is measured. The caller holds w.mu.
func (w *Watcher) showsLoss(c *contact, ours *awa.Self) bool {
	theirs := w.loss.Of(c.node.ID)
	if c.last.Self != nil {
		theirs = c.last.Self.Loss
	}
	isMeasured := losesFrom(theirs, ours.Name) || losesFrom(ours.Loss, c.node.Name)
	return isMeasured || countResent(c.delays) >= minResent
}

// losesFrom reports whether a node with this loss is known to lose packets from the named agent.
func losesFrom(loss *awa.Loss, agent string) bool {
	if loss == nil {
		return false
	}
	return loss.Link != nil || slices.ContainsFunc(loss.Paths, func(p awa.LossyPath) bool { return p.From == agent })
}

// countResent returns how many of the recent pings took longer than distance and a new connection explain.
func countResent(delays []time.Duration) (resent int) {
	if len(delays) == 0 {
		return 0
	}
	roundTrip := slices.Min(delays)
	limit := roundTrip + max(resendDelay, setUpTrips*roundTrip)
	for _, took := range delays[max(0, len(delays)-recentAnswers):] {
		if took >= limit {
			resent++
		}
	}
	return resent
}

// lastAnswer returns the status from the node's last answer, to replace a missed ping.
func (c *contact) lastAnswer(missed awa.NodeStatus) awa.NodeStatus {
	st := c.last
	st.Node = missed.Node
	st.Age = time.Since(c.answeredAt).Round(time.Millisecond)
	return st
}

// clearBehindOfExcused keeps an old answer from showing that its agent lacks the changes that were made since.
func (s *sweep) clearBehindOfExcused() {
	for i, isExcused := range s.excused {
		if isExcused {
			s.statuses[i].Behind = 0
		}
	}
}

// forgetContacts forgets the nodes that have left the list.
func (w *Watcher) forgetContacts() {
	list := w.cfg.Nodes()
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.contacts, func(id uint64, _ *contact) bool {
		_, listed := indexOf(list, id)
		return !listed
	})
}
