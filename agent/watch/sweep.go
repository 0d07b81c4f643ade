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

// sweep collects evidence about each node of a scope once, and then has it judged.
type sweep struct {
	w         *Watcher
	ctx       context.Context
	scope     scope
	began     time.Time // before the list was read
	ended     time.Time // when all evidence was in
	lastStart time.Time // if not zero, no ping starts after this
	deadline  time.Time // if not zero, the deadline of every ping
	ours      awa.Self
	list      *list
	own       *awa.Node // this agent's entry; it has only a name and a uid if there is none

	tasks    []task           // by node id
	statuses []awa.NodeStatus // for each task, once the sweep is concluded
	agents   int              // how many tasks are for nodes that are meant to have an agent that others ping
	suspects *suspects        // nil if the order of the pings doesn't matter
	heard    reports          // only in a share sweep
	choices  choices          // Watcher.mu guards it

	agentPings, otherPings sync.WaitGroup
	pinged                 chan struct{} // closed when all pings have ended
	inquiries              sync.WaitGroup

	ranOutOfTime bool                  // some pings were not started
	wasReplied   atomic.Bool           // another agent has replied to a question
	cantAsk      atomic.Pointer[error] // why some agents could not be asked
	short        atomic.Pointer[error] // why some nodes could not be pinged
}

func newSweep(ctx context.Context, w *Watcher, sc scope) *sweep {
	s := &sweep{w: w, ctx: ctx, scope: sc, began: time.Now(), ours: w.cfg.Self(), pinged: make(chan struct{})}
	s.list = w.currentList(s.ours.UID) // after Self, so that no node of that state is missing
	s.own = s.list.own
	if s.own == nil {
		s.own = &awa.Node{Name: s.ours.Name, UID: s.ours.UID}
	}
	if !sc.due.IsZero() {
		timeout := w.cfg.PingTimeout
		within := sc.due.Sub(s.began)
		forPings := within - min(timeout/2, within/4) // the rest is for second opinions
		s.deadline = s.began.Add(forPings)
		s.lastStart = s.began.Add(max(forPings/4, forPings-timeout))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	s.newTasks()
	return s
}

// sweepAndRecord runs a sweep, catches up with a newer list, and records the results.
func (w *Watcher) sweepAndRecord(ctx context.Context, sc scope) Result {
	at := w.cfg.Clock()
	began := time.Now()
	s := w.collect(ctx, sc)
	changed, lag := w.catchUp(s)
	result := s.conclude()
	if len(changed) > 0 {
		sc.isPart = true
		sc.ids = changed
		sc.before = Merge(sc.before, result.Nodes)
		more := w.collect(ctx, sc).conclude()
		result.Nodes = Merge(result.Nodes, more.Nodes)
		result.missing = union(result.missing, more.missing)
		result.Pinged += more.Pinged
		result.Shortage = more.Shortage
	}
	if sc.background {
		result.sample = sampleOf(result.Nodes, s.ours.UID)
	}
	result.At = at
	result.Took = time.Since(began)
	result.Lag = lag
	return result
}

// collect returns a sweep that has all its evidence. It begins again once if a pause of this process may have caused
// failures, and there is time for that.
func (w *Watcher) collect(ctx context.Context, sc scope) *sweep {
	for isRepeat := false; ; isRepeat = true {
		s := newSweep(ctx, w, sc)
		p := w.startPulse()
		mustRepeat := func() bool {
			hasTime := ctx.Err() == nil && sc.hasTime(w.cfg.PingTimeout*3/2)
			return !isRepeat && hasTime && p.lateness() >= w.tooLate()
		}
		s.run(p, mustRepeat)
		p.stop()
		if err := s.cantAsk.Load(); err != nil && !s.wasReplied.Load() {
			s.noteShortage(*err)
		}
		isUnreached := func(t *task) bool { return !t.IsSelf && !t.isReached() && len(t.Opinions) > 0 }
		hasMissed := func(t *task) bool { return (!t.IsSelf && t.Own.IsMiss()) || isUnreached(t) }
		if !mustRepeat() || len(s.where(hasMissed)) == 0 {
			s.doubtLoad(p.lateness() >= w.tooLate())
			return s
		}
		w.cfg.Log.Info("the agent was paused during a check, repeating it", "late", p.lateness().Round(time.Millisecond))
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
	if s.list.believes {
		s.runBelieving()
		return
	}
	timeout := s.w.cfg.PingTimeout
	pings := s.plan()
	if s.agents < len(s.tasks) {
		s.ask(s.chooseAhead, s.endOfFirstWave, hurriedPing)
	}
	s.pingAll(pings)
	slow := time.After(timeout)
	s.agentPings.Wait()
	if s.isShare() {
		s.followReports(p)
	}
	s.inquiries.Go(s.awaitPings)
	defer s.inquiries.Wait()
	select {
	case <-s.pinged:
	case <-slow:
	}
	if willBeRepeated() {
		return
	}
	s.pingSilent()
	s.ask(s.chooseSecond, s.endOfSecondWave, hurriedOpinions)
	s.inquiries.Wait()
	if s.agents < len(s.tasks) {
		s.ask(s.chooseLast, func(*task) time.Time { return time.Now().Add(2 * timeout) }, 0) // the last gets half
	}
}

// awaitPings waits until all pings have ended. Call it once, when all have started.
func (s *sweep) awaitPings() {
	s.agentPings.Wait()
	s.otherPings.Wait()
	close(s.pinged)
}

func (s *sweep) chooseSecond(t *task) []*awa.Node {
	if !t.HasAgent {
		return s.chooseWatchers(t)
	}
	return s.choosePeers(t)
}

// endOfFirstWave leaves the watchers the time for a whole probe.
func (s *sweep) endOfFirstWave(*task) time.Time {
	ends := s.began.Add(s.w.timing.ProbeTime * 9 / 8)
	if !s.deadline.IsZero() && s.deadline.Before(ends) {
		return s.deadline
	}
	return ends
}

// endOfSecondWave keeps a sweep of agents within 2.2 ping timeouts, and others within their own probes. It leaves at
// least half a timeout, which is enough for a second attempt.
func (s *sweep) endOfSecondWave(t *task) time.Time {
	timeout := s.w.cfg.PingTimeout
	return diagnosis.Later(s.began.Add(max(timeout*22/10, s.fullTime(t))), time.Now().Add(timeout/2))
}

// each yields the sweep's tasks.
func (s *sweep) each(yield func(*task) bool) {
	for i := range s.tasks {
		if !yield(&s.tasks[i]) {
			return
		}
	}
}

// where returns the tasks that match.
func (s *sweep) where(matches func(*task) bool) (all []*task) {
	for t := range s.each {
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

// cutShort reports whether the sweep was canceled or its deadline had passed at the given time.
func (s *sweep) cutShort(at time.Time) bool {
	deadline, ok := s.ctx.Deadline()
	isPastDeadline := ok && !at.Before(deadline)
	return s.ctx.Err() != nil || isPastDeadline
}
