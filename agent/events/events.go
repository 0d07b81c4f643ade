package events

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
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
	// Events returns one page of the events that match a query; see awa.EventSet.Through.
	Events(awa.EventQuery) (awa.EventSet, error)
	// SaveWatched stores the time until which this agent has watched. Watched returns it.
	SaveWatched(until time.Time) error
	Watched() (time.Time, error)
}

// Log records one agent's events. It is safe for concurrent use.
type Log struct {
	store Store
	clock func() time.Time
	log   *slog.Logger

	mu      sync.Mutex
	pending []awa.Event
	lost    int // events dropped since this was last logged
}

// New returns a Log. It writes nothing until Run is called.
func New(store Store, clock func() time.Time, log *slog.Logger) *Log {
	return &Log{store: store, clock: clock, log: log}
}

// Add queues events for writing. It does not block.
func (l *Log) Add(all ...awa.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	room := min(len(all), MaxPending-len(l.pending))
	l.pending = append(l.pending, all[:room]...)
	l.lost += len(all) - room
}

// Begin adds an awa.EventWatching for this agent's node, with the time for which it was not watching.
func (l *Log) Begin(node awa.Node) {
	now := l.clock()
	e := awa.Event{At: now, Kind: awa.EventWatching, NodeID: node.ID, Node: node.Name}
	until, err := l.store.Watched()
	switch {
	case err != nil:
		l.log.Warn("can't read when the agent was last running", "error", err)
	case until.IsZero():
		e.Why = "for the first time"
	default:
		e.Lasted = awa.Seconds(max(0, now.Sub(until)))
		e.Why = "again: what happened meanwhile was not seen"
	}
	l.Add(e)
}

// Run writes queued events until ctx ends, then writes the rest. It returns nil.
func (l *Log) Run(ctx context.Context) error {
	marked := time.Now()
	pause := flushEvery
	stopping := false
	for !stopping {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			stopping = true
		}
		err := l.flush()
		mustMark := stopping || time.Since(marked) >= markEvery
		if err == nil && mustMark {
			err = l.store.SaveWatched(l.clock())
			if err == nil {
				marked = time.Now()
			}
		}
		switch {
		case err != nil && pause == flushEvery:
			pause = retryAfter
			l.log.Warn("events can't be stored, and wait in memory", "error", err)
		case err == nil && pause == retryAfter:
			pause = flushEvery
			l.log.Info("events can be stored again")
		}
	}
	return nil
}

// flush writes the pending events, which stay pending if that fails.
func (l *Log) flush() error {
	l.mu.Lock()
	all := l.pending
	l.mu.Unlock()
	if len(all) == 0 {
		return nil
	}
	if err := l.store.AppendEvents(all, MaxEvents, l.clock().Add(-MaxAge)); err != nil {
		return err
	}
	l.mu.Lock()
	lost := l.lost
	l.lost = 0
	l.pending = slices.Clone(l.pending[len(all):])
	l.mu.Unlock()
	if lost > 0 {
		l.log.Warn("too many events waited for the disk: some were dropped", "lost", lost)
	}
	return nil
}

// Each calls f with all events since a time, in their order.
func (l *Log) Each(since time.Time, f func(awa.Event)) error {
	q := awa.EventQuery{Since: since}
	for {
		set, err := l.store.Events(q)
		if err != nil {
			return fmt.Errorf("read the events: %w", err)
		}
		for _, e := range set.Events {
			f(e)
		}
		if set.Through == q.After {
			return nil
		}
		q.After = set.Through
	}
}

// Recent summarizes the events since some time.
type Recent struct {
	Spans  map[uint64][]awa.Span // verdicts over time, by node id; gaps are unknown
	Latest []awa.Event           // the newest first
	// Maintenance has the spans in which each node was under maintenance. They have no verdict.
	Maintenance map[uint64][]awa.Span
}

// Recent returns each node's spans since a time, and up to limit of the latest events. current has the nodes'
// present status.
func (l *Log) Recent(current []awa.NodeStatus, since time.Time, limit int) (Recent, error) {
	t := tally{now: l.clock(), spansFrom: since, nodes: map[uint64]*timeline{}}
	r := Recent{Spans: make(map[uint64][]awa.Span, len(current)), Maintenance: map[uint64][]awa.Span{}}
	began := map[uint64]time.Time{} // start of each node's maintenance
	err := l.Each(since, func(e awa.Event) {
		t.add(e)
		switch e.Kind {
		case awa.EventMaintenance:
			began[e.NodeID] = e.At
		case awa.EventMaintenanceEnded:
			from := later(e.At.Add(-time.Duration(e.Lasted)), since)
			r.Maintenance[e.NodeID] = append(r.Maintenance[e.NodeID], awa.Span{From: from, To: e.At})
			delete(began, e.NodeID)
		}
		r.Latest = append(r.Latest, e)
		r.Latest = r.Latest[max(0, len(r.Latest)-limit):]
	})
	if err != nil {
		return Recent{}, err
	}
	slices.Reverse(r.Latest)
	slices.SortStableFunc(r.Latest, func(a, b awa.Event) int { return b.At.Compare(a.At) })
	for _, n := range current {
		r.Spans[n.Node.ID] = t.finish(n).spans
		if n.Node.InMaintenance(t.now) {
			r.Maintenance[n.Node.ID] = append(r.Maintenance[n.Node.ID], awa.Span{From: later(began[n.Node.ID], since), To: t.now})
		}
	}
	return r, nil
}

// Uptime returns each node's uptime for each of awa.UptimeSpans.
func (l *Log) Uptime(current []awa.NodeStatus) ([]awa.NodeUptime, error) {
	now := l.clock()
	t := tally{now: now, spansFrom: now, nodes: map[uint64]*timeline{}}
	longest := awa.UptimeSpans[len(awa.UptimeSpans)-1]
	if err := l.Each(now.Add(-longest), t.add); err != nil {
		return nil, err
	}
	all := make([]awa.NodeUptime, len(current))
	for i, n := range current {
		all[i] = awa.NodeUptime{ID: n.Node.ID, Name: n.Node.Name, Shares: t.finish(n).uptime}
	}
	return all, nil
}
