package watch

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/health"
)

// What stands in for the zero values of a Config.
const (
	DefaultInFlight = 128
	// DefaultMaxOpen is enough to ping ten thousand silent nodes in the time of one ping.
	DefaultMaxOpen = 10_240
)

// Limits that nobody needs to set.
const (
	// pingsPerSecond is the most that background sweeps make, averaged over
	// a sweep and the pause after it. A sweep itself pings all nodes at once: a
	// thousand warm pings are 25 ms of work, and were they spread over the whole
	// interval, a dead node would be found one interval later.
	pingsPerSecond = 50
	// coldPing is how many warm pings one costs that opens a connection: a TLS
	// handshake is about 0.9 ms of processor time for both sides together.
	coldPing = 10
	// permitTime is how long a ping may hold a permit without an answer.
	permitTime = 50 * time.Millisecond
	// retryAfter is the time without an answer after which a second attempt starts beside the first. Lower finds lost
	// packets sooner and costs a second connection to every node that is slower than this.
	retryAfter = 300 * time.Millisecond
	// firstPermits is how many pings a sweep begins with; see pingAll.
	firstPermits = 32
	// longSweep is how many ping timeouts a sweep of the longest list takes at most.
	longSweep = 10
	// maxProbes is how many requests for a second opinion, or for some nodes alone,
	// are served at once; each is a sweep with its own goroutines.
	maxProbes = 32
	// maxTimed is how many sweeps for callers with different times to wait run at once.
	maxTimed = 8
)

// Pinger makes one attempt at a ping. It is called from many goroutines at
// once.
type Pinger interface {
	// Ping asks the agent at addr, a host:port, who it is. With fresh it must
	// not reuse a connection that was kept open, because that may be a dead
	// one. It returns soon after ctx ends; ctx always has a deadline. The
	// error is an *awa.PingError: the stage that was reached, and the
	// system's own words without the address. Any other error counts as one
	// of awa.StageReply.
	Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error)
}

// Starter is a Pinger that needs no goroutine for each attempt that waits, so that thousands of
// silent nodes take little memory.
type Starter interface {
	Pinger
	// StartPing makes the attempt that Ping makes, and returns at once. done is called with what
	// Ping returns, once, from another goroutine.
	StartPing(ctx context.Context, addr string, fresh bool, done func(awa.Self, error))
}

// waiting makes any Pinger a Starter.
type waiting struct{ Pinger }

// StartPing implements Starter.
func (p waiting) StartPing(ctx context.Context, addr string, fresh bool, done func(awa.Self, error)) {
	go func() { done(p.Ping(ctx, addr, fresh)) }()
}

// Config is what a Watcher needs. Pinger, Nodes and Self must be set.
type Config struct {
	Pinger Pinger
	// Connect must be set if the list can have nodes without an agent.
	Connect Connector
	// Nodes returns the node list by id. It is not modified.
	Nodes func() []awa.Node
	// Self returns who this agent is: its cluster is the one that others must
	// be of.
	Self func() awa.Self
	// Await returns nil once the node list has that state, and an error when ctx ends before. A sweep
	// calls it when another agent has a newer list. nil means that the list never gets there.
	Await func(ctx context.Context, state uint64) error
	// Heard, when set, is called for each answer that a node gave as itself, this
	// agent's own entry included. It is called from many goroutines at once,
	// and must be quick: the sweep waits for it.
	Heard func(awa.Node, awa.Self)
	// Prober asks other agents for second opinions. nil means that nobody is
	// asked.
	Prober Prober
	// Calls reports whether the agent with a uid has called this one since a time, and still does. It is asked about
	// nodes that don't answer this agent while no other one can be asked. nil means that none does.
	Calls func(uid string, since time.Time) bool
	// Always returns the uids of agents that a background sweep of a long list pings
	// besides its share: those on which edits depend. nil means none.
	Always func() []string
	// Memory keeps over restarts since when each node is as it is. nil means
	// that it counts from the start. Only Run writes to it.
	Memory Memory
	// Clock is this agent's clock, which skews are measured against and since
	// when is taken from. nil means time.Now. Only the pulse of a sweep compares
	// two of its times; nothing is ordered by it.
	Clock func() time.Time

	// PingTimeout is the time of one ping with both its attempts. 0 means 1 s.
	// Longer forgives slower networks; a sweep with a dead node in it takes
	// as long.
	PingTimeout time.Duration
	// Watch is the time from the start of one background sweep to the next,
	// ±10 %. 0 means 5 s. A sweep of n nodes is made every n/50 s at most, and more
	// seldom when connections have to be opened again (Kept).
	Watch time.Duration
	// Kept is how many connections the Pinger keeps open from one sweep to the
	// next. 0 means all. A ping beyond that opens one, with its handshake, and
	// counts as ten in the rate of background sweeps.
	Kept int
	// InFlight is how many pings run at once, over all sweeps. 0 means 128.
	// Higher is faster where answers take long; it costs connections and
	// bursts of work. Pings that wait for an answer for more than 50 ms are
	// not counted, but those are at most 10240.
	InFlight int
	// MaxOpen is how many pings are under way at once, including those that have waited
	// long for an answer. 0 means 10240, and so does more. Lower makes sweeps slower, by up to the
	// time of a ping for each dead node. A sweep that takes too long is given up, see Result.Short.
	MaxOpen int
	// MaxSecond is how many of them have a second connection beside the first. 0 means all.
	MaxSecond int
	// Busy reports whether this process has more to do than its processors can:
	// then a sweep runs no more pings at once than it does already. nil means
	// what the Go scheduler says.
	Busy func() bool
	// Events, when set, is called with what a sweep found to have changed, and with each
	// goodbye. It is called from many goroutines at once, and must not wait.
	Events func([]awa.Event)
	// Swept, when set, is called after each background sweep that could look at every
	// node, in their order. The next one waits for it.
	Swept func(Result)
	// Log gets each change of a verdict. nil means none.
	Log *slog.Logger
}

