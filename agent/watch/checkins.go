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

// An outbound-only agent can't be pinged, so it sends its ping answer without being asked, which is called a check-in.
// This file is the receiving side. An agent reads the last check-in instead of pinging. If there is none, it asks other
// agents.

const (
	// checkInEvery is how long an agent delays its reply to a check-in. The sender then checks in again at once. A
	// request is thus nearly always open, and a stopping agent can use it to deliver its goodbye.
	checkInEvery = 5 * time.Second
	// checkInTimeout is how long an outbound-only agent waits for the reply to a check-in. It also bounds how long a
	// check-in can be in transit.
	checkInTimeout = checkInEvery + 3*time.Second
	// checkInPoll is the polling interval while waiting for a check-in.
	checkInPoll = 50 * time.Millisecond
)

// checkInLog has the recent check-ins.
type checkInLog struct {
	mu      sync.Mutex
	last    map[string]checkIn // by uid
	goodbye *awa.Goodbye       // set once this agent is stopping
	ended   chan struct{}      // closed when this agent stops delaying its replies to check-ins
}

// checkIn is the last check-in of an agent.
type checkIn struct {
	self *awa.Self
	at   time.Time
	// duplicateSeenAt is when another server with the sender's uid or name last checked in.
	duplicateSeenAt time.Time
	// missesUsSince is when the sender began to say, in check-ins without a gap, that it can't reach this agent.
	missesUsSince time.Time
	hasStopped    bool // the sender has said goodbye since this check-in
	gotGoodbye    bool // the sender has received this agent's goodbye
}

// CheckIn records the check-in of an outbound-only agent, and blocks until the next check-in is due. If this agent is
// stopping, it returns its goodbye at once.
func (m *Monitor) CheckIn(from awa.Caller, self awa.Self) *awa.Goodbye {
	l := &m.checkIns
	missesUs := false
	if listed := m.list.Load(); listed != nil {
		l.noteNamesake(self.UID, listed.nodeNamed(self.Name))
		missesUs = listed.own != nil && slices.Contains(self.NotOnline(), listed.own.ID)
	}
	l.add(&self, from.IsCopy, missesUs)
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
func (l *checkInLog) add(self *awa.Self, isCopy, missesUs bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.last[self.UID]
	isSameProcess := c.self != nil && c.self.Instance == self.Instance
	switch {
	case isCopy && c.self != nil:
		c.duplicateSeenAt = time.Now()
	case isCopy, !isSameProcess && c.isActive():
		return
	default:
		c = checkIn{self: self, at: time.Now(), duplicateSeenAt: c.duplicateSeenAt, missesUsSince: c.nextMiss(missesUs),
			hasStopped: isSameProcess && c.hasStopped}
	}
	l.last[self.UID] = c
}

// nextMiss returns missesUsSince for the check-in that follows c.
func (c checkIn) nextMiss(missesUs bool) time.Time {
	switch {
	case !missesUs:
		return time.Time{}
	case c.missesUsSince.IsZero(), time.Since(c.at) > checkInTimeout:
		return time.Now()
	}
	return c.missesUsSince
}

// noteNamesake detects two outbound-only agents with one name. uid is the agent that is checking in, and node is the
// listed node with its name, or nil. If the node's own agent has checked in since uid's previous check-in, both are
// running.
func (l *checkInLog) noteNamesake(uid string, node *awa.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	previous, isRepeat := l.last[uid]
	if !isRepeat || node == nil || node.UID == uid {
		return
	}
	if own := l.last[node.UID]; own.at.After(previous.at) {
		own.duplicateSeenAt = time.Now()
		l.last[node.UID] = own
	}
}

// answer returns the ping answer that the check-in carried. If a duplicate of the sender is running, it adds the health
// code awa.Duplicate, because no agent can ask an outbound-only duplicate directly.
func (c checkIn) answer() *awa.Self {
	if time.Since(c.duplicateSeenAt) > verdict.CheckInLasts {
		return c.self
	}
	self := *c.self
	self.Health = append(slices.Clone(self.Health), awa.Duplicate)
	return &self
}

// isActive reports whether the sender of the check-in is probably still running, so that its next check-in can be
// expected.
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

// EndCheckIns replies to all open and future check-ins immediately, with goodbye unless that is nil. It returns when
// each outbound-only agent has received the goodbye, or when ctx ends. Call it once, when this agent stops.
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

// lookForCheckIn returns this agent's evidence about an outbound-only node. After this agent has started or resumed,
// the node needs time to connect, so a missing check-in proves nothing at first. During that time, a watcher of the
// node waits for the first check-in.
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

// addSkew sets the clock skew in evidence that comes from a check-in. The check-in's transit time is unknown, so a skew
// below checkInTimeout counts as 0.
func (s *sweep) addSkew(e *verdict.Evidence) {
	if e.Self == nil {
		return
	}
	e.SkewError = checkInTimeout
	if skew, _ := skewOf(*e.Self, s.m.cfg.Clock().Add(-e.Age), 0); skew.Abs() > checkInTimeout {
		e.Skew = skew
	}
}

// stoppedInstance returns the instance id of the node's process that has said goodbye, or "". The caller holds m.mu.
func (t *task) stoppedInstance() string {
	if goodbye := cmp.Or(t.node.Goodbye, t.othersGoodbye()); goodbye != nil {
		return goodbye.Instance
	}
	return ""
}

// hasLiveContact reports whether an outbound-only node still has a running agent to check in with. last is the node's
// last check-in, which lists the agents that it couldn't reach. The caller holds m.mu.
func (s *sweep) hasLiveContact(last *awa.Self) bool {
	return slices.ContainsFunc(s.list.pingableAgents, func(agent *awa.Node) bool {
		_, answers := s.lastAnswerOf(agent)
		missed := last.NotOnline()
		isCutOff := len(missed) >= awa.MaxSees && agent.ID > missed[len(missed)-1]
		return answers && !isCutOff && !slices.Contains(missed, agent.ID)
	})
}
