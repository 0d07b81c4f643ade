package watch

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
)

// sweep is one ping to every node. Each ping begins once it has a permit. A ping that is slow
// returns its permit and waits on without it, so that dead nodes don't hold up the others.
type sweep struct {
	w     *Watcher
	ctx   context.Context
	began time.Time // before the list was read
	last  time.Time // when not zero, no ping begins later
	ends  time.Time // when not zero, no ping lasts longer
	ours  awa.Self
	of    scope
	nodes []awa.Node
	ports map[int][]awa.Port // by index, of the nodes without an agent

	short atomic.Pointer[error] // why some nodes could not be looked at

	// One element for each node, written by its ping.
	out      []awa.NodeStatus // Verdict stays empty when nothing was learned
	pings    []time.Time      // when each ping began; zero without one
	opinions []opinion        // of others; zero when nobody was asked
}

func newSweep(ctx context.Context, w *Watcher) *sweep {
	s := &sweep{w: w, ctx: ctx, began: time.Now(), ours: w.cfg.Self()}
	s.setNodes(w.cfg.Nodes()) // after Self, so that no node of that state is missing
	return s
}

// setNodes makes these nodes the ones to ping.
func (s *sweep) setNodes(nodes []awa.Node) {
	n := len(nodes)
	s.nodes, s.ports = nodes, map[int][]awa.Port{}
	for i := range nodes {
		if ports := nodes[i].TCP(); ports != nil {
			s.ports[i] = ports
		}
	}
	s.out, s.pings, s.opinions = make([]awa.NodeStatus, n), make([]time.Time, n), make([]opinion, n)
}

// indices are those of the nodes for which f holds.
func (s *sweep) indices(f func(i int) bool) []int {
	var all []int
	for i := range s.nodes {
		if f(i) {
			all = append(all, i)
		}
	}
	return all
}

// run pings all nodes that have no status yet. It returns when that is done or ctx ends, and leaves no goroutine behind.
func (s *sweep) run() {
	s.ping(s.indices(func(i int) bool { return s.out[i].Verdict == "" }))
}

// ping is run for some of the nodes, by their indices.
func (s *sweep) ping(nodes []int) {
	s.pingAll(nodes)
	for _, i := range nodes {
		if st := &s.out[i]; st.Verdict == "" {
			st.Node, st.Verdict, st.Error = s.nodes[i], awa.Unjudged, "no time was left for it"
		}
	}
}

// pingAll begins with few permits. Each one that comes back brings another one with it, so
// that their number doubles in the time of one ping, unless this process is busy: then
// more of them would make all pings later, and none of them sooner.
//
// A permit is how long its ping may hold it.
func (s *sweep) pingAll(nodes []int) {
	most := s.w.cfg.InFlight
	granted := min(most, firstPermits)
	free, permit := granted, permitTime
	returned := make(chan time.Duration, most)
	ctx := s.ctx // in which pings begin
	if !s.last.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, s.last)
		defer cancel()
	}
	var pings sync.WaitGroup
	defer pings.Wait()
	release := func(next time.Duration) {
		<-s.w.permits
		returned <- next
	}
	over := func() {
		<-s.w.open
		pings.Done()
	}
	for _, i := range nodes {
		if free == 0 {
			select {
			case permit = <-returned:
				free++
			case <-ctx.Done():
				return
			}
			if granted < most && !s.w.cfg.Busy() {
				granted++
				free++
			}
		}
		if s.tooSlow() {
			s.noteShortage(awa.Faultf(awa.ErrShortage, "the open-file limit allows %d pings at once, too few for %d "+
				"nodes: raise LimitNOFILE= or ulimit -n", s.w.cfg.MaxOpen, len(nodes)))
			return
		}
		if !s.w.acquire(ctx) {
			return
		}
		free--
		pings.Add(1)
		s.begin(i, permit, release, over)
	}
}