// Watcher pings nodes. It is safe for concurrent use.
type Watcher struct {
	cfg     Config
	pinger  Starter
	permits chan struct{} // filled by pings that hold a permit
	open    chan struct{} // filled by all pings under way
	second  chan struct{} // filled by second attempts beside the first
	probes  chan struct{} // filled by probes under way
	timed   chan struct{} // filled by sweeps of Shared that must be over in time
	news    chan struct{} // holds a token when there are unsaved sightings

	shared singleflight.Group // sweeps under way, by state

	mu        sync.Mutex
	sightings map[uint64]*sighting // by node id
	unsaved   map[uint64]bool      // ids of the nodes whose sightings Memory does not have yet
	last      Result
	rumors    Rumors
	unreached health.NotReached
	short     error // of the last background sweep, see Result.Short
	// sharedFrom is the state of the list when Run last pinged every node of it; without such a sweep,
	// when it first left nodes to other agents. Those may not have pinged yet what was added later.
	sharedFrom uint64
	due        time.Time // when a background sweep will be over; zero while none is meant to run
}

// New makes a Watcher and starts nothing.
func New(cfg Config) *Watcher {
	cfg.PingTimeout = cmp.Or(cfg.PingTimeout, awa.DefaultPingTimeout)
	cfg.Watch = cmp.Or(cfg.Watch, awa.DefaultWatch)
	cfg.MaxOpen = min(cmp.Or(cfg.MaxOpen, DefaultMaxOpen), DefaultMaxOpen)
	cfg.MaxSecond = min(cmp.Or(cfg.MaxSecond, cfg.MaxOpen), cfg.MaxOpen)
	cfg.InFlight = min(cmp.Or(cfg.InFlight, DefaultInFlight), cfg.MaxOpen)
	if cfg.Clock == nil {
		cfg.Clock = time.Now
	}
	if cfg.Busy == nil {
		cfg.Busy = processors.busy
	}
	if cfg.Await == nil {
		cfg.Await = func(context.Context, uint64) error { return context.DeadlineExceeded }
	}
	if cfg.Calls == nil {
		cfg.Calls = func(string, time.Time) bool { return false }
	}
	if cfg.Memory == nil {
		cfg.Memory = noMemory{}
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	pinger, ok := cfg.Pinger.(Starter)
	if !ok {
		pinger = waiting{cfg.Pinger}
	}
	w := &Watcher{
		cfg:       cfg,
		pinger:    pinger,
		permits:   make(chan struct{}, cfg.InFlight),
		open:      make(chan struct{}, cfg.MaxOpen),
		second:    make(chan struct{}, cfg.MaxSecond),
		probes:    make(chan struct{}, maxProbes),
		timed:     make(chan struct{}, maxTimed),
		sightings: map[uint64]*sighting{},
		unsaved:   map[uint64]bool{},
		news:      make(chan struct{}, 1),
	}
	w.recall()
	return w
}

// Result is what one sweep saw.
type Result struct {
	At    time.Time // when it began
	Took  time.Duration
	Nodes []awa.NodeStatus // by node id; must not be modified
	// Pinged is how many agents this one has pinged itself.
	Pinged int
	// Isolated reports whether this agent reached no other one, though there are some.
	Isolated bool
	// Interim reports whether Run looks again before Config.Watch is over, as it does at a long
	// list: half of its sweeps are.
	Interim bool
	// Short, when not nil, says that nodes could not be looked at since this
	// agent lacks something (awa.ErrShortage). Of those nothing is known, and
	// Nodes must not be shown to anybody.
	Short error
	// Lag is not zero when another agent had a newer list, which this agent did not get in time. Then nodes
	// may be missing from Nodes, or have had another address.
	Lag health.Lag

	missing []uint64 // see sweep.missing
	share   bool     // see sweep.isShare
	state   uint64   // of the list
}

// Sweep pings every node of the list at once, asks other agents about those
// that failed, and returns one status for each, by id. It takes at most 2.2 times
// the time of one ping, however many nodes are dead (3.5 times if they have no agent); twice that when the
// process came to a standstill meanwhile and had to begin again. When ctx ends
// early, so does the sweep: the nodes that it has learned nothing of are then
// awa.Unjudged, and nothing of what it saw is remembered or reported.
func (w *Watcher) Sweep(ctx context.Context) []awa.NodeStatus {
	return w.sweepAndNote(ctx, scope{}).Nodes
}

// sweepAndNote is one sweep with all that belongs to it.
func (w *Watcher) sweepAndNote(ctx context.Context, of scope) Result {
	at := w.cfg.Clock()
	began := time.Now()
	s := w.look(ctx, of)
	again, lag := w.catchUp(s)
	all := s.everyone()
	setBehind(s.out, all, s.ours)
	if ctx.Err() == nil { // otherwise there was no time for second opinions
		w.note(s)
	}
	l := Result{At: at, Nodes: s.known(), Pinged: s.pinged(), Isolated: isolated(all, s.ours),
		Short: s.shortage(), missing: s.missing(), share: s.isShare(), state: s.ours.State, Lag: lag}
	if len(again) > 0 {
		l = w.lookAgain(s, again, l)
	}
	l.Took = time.Since(began)
	return l
}

// look makes a sweep, and another one when the process itself may be to blame for what failed.
func (w *Watcher) look(ctx context.Context, of scope) *sweep {
	s, late := w.round(ctx, of, false)
	if late > 0 {
		w.cfg.Log.Info("the agent was paused during a check, repeating it", "late",
			late.Round(time.Millisecond))
		s, _ = w.round(ctx, of, true)
	}
	return s
}

// round makes a sweep. late is not 0 when nodes failed and the process itself
// may be to blame. Others are not asked about those nodes then, except in the last round.
func (w *Watcher) round(ctx context.Context, of scope, last bool) (s *sweep, late time.Duration) {
	s = newSweep(ctx, w)
	s.limit(of)
	s.letRest()
	p := w.startPulse()
	defer p.stop()
	if s.isShare() {
		s.runShare(p)
		defer s.tell()
	} else {
		s.run()
	}
	s.excuseSelf()
	if s.wellAnswered() {
		return s, 0
	}
	if late = p.lateness(); late < w.tooLate() || last {
		s.askOthers()
		late = p.lateness()
	}
	if late < w.tooLate() || ctx.Err() != nil {
		return s, 0
	}
	return s, late
}

// wellAnswered reports whether no node failed.
func (s *sweep) wellAnswered() bool {
	return !slices.ContainsFunc(s.out, func(st awa.NodeStatus) bool { return st.Verdict != awa.Online && st.Verdict != "" })
}

// Shared is Sweep for callers that may come by the thousand: those that ask while such
// a sweep is under way share its result. state is that of the node list, so that a caller
// who has just changed the list does not get a sweep of the old one. within is how long
// the caller waits, 0 for as long as a sweep takes. Nodes that can't be pinged in that time
// are awa.Unjudged. While maxTimed such sweeps are under way, further callers get one that takes as
// long as it takes.
func (w *Watcher) Shared(state uint64, within time.Duration) Result {
	within = w.alike(within)
	key := fmt.Sprint(state, " within ", within)
	v, _, _ := w.shared.Do(key, func() (any, error) {
		if within > 0 {
			select {
			case w.timed <- struct{}{}:
				defer func() { <-w.timed }()
			default:
				return Result{}, nil
			}
		}
		// Not one caller's context, whose end would cut short the others'. A
		// sweep ends soon by itself.
		return w.sweepAndNote(context.Background(), scope{due: dueIn(within)}), nil
	})
	if r := v.(Result); within == 0 || !r.At.IsZero() {
		return r
	}
	return w.Shared(state, 0)
}

// Run sweeps in the background until ctx ends, at once and then every
// Config.Watch, see interval. It returns nil, once everything that it started has
// ended.
func (w *Watcher) Run(ctx context.Context) error {
	var keeper sync.WaitGroup
	keeper.Go(func() { w.writePending(ctx) })
	w.sweepUntil(ctx)
	// None of this is deferred: a panic would wait for ctx, or for w.mu, instead of ending the process.
	w.expect(time.Time{})
	keeper.Wait()
	w.flush() // what has changed since its last write
	return nil
}

// sweepUntil makes the background sweeps until ctx ends.
func (w *Watcher) sweepUntil(ctx context.Context) {
	for n := 1; ; n++ {
		began := time.Now()
		w.expect(began)
		l := w.sweepAndNote(ctx, scope{knownOpinion: w.knownOpinion, share: true})
		if ctx.Err() != nil {
			return
		}
		every := w.cfg.Watch
		if l.share {
			every /= shareSweeps
			l.Interim = n%shareSweeps != 0
		}
		w.keepResult(l)
		w.checkReached(ctx, l)
		if w.cfg.Swept != nil && l.Short == nil {
			w.cfg.Swept(l)
		}

		next := began.Add(interval(every, max(l.Pinged, min(len(l.Nodes), 1)), w.cfg.Kept, rand.Float64()))
		w.expect(next)
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(next)):
		}
	}
}

