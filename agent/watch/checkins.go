package watch

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// An outbound-only agent can't be pinged, so it sends its ping answer by itself: it checks in (outbound.go). This file is
// the receiving side. Looking at the last check-in takes the place of a probe, and agents ask each other about it as about
// a node without an agent.

const (
	// checkInEvery is how long a check-in waits for its answer, after which the next one comes. So one is nearly always
	// waiting, and a stopping agent can answer it with its goodbye.
	checkInEvery = 5 * time.Second
	// checkInTimeout is how long an agent waits for that answer, and so how long a check-in can be under way.
	checkInTimeout = checkInEvery + 3*time.Second
	// checkInPoll is the polling interval while waiting for a check-in.
	checkInPoll = 50 * time.Millisecond
)

// checkInLog has the recent check-ins.
type checkInLog struct {
	mu      sync.Mutex
	last    map[string]checkIn // by uid
	goodbye *awa.Goodbye       // this agent's, or nil
	ended   chan struct{}      // closed when no check-in may wait any more
}

// checkIn is the last check-in of an agent.
type checkIn struct {
	self       *awa.Self
	at         time.Time
	copyAt     time.Time // when a copy or a namesake of the agent last checked in
	hasStopped bool      // its process has said goodbye since
	gotGoodbye bool      // it was answered with this agent's goodbye
}

// CheckIn records the check-in of an outbound-only agent, and returns when the next one is due. If this agent is
// stopping, it returns its goodbye at once.
func (m *Monitor) CheckIn(from awa.Caller, self awa.Self) *awa.Goodbye {
	l := &m.checkIns
	if listed := m.list.Load(); listed != nil {
		l.noteNamesake(self.UID, listed.nodeNamed(self.Name))
	}
	l.add(&self, from.IsCopy)
	select {
	case <-time.After(checkInEvery):
	case <-l.ended:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, ok := l.last[self.UID]; ok && l.goodbye != nil {
		c.gotGoodbye = true
		l.last[self.UID] = c
	}
	return l.goodbye
}

// add records a check-in. It ignores a second process with the same uid while the first still checks in, so that an
// undetected clone can't pass for its original.
func (l *checkInLog) add(self *awa.Self, isCopy bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.last[self.UID]
	isSameProcess := c.self != nil && c.self.Instance == self.Instance
	switch {
	case isCopy && c.self != nil:
		c.copyAt = time.Now()
	case isCopy, !isSameProcess && c.isActive():
		return
	default:
		c = checkIn{self: self, at: time.Now(), copyAt: c.copyAt, hasStopped: isSameProcess && c.hasStopped}
	}
	l.last[self.UID] = c
}

// noteNamesake notes the check-in of an agent that has the name of a node, if the node's own agent has checked in since the
// previous one. node may be nil.
func (l *checkInLog) noteNamesake(uid string, node *awa.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	previous, isRepeat := l.last[uid]
	if !isRepeat || node == nil || node.UID == uid {
		return
	}
	if own := l.last[node.UID]; own.at.After(previous.at) {
		own.copyAt = time.Now()
		l.last[node.UID] = own
	}
}

// answer returns the check-in's ping answer, with the health code of a copy if one runs. Nobody can ask that copy.
func (c checkIn) answer() *awa.Self {
	if time.Since(c.copyAt) > verdict.CheckInLasts {
		return c.self
	}
	self := *c.self
	self.Health = append(slices.Clone(self.Health), awa.Duplicate)
	return &self
}

// isActive reports whether the next check-in of the same process can be expected.
func (c checkIn) isActive() bool { return !c.hasStopped && time.Since(c.at) < 2*checkInEvery }

// noteGoodbye records that a process of another agent is stopping.
func (l *checkInLog) noteGoodbye(uid, instance string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, ok := l.last[uid]; ok && c.self.Instance == instance {
		c.hasStopped = true
		l.last[uid] = c
	}
}

// lastOf returns an agent's last check-in. ok is false if there is none that still counts.
func (l *checkInLog) lastOf(uid string) (c checkIn, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, ok = l.last[uid]
	return c, ok && time.Since(c.at) <= verdict.CheckInLasts
}

// prune forgets the agents that have stopped checking in.
func (l *checkInLog) prune() {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.last, func(_ string, c checkIn) bool { return time.Since(c.at) > verdict.CheckInLasts })
}

