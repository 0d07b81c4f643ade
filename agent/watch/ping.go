package watch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// sweep pings every node once. Each ping needs a permit to start. A slow ping returns its permit and keeps waiting
// without it, so that dead nodes don't delay the others.
type sweep struct {
	w     *Watcher
	ctx   context.Context
	began time.Time // before the list was read
	last  time.Time // if not zero, no ping starts after this
	ends  time.Time // if not zero, the deadline of every ping
	ours  awa.Self
	of    scope
	list  []awa.Node // the whole list
	own   awa.Node   // this agent's entry; it has only a name and a uid if there is none
	nodes []awa.Node // those in the scope
	views []view     // what this agent knew about each node before; only runShare sets it

	agentless map[int]awa.NodeKind // the kinds of the nodes without an agent, by index
	assigned  map[int]*assignment  // those of them that not every agent may probe
	rosters   map[rosterKey]*roster

	short atomic.Pointer[error] // why some nodes could not be pinged

	// One element for each node, written by its ping.
	out      []awa.NodeStatus // Verdict stays empty when nothing was learned
	pings    []time.Time      // when each ping began; zero without one
	timedOut []bool           // whether it ran out of time while it waited for the node
	opinions []opinion        // second opinions; zero if none was requested
}

func newSweep(ctx context.Context, w *Watcher, of scope) *sweep {
	s := &sweep{
		w:         w,
		ctx:       ctx,
		began:     time.Now(),
		ours:      w.cfg.Self(),
		of:        of,
		agentless: map[int]awa.NodeKind{},
		assigned:  map[int]*assignment{},
		rosters:   map[rosterKey]*roster{},
	}
	s.list = w.cfg.Nodes() // after Self, so that no node of that state is missing
	s.own = ownEntry(s.list, s.ours)
	s.nodes = s.list
	if of.only != nil {
		s.nodes = slices.DeleteFunc(slices.Clone(s.nodes), func(n awa.Node) bool { return !of.only(n) })
	}
	for i := range s.nodes {
		kind := s.nodes[i].Kind()
		if kind != awa.KindAgent {
			s.agentless[i] = kind
		}
		if isAssigned(s.nodes[i], kind) {
			s.assigned[i] = &assignment{}
		}
	}
	n := len(s.nodes)
	s.out = make([]awa.NodeStatus, n)
	s.pings = make([]time.Time, n)
	s.opinions = make([]opinion, n)
	s.timedOut = make([]bool, n)
	if !of.due.IsZero() {
		timeout := w.cfg.PingTimeout
		within := of.due.Sub(s.began)
		forPings := within - min(timeout/2, within/4) // the rest is for second opinions
		s.ends = s.began.Add(forPings)
		s.last = s.began.Add(max(forPings/4, forPings-timeout))
	}
	return s
}

// ownEntry returns this agent's entry of a list.
func ownEntry(list []awa.Node, ours awa.Self) awa.Node {
	for i := range list {
		if list[i].UID == ours.UID && ours.UID != "" {
			return list[i]
		}
	}
	return awa.Node{Name: ours.Name, UID: ours.UID}
}

// indices returns the indices of the nodes for which f is true.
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

// noTimeLeft is the error of a node that could not be pinged in time.
const noTimeLeft = "no time was left for it"

// ping is like run for the nodes with the given indices. Nodes without a result become awa.Unjudged.
func (s *sweep) ping(nodes []int) {
	if len(s.assigned) > 0 {
		s.pingOrAsk(nodes)
	} else {
		s.pingAll(nodes)
	}
	for _, i := range nodes {
		if st := &s.out[i]; st.Verdict == "" {
			st.Node = s.nodes[i]
			st.Verdict = awa.Unjudged
			st.Error = noTimeLeft
		}
	}
}

// pingAll starts with few permits and adds one for each permit that is returned, so their number doubles with each
// round trip. It adds none while this process is busy, because that would only delay all pings.
//
// A permit's value is how long its ping may hold it.
func (s *sweep) pingAll(nodes []int) {
	most := s.w.cfg.InFlight
	granted := min(most, firstPermits)
	free := granted
	permit := permitTime
	returned := make(chan time.Duration, most)
	ctx := s.ctx // limits when pings may start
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

// acquire waits until the limits shared by all sweeps allow another ping. It returns false if ctx ends first.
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

// shorter returns how long a ping may hold a permit after a slow ping. Each consecutive dead node holds the permit
// for less time, so a thousand dead nodes cost little more than one.
func shorter(permit time.Duration) time.Duration {
	return max(permit/2, permitTime/64)
}

// ping is the ping of one node. A second attempt runs in parallel if the first is slow, or afterward if the
// connection broke. A ping is driven by timer and attempt callbacks instead of a goroutine, because thousands are
// pending at once during a network outage. A node without an agent gets one attempt, because its prober retries.
type ping struct {
	s       *sweep
	i       int
	began   time.Time
	time    time.Duration   // how long it may take
	ctx     context.Context // ends at the timeout or at the first answer
	cancel  context.CancelFunc
	hold    time.Duration            // how long it may hold the permit
	release func(next time.Duration) // returns the permit
	over    func()

	mu       sync.Mutex // guards what follows
	timer    *time.Timer
	held     bool       // it still holds the permit
	begun    int        // attempts started, at most two
	ended    int        // attempts finished
	beside   bool       // the second attempt started while the first was running
	attempts [2]attempt // their results
}

// begin starts the ping of node i. When the ping ends, it records its result and calls done. Before that it calls
// release once, after hold or when it ends, with the hold time for the next ping. While this process is busy, the
// ping keeps its permit and starts no parallel attempt, because the answer may only be waiting for a processor.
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
	if kind, ok := s.agentless[i]; ok {
		p.probe(kind)
	} else {
		p.try()
	}
}