// acquire waits until one more ping may be under way, over all sweeps. It reports false
// when ctx ended first.
func (w *Watcher) acquire(ctx context.Context) bool {
	if ctx.Err() != nil { // otherwise select may choose either
		return false
	}
	select {
	case w.open <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	select {
	case w.permits <- struct{}{}:
		return true
	case <-ctx.Done():
		<-w.open
		return false
	}
}

// shorter returns how long a ping may hold a permit when the ping before it was
// slow. So each dead node in a row holds it up for less time, and a thousand of them
// cost little more than one.
func shorter(permit time.Duration) time.Duration {
	return max(permit/2, permitTime/64)
}

// ping is the ping of one node: one attempt, and a second one beside it when the first is
// slow, or after it when the connection broke. It has no goroutine that waits, since
// thousands are under way at once when a network is cut: its timer and its attempts call it.
type ping struct {
	s       *sweep
	i       int
	began   time.Time
	time    time.Duration   // how long it may take
	ctx     context.Context // ends with the time of the ping, or with an answer
	cancel  context.CancelFunc
	hold    time.Duration            // how long it may hold the permit
	release func(next time.Duration) // returns the permit
	over    func()

	mu       sync.Mutex // guards what follows
	timer    *time.Timer
	held     bool       // the permit
	begun    int        // attempts, two at most
	ended    int        // of those
	beside   bool       // the second one was begun beside the first
	attempts [2]attempt // their results
}

// begin pings node i. When the ping has ended, it has written down what it found, and calls
// over. It calls release once before, with how long the next ping may hold the permit: when it
// has held the permit for long enough, or has ended. While this process is busy it does neither
// that nor a second attempt, because the answer may only be waiting for a processor.
func (s *sweep) begin(i int, hold time.Duration, release func(next time.Duration), over func()) {
	p := &ping{s: s, i: i, began: time.Now(), time: s.timeOf(i), hold: hold, held: true,
		release: release, over: over}
	s.pings[i] = p.began
	if !s.ends.IsZero() {
		p.time = max(min(p.time, s.ends.Sub(p.began)), 0)
	}
	p.ctx, p.cancel = context.WithDeadline(s.ctx, p.began.Add(p.time))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(hold, p.slow)
	p.try()
}

// try begins an attempt; the caller holds mu.
func (p *ping) try() {
	n, start := p.begun, time.Now()
	p.begun++
	if ports := p.s.ports[p.i]; ports != nil {
		p.s.w.cfg.Connect(p.ctx, p.s.nodes[p.i].Host, ports, func(err error) { p.end(n, p.attempt(start, awa.Self{}, err)) })
		return
	}
	p.s.w.pinger.StartPing(p.ctx, p.s.nodes[p.i].Addr(), n > 0, func(self awa.Self, err error) {
		p.end(n, p.attempt(start, self, err))
	})
}

// slow is called when the ping has held its permit for as long as it may, and then when it is
// time for the second attempt.
func (p *ping) slow() {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.s.w
	switch {
	case p.ended == p.begun, !p.held && p.begun == 2: // there is nothing left to do
	case w.cfg.Busy():
		p.timer.Reset(permitTime / 16)
	case p.held:
		p.held = false
		p.release(shorter(p.hold))
		p.timer.Reset(time.Until(p.began.Add(retryAfter)))
	default:
		select {
		case w.second <- struct{}{}:
			p.beside = true
			p.try()
		default: // thousands of nodes are silent
			p.timer.Reset(permitTime)
		}
	}
}

// end records the result of an attempt, and ends the ping after the last one.
func (p *ping) end(n int, a attempt) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.attempts[n] = a
	p.ended++
	if n == 1 && p.beside {
		<-p.s.w.second
	}
	if a.err == nil {
		p.cancel() // the other attempt need not wait any longer
	}
	if p.begun == 1 && p.again(a) {
		p.try()
	}
	if p.ended < p.begun {
		return
	}
	best := p.attempts[0]
	if p.begun == 2 {
		best = better(best, p.attempts[1])
	}
	p.conclude(best)
	p.cancel()
	p.timer.Stop()
	if p.held {
		p.release(permitTime)
	}
	p.over()
}

// again reports whether a second attempt is worthwhile although the first has
// already failed. A refused connection or an unknown host is an answer, and so
// is TLS that failed with a reason; a connection that broke may have been a kept
// one, or have waited at its agent's door, and the agent was started again.
func (p *ping) again(first attempt) bool {
	if first.err == nil || p.ctx.Err() != nil {
		return false
	}
	_, reason := errors.AsType[awa.Code](first.err)
	return first.stage == awa.StageReply || first.stage == awa.StageTLS && !reason
}

// attempt returns the result of an attempt that has just ended.
func (p *ping) attempt(start time.Time, self awa.Self, err error) attempt {
	end := time.Now()
	a := attempt{err: err, end: end, at: p.s.w.cfg.Clock(), rtt: end.Sub(start)}
	if err == nil {
		a.self = &self
		return a
	}
	a.stage, a.text = explain(err)
	a.late = end.Sub(p.began) >= p.time
	return a
}

// conclude turns an attempt into the node's status.
func (p *ping) conclude(a attempt) {
	st := awa.NodeStatus{Node: p.s.nodes[p.i], Since: a.at, Stage: a.stage, Error: a.text}
	switch agentless := p.s.ports[p.i] != nil; {
	case agentless && a.err == nil:
		st.Verdict, st.RTT = awa.Online, a.rtt
	case agentless && a.stage == awa.StageConnect && a.text == awa.Refused:
		st.Verdict, st.Error = awa.Offline, awa.PortClosed
	case a.err == nil:
		p.answered(&st, a)
	case errors.Is(a.err, awa.ErrShortage):
		p.s.noteShortage(a.err)
		return // the node was not even asked
	case a.late && p.time < p.s.w.cfg.PingTimeout/4:
		return // so little time was left for it that silence proves nothing
	case a.late:
		st.Verdict = awa.Offline
		if !strings.HasPrefix(a.text, "name server ") { // which is named where it is known
			st.Error = awa.NoAnswerWithin + p.time.Round(time.Millisecond).String()
		}
	case p.s.cutShort(a.end):
		return // it failed because nobody wants to know any more
	default:
		st.Verdict = verdictOf(a.stage, a.err)
	}
	p.s.out[p.i] = st
}

// answered fills in the status of a node at whose address an agent answered.
func (p *ping) answered(st *awa.NodeStatus, a attempt) {
	if st.Error = stranger(&st.Node, a.self, p.s.ours.Cluster); st.Error != "" {
		st.Verdict, st.Stage, st.Self = awa.Mismatch, awa.StageReply, a.self
		return
	}
	st.Verdict, st.Self, st.RTT, st.Checks = awa.Online, a.self, a.rtt, a.self.Checks
	st.Skew, st.SkewError = skewOf(*a.self, a.at, a.rtt)
	if heard := p.s.w.cfg.Heard; heard != nil {
		heard(st.Node, *a.self)
	}
}

// cutShort reports whether the caller's time was over at that moment.
func (s *sweep) cutShort(at time.Time) bool {
	end, ok := s.ctx.Deadline()
	return s.ctx.Err() != nil || ok && !at.Before(end)
}
