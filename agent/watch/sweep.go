package watch

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
)

// sweep pings every node once. Each ping needs a permit to start. A slow ping returns its permit and keeps waiting
// without it, so that dead nodes don't delay the others.
type sweep struct {
	w         *Watcher
	ctx       context.Context
	began     time.Time // before the list was read
	lastStart time.Time // if not zero, no ping starts after this
	deadline  time.Time // if not zero, the deadline of every ping
	ours      awa.Self
	scope     scope
	list      []awa.Node // the whole list
	own       awa.Node   // this agent's entry; it has only a name and a uid if there is none
	nodes     []awa.Node // those in the scope
	views     []view     // what this agent knew about each node before; only runShare sets it

	agentless map[int]awa.NodeKind // the kinds of the nodes without an agent, by index
	assigned  map[int]*assignment  // those of them that not every agent may probe
	rosters   map[rosterKey]*roster

	// Only planCheck sets these.
	usesKnown bool          // see useKnown
	hurried   map[int]hurry // by index
	suspects  *suspects     // nil if the order of the pings doesn't matter

	short atomic.Pointer[error] // why some nodes could not be pinged

	// One element for each node, written by its ping.
	statuses []awa.NodeStatus // Verdict stays empty when nothing was learned
	pingedAt []time.Time      // when each ping began; zero without one
	timedOut []bool           // whether it ran out of time while it waited for the node
	excused  []bool           // whether its last answer stands in for a missed ping
	starved  []bool           // whether it ran out of time while this process was still busy
	opinions []opinion        // second opinions; zero if none was requested
}

func newSweep(ctx context.Context, w *Watcher, sc scope) *sweep {
	s := &sweep{
		w:         w,
		ctx:       ctx,
		began:     time.Now(),
		ours:      w.cfg.Self(),
		scope:     sc,
		agentless: map[int]awa.NodeKind{},
		assigned:  map[int]*assignment{},
		rosters:   map[rosterKey]*roster{},
	}
	s.list = w.cfg.Nodes() // after Self, so that no node of that state is missing
	s.own = ownEntry(s.list, s.ours)
	s.nodes = s.list
	if sc.only != nil {
		s.nodes = slices.DeleteFunc(slices.Clone(s.nodes), func(n awa.Node) bool { return !sc.only(n) })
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
	s.statuses = make([]awa.NodeStatus, n)
	s.pingedAt = make([]time.Time, n)
	s.opinions = make([]opinion, n)
	s.timedOut = make([]bool, n)
	s.excused = make([]bool, n)
	s.starved = make([]bool, n)
	if !sc.due.IsZero() {
		timeout := w.cfg.PingTimeout
		within := sc.due.Sub(s.began)
		forPings := within - min(timeout/2, within/4) // the rest is for second opinions
		s.deadline = s.began.Add(forPings)
		s.lastStart = s.began.Add(max(forPings/4, forPings-timeout))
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
	s.ping(s.indices(func(i int) bool { return s.statuses[i].Verdict == "" }))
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
		if st := &s.statuses[i]; st.Verdict == "" {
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
	if !s.lastStart.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, s.lastStart)
		defer cancel()
	}
	var pings sync.WaitGroup
	defer pings.Wait()
	release := func(next time.Duration) {
		<-s.w.permits
		returned <- next
	}
	done := func() {
		<-s.w.open
		pings.Done()
	}
	for i := range s.inOrder(nodes) {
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
		s.begin(i, permit, release, done)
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

// shorterHold returns how long a ping may hold a permit after a slow ping. Each consecutive dead node holds the permit
// for less time, so a thousand dead nodes cost little more than one.
func shorterHold(permit time.Duration) time.Duration {
	return max(permit/2, permitTime/64)
}

// cutShort reports whether the sweep was canceled or its deadline had passed at the given time.
func (s *sweep) cutShort(at time.Time) bool {
	deadline, ok := s.ctx.Deadline()
	isPastDeadline := ok && !at.Before(deadline)
	return s.ctx.Err() != nil || isPastDeadline
}