// probe begins the only attempt for a node without an agent; the caller holds mu.
func (p *ping) probe(kind awa.NodeKind) {
	p.begun++
	startProbe := p.s.w.cfg.Agentless[kind]
	startProbe(p.ctx, p.s.nodes[p.i], func(r probe.Result) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.ended++
		p.probed(r)
		p.finish()
	})
}

// try begins an attempt; the caller holds mu.
func (p *ping) try() {
	n := p.begun
	start := time.Now()
	p.begun++
	p.s.w.cfg.Pinger.StartPing(p.ctx, p.s.nodes[p.i].Addr(), n > 0, func(self awa.Self, err error) {
		p.end(n, p.settle(start, self, err))
	})
}

// slow is called when the permit's hold time expires, and again when the second attempt is due.
func (p *ping) slow() {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.s.w
	mayRetry := p.begun == 1 && !p.s.isAgentless(p.i)
	if p.ended == p.begun {
		return // the ping has ended
	}
	if !p.held && !mayRetry {
		return // it can only wait for its answer
	}
	switch {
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
	p.finish()
}

// finish frees what the ping holds; the caller holds mu.
func (p *ping) finish() {
	p.cancel()
	p.timer.Stop()
	if p.held {
		p.release(permitTime)
	}
	p.over()
}

// again reports whether to retry after the first attempt failed. A refused connection, an unknown host and a TLS
// error with an awa.Code are final. A broken connection is retried: it may have been idle or waiting to be accepted
// when the agent restarted.
func (p *ping) again(first attempt) bool {
	if first.err == nil || p.ctx.Err() != nil {
		return false
	}
	_, hasCode := errors.AsType[awa.Code](first.err)
	brokeInHandshake := first.stage == awa.StageTLS && !hasCode
	return first.stage == awa.StageReply || brokeInHandshake
}

// attempt returns the result of an attempt that has just ended.
func (p *ping) attempt(start time.Time, self awa.Self, err error) attempt {
	end := time.Now()
	a := attempt{err: err, end: end, at: p.s.w.cfg.Clock(), rtt: end.Sub(start)}
	if err == nil {
		a.self = &self
		return a
	}
	a.stage = awa.StageOf(err)
	a.late = end.Sub(p.began) >= p.time
	return a
}

// conclude turns an attempt into the node's status.
func (p *ping) conclude(a attempt) {
	node := p.s.nodes[p.i]
	st := awa.NodeStatus{Node: node}
	if a.err != nil {
		st = diagnosis.Failed(node, a.err)
	}
	switch {
	case a.err == nil:
		p.answered(&st, a)
	case errors.Is(a.err, awa.ErrShortage):
		p.s.noteShortage(a.err)
		return // the node was not pinged
	case a.late && p.isTooShort():
		return
	case a.late:
		st = p.timedOut(st, a.err)
	case p.s.cutShort(a.end):
		return // the caller gave up
	}
	st.Since = a.at
	p.s.out[p.i] = st
}

// isTooShort reports whether the ping's time is too short for silence to prove anything.
func (p *ping) isTooShort() bool { return p.time < p.s.w.cfg.PingTimeout/4 }

// timedOut returns the status of a node whose ping ran out of time, whichever error ended it.
func (p *ping) timedOut(st awa.NodeStatus, err error) awa.NodeStatus {
	if _, namesServer := errors.AsType[*awa.NameServerError](err); !namesServer {
		st.Symptom = awa.CauseOf(&awa.PingError{Stage: awa.StageOf(err), Err: context.DeadlineExceeded})
		st.Error = awa.NoAnswerWithin + p.time.Round(time.Millisecond).String()
	}
	p.s.timedOut[p.i] = st.Stage != awa.StageResolve
	st.Verdict = awa.Offline
	return st
}

// answered fills in the status of a node at whose address an agent answered.
func (p *ping) answered(st *awa.NodeStatus, a attempt) {
	st.Error, st.Symptom = stranger(&st.Node, a.self, p.s.ours.Cluster)
	if st.Error != "" {
		st.Verdict = awa.Mismatch
		st.Stage = awa.StageReply
		st.Self = a.self
		return
	}
	st.Verdict = awa.Online
	st.Self = a.self
	st.RTT = a.rtt
	st.Checks = a.self.Checks
	st.Skew, st.SkewError = skewOf(*a.self, a.at, a.rtt)
	p.s.w.cfg.Heard(st.Node, *a.self)
}

// cutShort reports whether the sweep was canceled or its deadline had passed at the given time.
func (s *sweep) cutShort(at time.Time) bool {
	deadline, ok := s.ctx.Deadline()
	isPastDeadline := ok && !at.Before(deadline)
	return s.ctx.Err() != nil || isPastDeadline
}