// EndCheckIns answers all check-ins from now on at once, with a goodbye unless that is nil. It returns when each
// outbound-only agent has got the goodbye, or when ctx ends. Call it once, when this agent stops.
func (m *Monitor) EndCheckIns(ctx context.Context, goodbye *awa.Goodbye) {
	l := &m.checkIns
	l.mu.Lock()
	l.goodbye = goodbye
	close(l.ended)
	l.mu.Unlock()
	lacksGoodbye := func(c checkIn) bool { return goodbye != nil && c.isActive() && !c.gotGoodbye }
	pollUntil(ctx, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return !slices.ContainsFunc(slices.Collect(maps.Values(l.last)), lacksGoodbye)
	})
}

// pollUntil returns when isDone is true or ctx ends.
func pollUntil(ctx context.Context, isDone func() bool) {
	for !isDone() {
		if !pause(ctx, checkInPoll) {
			return
		}
	}
}

// startCheckInLookup looks up an outbound-only node's last check-in instead of pinging it. The caller holds p.mu.
func (p *ping) startCheckInLookup() {
	p.startedAttempts++
	go func() {
		e := p.s.lookForCheckIn(p.ctx, p.t)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.endedAttempts++
		p.record(&e, attempt{end: time.Now(), at: p.s.m.cfg.Clock()})
		p.finish()
	}()
}

// lookForCheckIn returns this agent's evidence about an outbound-only node. Silence proves nothing until the node has had
// the time to find this process after its start or a pause, so a watcher waits for the first check-in.
func (s *sweep) lookForCheckIn(ctx context.Context, t *task) verdict.Evidence {
	if t.IsSelf {
		return verdict.Evidence{Outcome: verdict.Answered, Self: &s.self}
	}
	m := s.m
	m.mu.Lock()
	m.noteResume()
	hasOtherReason := t.node.Goodbye != nil || t.node.evidence.IsDown() || t.node.wasOfflineBeforeRestart()
	isEarly := time.Since(diagnosis.Later(t.node.trackedAt, m.resumedAt)) < verdict.CheckInLasts && !hasOtherReason
	isWatcher := s.isWatcher(t, s.ownEntry.Name)
	m.mu.Unlock()
	if isEarly && isWatcher {
		pollUntil(ctx, func() bool {
			_, ok := m.checkIns.lastOf(t.entry.UID)
			return ok
		})
	}
	c, ok := m.checkIns.lastOf(t.entry.UID)
	switch {
	case ok && !c.hasStopped:
		e := verdict.OfAnswer(t.entry, c.answer(), s.self.Cluster)
		e.Age = max(time.Since(c.at), time.Millisecond)
		s.addSkew(&e)
		return e
	case !ok && isEarly:
		return verdict.Evidence{}
	}
	return verdict.Evidence{Outcome: verdict.Silent, Symptom: awa.CauseNoReport, Error: "stopped reporting"}
}

// noteResume records that this process has resumed after a pause, detected by an overdue background sweep.
// The caller holds m.mu.
func (m *Monitor) noteResume() {
	if !m.sweepDeadline.IsZero() && time.Since(m.sweepDeadline) > checkInEvery && m.resumedAt.Before(m.sweepDeadline) {
		m.resumedAt = time.Now()
	}
}

// addSkew sets the skew of evidence that has just arrived, if it is a check-in. The check-in's transit time is unknown,
// so it ignores a small difference.
func (s *sweep) addSkew(e *verdict.Evidence) {
	if e.Self == nil {
		return
	}
	e.SkewError = checkInTimeout
	if skew, _ := skewOf(*e.Self, s.m.cfg.Clock().Add(-e.Age), 0); skew.Abs() > checkInTimeout {
		e.Skew = skew
	}
}

// stoppedInstance returns verdict.Round.StoppedInstance. The caller holds m.mu.
func (t *task) stoppedInstance() string {
	if goodbye := cmp.Or(t.node.Goodbye, t.othersGoodbye()); goodbye != nil {
		return goodbye.Instance
	}
	return ""
}

// hasLiveContact reports whether an agent answers to which an outbound-only node had a way, by its last check-in. The caller
// holds m.mu.
func (s *sweep) hasLiveContact(last *awa.Self) bool {
	return slices.ContainsFunc(s.list.pingableAgents, func(agent *awa.Node) bool {
		_, answers := s.lastAnswerOf(agent)
		missed := last.NotOnline()
		isCutOff := len(missed) >= awa.MaxSees && agent.ID > missed[len(missed)-1]
		return answers && !isCutOff && !slices.Contains(missed, agent.ID)
	})
}
