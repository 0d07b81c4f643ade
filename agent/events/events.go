package events

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
)

// Limits on stored events: their number and age.
const (
	MaxEvents = 100_000
	MaxAge    = 90 * 24 * time.Hour
	// MaxPending is how many events may wait to be written.
	MaxPending = 10_000
)

const (
	// markEvery is how often the Log records that this agent is still watching.
	markEvery = time.Minute
	// flushEvery is the time between writes. Adding a thousand nodes must not cause a thousand writes.
	flushEvery = time.Second
	// retryAfter replaces flushEvery after a failed write.
	retryAfter = 5 * time.Second
)

// Store stores events.
type Store interface {
	// AppendEvents stores events with the next ids. It keeps no more than most events, and none before oldest.
	AppendEvents(all []awa.Event, most int, oldest time.Time) error
	// EditLastEvents lets edit change each of the last n events that it still has. i is 0 for the first of the n.
	EditLastEvents(n uint64, edit func(i uint64, e *awa.Event)) error
	// Events returns one page of the events that match a query; see awa.EventSet.Through.
	Events(awa.EventQuery) (awa.EventSet, error)
	// ScanEvents calls f with the events in their order. f must not keep the pointer. Unless wants is nil, it may skip the
	// events of the nodes that wants refuses, except for awa.EventWatching.
	ScanEvents(wants func(nodeID uint64) bool, f func(*awa.Event)) error
	// SaveWatched stores the time until which this agent has watched. Watched returns it.
	SaveWatched(until time.Time) error
	Watched() (time.Time, error)
}

// Log records one agent's events. It is safe for concurrent use.
type Log struct {
	// Elapsed returns the time since New by a clock that is never set. Replace it before Begin to include the computer's sleep.
	Elapsed func() time.Duration

	store Store
	clock func() time.Time
	log   *slog.Logger

	added chan struct{} // wakes Run

	watching atomic.Bool // Begin was called
	reading  sync.Mutex  // held by History, so that its memory doesn't grow with the number of callers

	mu      sync.Mutex
	pending []awa.Event
	stored  uint64 // how many events this process has stored
	lost    int    // events dropped since this was last logged

	own          awa.Node
	hasSwept     bool
	origin       time.Time // the clock at which Elapsed was 0, as last computed
	trustedStart time.Time // the latest time that is known not to be after this agent's start
	absences     []absence // before trustedStart
	mayExpire    bool      // absences is complete
	era          era
	corrections  []correction // that are not stored yet
}

// New returns a Log. It writes nothing until Run is called.
func New(store Store, clock func() time.Time, log *slog.Logger) *Log {
	created := clock()
	elapsed := func() time.Duration { return clock().Sub(created) }
	return &Log{Elapsed: elapsed, store: store, clock: clock, log: log, added: make(chan struct{}, 1)}
}

// Add queues events for writing. It does not block.
func (l *Log) Add(all ...awa.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.noteStep()
	now := l.clock()
	for _, e := range all {
		if isMonotonic := e.At != e.At.Round(0); isMonotonic { // the clock may have been set since it was read
			e.At = now.Add(e.At.Sub(now))
		}
		if e.Kind == awa.EventRebooted && e.NodeID == l.own.ID {
			l.era.followsBoot = true
		}
		l.queue(e)
	}
}

// queue adds an event to those that wait. The caller holds l.mu.
func (l *Log) queue(e awa.Event) {
	if len(l.pending) == MaxPending {
		l.lost++
		return
	}
	l.pending = append(l.pending, e)
	l.wake()
}

func (l *Log) wake() {
	select {
	case l.added <- struct{}{}:
	default:
	}
}

// Begin adds an awa.EventWatching for this agent's node, with the time for which it was not watching.
func (l *Log) Begin(node awa.Node) {
	now := l.clock().Round(0)
	e := awa.Event{At: now, Kind: awa.EventWatching, NodeID: node.ID, Node: node.Name}
	until, err := l.watchedUntil()
	switch {
	case err != nil:
		l.log.Warn("can't read when the agent was last running", "error", err)
	case until.IsZero():
		e.Why = "first start"
	default:
		e.Lasted = awa.Seconds(max(0, now.Sub(until)))
		e.Why = "no events were recorded in the gap"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.own = node
	l.trustedStart = cmp.Or(until, now)
	l.beginEra(now, until, true)
	l.era.isFirst = true
	l.queue(e)
	l.watching.Store(true)
}

// watchedUntil returns when this agent was last known to run, or zero. After a crash, its last event can be later than its
// last mark.
func (l *Log) watchedUntil() (time.Time, error) {
	until, err := l.store.Watched()
	if err != nil || until.IsZero() {
		return until, err
	}
	first, err := l.store.Events(awa.EventQuery{Limit: 1})
	if err != nil || first.Newest == 0 {
		return until, err
	}
	last, err := l.store.Events(awa.EventQuery{After: first.Newest - 1})
	for _, e := range last.Events {
		if e.At.After(until) && e.At.Sub(until) < 2*markEvery {
			until = e.At
		}
	}
	return until, err
}

// Run writes queued events until ctx ends, then writes the rest. It returns nil. It records that this agent is watching
// only after Begin, because an agent that waits for its list sees nothing.
func (l *Log) Run(ctx context.Context) error {
	var marked time.Time // zero at first, so that the next start knows of this one even after a crash
	pause := flushEvery
	stopping := false
	for !stopping {
		if pause == flushEvery {
			l.awaitEvent(ctx, marked.Add(markEvery-pause))
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			stopping = true
		}
		watching := l.watching.Load() // before the flush, which then has the event of Begin
		err := l.flush()
		hasCorrected := false
		if err == nil {
			hasCorrected, err = l.correct()
		}
		mustMark := stopping || hasCorrected || time.Since(marked) >= markEvery
		if err == nil && watching && mustMark {
			err = l.store.SaveWatched(l.clock())
			if err == nil {
				marked = time.Now()
			}
		}
		switch {
		case err != nil && pause == flushEvery:
			pause = retryAfter
			l.log.Warn("can't store events: keeping them in memory", "error", err)
		case err == nil && pause == retryAfter:
			pause = flushEvery
			l.log.Info("events can be stored again")
		}
	}
	return nil
}

// awaitEvent waits until an event is added, but not beyond a deadline.
func (l *Log) awaitEvent(ctx context.Context, deadline time.Time) {
	select {
	case <-l.added:
	case <-time.After(time.Until(deadline)):
	case <-ctx.Done():
	}
}

// flush writes the pending events, which stay pending if that fails.
func (l *Log) flush() error {
	l.mu.Lock()
	all := l.pending
	l.mu.Unlock()
	if len(all) == 0 {
		return nil
	}
	if err := l.store.AppendEvents(all, MaxEvents, l.oldestKept()); err != nil {
		return err
	}
	l.mu.Lock()
	lost := l.lost
	l.lost = 0
	l.pending = slices.Clone(l.pending[len(all):])
	l.stored += uint64(len(all))
	l.mu.Unlock()
	if lost > 0 {
		l.log.Warn("too many events waited for the disk: some were dropped", "lost", lost)
	}
	return nil
}

// Each calls f with all stored events since a time, in their order.
func (l *Log) Each(since time.Time, f func(awa.Event)) error {
	return l.scan(nil, nil, func(e *awa.Event) {
		if !e.At.Before(since) {
			f(*e)
		}
	})
}