// keepResult keeps what a background sweep saw, unless it could not look at every node. Then
// the result of the sweep before it stays.
func (w *Watcher) keepResult(l Result) {
	w.mu.Lock()
	before := w.short
	if w.short = l.Short; l.Short == nil {
		w.last, w.rumors.Sees, w.rumors.Ailing = l, l.missing, ailing(l.Nodes)
		if !l.share {
			w.rumors.Hears, w.sharedFrom = nil, l.state
		}
	}
	w.mu.Unlock()
	switch {
	case l.Short != nil && before == nil:
		w.cfg.Log.Warn("some nodes not checked, keeping their last status", "error", l.Short)
	case l.Short == nil && before != nil:
		w.cfg.Log.Info("all nodes are checked again")
	}
}

// Shortage says that the last background sweep could not look at every node,
// with awa.ErrShortage; nil when it could, and before the end of the first.
func (w *Watcher) Shortage() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.short
}

// expect notes when a background sweep begins; the zero time is never.
func (w *Watcher) expect(began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.due = began
	if !began.IsZero() {
		w.due = began.Add(5 * w.cfg.PingTimeout) // see Sweep
		if w.cfg.MaxOpen < awa.WatchShareSize+extraPings {
			w.due = w.due.Add(slowSweep * w.cfg.PingTimeout)
		}
	}
}

// Overdue returns for how long a background sweep should have been over, 0 when
// none is late. A machine that was paused, or is too busy, makes them late;
// one that stays so has come to a standstill itself.
func (w *Watcher) Overdue() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.due.IsZero() {
		return 0
	}
	return max(0, time.Since(w.due))
}

// Last returns what the last background sweep saw that could look at every node,
// the zero Result before the end of the first.
func (w *Watcher) Last() Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// interval is the time from the start of a background sweep of n nodes, to kept
// of which a connection is open, to the start of the next. random, in [0,1),
// keeps agents that were started together from sweeping together. An empty list
// is that of a new cluster, whose first agent is about to be added to it.
func interval(every time.Duration, n, kept int, random float64) time.Duration {
	if n == 0 {
		return min(every, time.Second)
	}
	cost := n
	if kept > 0 {
		cost += max(0, n-kept) * (coldPing - 1)
	}
	usual := float64(every) * (0.9 + 0.2*random)
	shortest := float64(time.Second) * float64(cost) / pingsPerSecond * (1 + 0.1*random) // which keeps the rate
	return time.Duration(max(usual, shortest))
}
