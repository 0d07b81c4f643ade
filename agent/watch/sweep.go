package watch

import (
	"cmp"
	"context"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// sweep is one round of checking the nodes of a scope: it collects evidence about each node, and then decides the
// verdicts.
type sweep struct {
	m                 *Monitor
	ctx               context.Context
	scope             scope
	began             time.Time // when the sweep began, before it read the node list
	ended             time.Time // when the sweep had all its evidence
	pingStartDeadline time.Time // if not zero, no ping starts after this
	deadline          time.Time // if not zero, the deadline of every ping
	self              awa.Self
	list              *nodeList
	ownEntry          *awa.Node // this agent's entry; only name and uid if it is unlisted

	tasks         []task           // sorted by node id
	statuses      []awa.NodeStatus // for each task, once the sweep is concluded
	pingableCount int              // how many of the sweep's nodes should accept pings
	suspects      *suspects        // nil if the order of the pings doesn't matter
	// peerReports has what other agents report about each node. It is only set in a background sweep of a long list.
	peerReports reports
	choices     peerChoices // Monitor.mu guards it

	agentPings, otherPings sync.WaitGroup
	pingsDone              chan struct{} // closed when all pings have ended
	inquiries              sync.WaitGroup

	ranOutOfTime bool                  // some pings were not started
	gotOpinions  atomic.Bool           // another agent has replied to a question
	askErr       atomic.Pointer[error] // why some agents could not be asked
	shortageErr  atomic.Pointer[error] // why some nodes could not be pinged
}

func newSweep(ctx context.Context, m *Monitor, sc scope) *sweep {
	s := &sweep{m: m, ctx: ctx, scope: sc, began: time.Now(), self: m.cfg.Self(), pingsDone: make(chan struct{})}
	s.list = m.currentList(s.self.UID) // after Self, so that the list is at least as new as s.self.State
	s.ownEntry = s.list.own
	if s.ownEntry == nil {
		s.ownEntry = &awa.Node{Name: s.self.Name, UID: s.self.UID}
	}
	if !sc.deadline.IsZero() {
		timeout := m.cfg.PingTimeout
		within := sc.deadline.Sub(s.began)
		forPings := within - min(timeout/2, within/4) // the remaining time is for second opinions
		s.deadline = s.began.Add(forPings)
		s.pingStartDeadline = s.began.Add(max(forPings/4, forPings-timeout))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s.newTasks()
	return s
}

// sweepAndRecord runs a sweep, catches up with a newer list, and records the results.
func (m *Monitor) sweepAndRecord(ctx context.Context, sc scope) Result {
	at := m.cfg.Clock()
	began := time.Now()
	s := m.collectEvidence(ctx, sc)
	changed, lag := m.catchUp(s)
	result := s.conclude()
	if len(changed) > 0 {
		sc.isPart = true
		sc.ids = changed
		sc.otherStatuses = Merge(sc.otherStatuses, result.Nodes)
		more := m.collectEvidence(ctx, sc).conclude()
		result.Nodes = Merge(result.Nodes, more.Nodes)
		result.missingIDs = cappedUnion(result.missingIDs, more.missingIDs)
		result.Pinged += more.Pinged
		result.Shortage = more.Shortage
	}
	if sc.background {
		result.sample = sampleOf(result.Nodes, s.self.UID)
	}
	result.At = at
	result.Took = time.Since(began)
	result.Lag = lag
	return result
}

// collectEvidence runs a sweep until it has all its evidence. If this process was paused and that may have caused
// failures, it repeats the sweep once, provided there is time.
func (m *Monitor) collectEvidence(ctx context.Context, sc scope) *sweep {
	for isRepeat := false; ; isRepeat = true {
		s := newSweep(ctx, m, sc)
		p := m.startPulse()
		mustRepeat := func() bool {
			hasTime := ctx.Err() == nil && sc.hasTime(m.cfg.PingTimeout*3/2)
			return !isRepeat && hasTime && p.lateness() >= m.pauseThreshold()
		}
		s.run(p, mustRepeat)
		p.stop()
		if err := s.askErr.Load(); err != nil && !s.gotOpinions.Load() {
			s.noteShortage(*err)
		}
		isUnreached := func(t *task) bool { return !t.IsSelf && !t.isReached() && len(t.Opinions) > 0 }
		hasMissed := func(t *task) bool { return (!t.IsSelf && t.Own.IsMiss()) || isUnreached(t) }
		if !mustRepeat() || len(s.tasksWhere(hasMissed)) == 0 {
			s.markOverloadTimeouts(p.lateness() >= m.pauseThreshold())
			return s
		}
		m.cfg.Log.Info("the agent was paused during a check, repeating it", "late", p.lateness().Round(time.Millisecond))
	}
}

// run pings the nodes and asks other agents, in three waves. It leaves no goroutine behind.
//
//  1. While it pings, it asks about the nodes without an agent that it doesn't expect to reach itself.
//  2. After one ping timeout, it asks about every node that has not answered, even if its ping goes on.
//  3. If nobody has reached a node without an agent, it looks for an agent that does.
//
// It skips the later waves if the sweep will be repeated.
func (s *sweep) run(p *pulse, willBeRepeated func() bool) {
	if s.list.isOutboundOnly {
		s.runOutboundOnly()
		return
	}
	timeout := s.m.cfg.PingTimeout
	pings := s.plan()
	if s.pingableCount < len(s.tasks) {
		s.ask(s.chooseFirstWave, s.endOfFirstWave, hurriedPingTimeout)
	}
	s.pingAll(pings)
	slow := time.After(timeout)
	s.agentPings.Wait()
	if s.pingsOnlyOwnShare() {
		s.pingReportedNodes(p)
	}
	s.inquiries.Go(s.awaitPings)
	defer s.inquiries.Wait()
	select {
	case <-s.pingsDone:
	case <-slow:
	}
	if willBeRepeated() {
		// Waiting for the probes that are under way can use up the time for a repeat.
		s.inquiries.Wait()
		if willBeRepeated() {
			return
		}
	}
	s.sendICMPToSilentAgents()
	s.ask(s.chooseSecondWave, s.endOfSecondWave, hurriedOpinionTimeout)
	s.inquiries.Wait()
	if s.pingableCount < len(s.tasks) {
		// The agents are asked one after the other, so allow two ping timeouts: the last agent still gets at least one.
		s.ask(s.chooseThirdWave, func(*task) time.Time { return time.Now().Add(2 * timeout) }, 0)
	}
}

// awaitPings waits until all pings have ended. Call it once, when all have started.
func (s *sweep) awaitPings() {
	s.agentPings.Wait()
	s.otherPings.Wait()
	close(s.pingsDone)
}

func (s *sweep) chooseSecondWave(t *task) []*awa.Node {
	if !t.AcceptsPings {
		return s.chooseWatchers(t)
	}
	return s.choosePeers(t)
}

// endOfFirstWave returns the deadline for the questions that a sweep asks while its own pings run. It leaves the
// watchers enough time for a whole probe.
func (s *sweep) endOfFirstWave(*task) time.Time {
	ends := s.began.Add(s.m.timing.ProbeTime * 9 / 8)
	if !s.deadline.IsZero() && s.deadline.Before(ends) {
		return s.deadline
	}
	return ends
}

// endOfSecondWave returns the deadline for the questions about a node that has not answered. That is 2.2 ping timeouts
// after the sweep began, or the full probe time of a node without an agent. It always leaves half a timeout, which is
// enough for a second attempt.
func (s *sweep) endOfSecondWave(t *task) time.Time {
	timeout := s.m.cfg.PingTimeout
	return diagnosis.Later(s.began.Add(max(timeout*22/10, s.fullTimeout(t))), time.Now().Add(timeout/2))
}

// eachTask yields the sweep's tasks.
func (s *sweep) eachTask(yield func(*task) bool) {
	for i := range s.tasks {
		if !yield(&s.tasks[i]) {
			return
		}
	}
}

// tasksWhere returns the sweep's tasks for which matches is true.
func (s *sweep) tasksWhere(matches func(*task) bool) (all []*task) {
	for t := range s.eachTask {
		if matches(t) {
			all = append(all, t)
		}
	}
	return all
}

// taskOf returns the task for the node with an id, or nil.
func (s *sweep) taskOf(id uint64) *task {
	i, ok := sort.Find(len(s.tasks), func(i int) int { return cmp.Compare(id, s.tasks[i].entry.ID) })
	if !ok {
		return nil
	}
	return &s.tasks[i]
}

// isCanceledAt reports whether the sweep was canceled or its deadline had passed at the given time.
func (s *sweep) isCanceledAt(at time.Time) bool {
	deadline, ok := s.ctx.Deadline()
	isPastDeadline := ok && !at.Before(deadline)
	return s.ctx.Err() != nil || isPastDeadline
}
