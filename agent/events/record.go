package events

import (
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// record is what the events say about some nodes. It uses the events' wall clock times, so setting the clock distorts it
// by the same amount.
type record struct {
	now time.Time
	// oldest is the time of the oldest event, or 0 if there is none. Nothing is known of the time before floor.
	oldest, floor moment
	dropped       bool // older events were dropped
	gaps          []gap
	splits        steps[*gap]       // the gaps with causeSplit
	tracks        map[uint64]*track // by node id
	causes        map[cause]*cause  // by the event's fields; outages share them
}

// gap is a time in which this agent was not running, was paused, or was cut off.
type gap struct {
	from, to      moment
	isSameProcess bool
	nodeID        uint64 // of this agent
}

// newRecord returns an empty record with a track for each node.
func newRecord(now time.Time, nodes []awa.NodeStatus) *record {
	r := &record{now: now, floor: -MaxAge, tracks: make(map[uint64]*track, len(nodes)), causes: map[cause]*cause{}}
	for i := range nodes {
		r.tracks[nodes[i].Node.ID] = &track{record: r}
	}
	return r
}

// read returns the record of some nodes, and passes each event that it reads to f. If onlyTheirs is set, it may skip the
// events of other nodes.
func (l *Log) read(now time.Time, nodes []awa.NodeStatus, onlyTheirs bool, f func(*awa.Event)) (*record, error) {
	r := newRecord(now, nodes)
	var wants func(nodeID uint64) bool
	if onlyTheirs {
		wants = func(nodeID uint64) bool { return r.tracks[nodeID] != nil }
	}
	l.mu.Lock()
	pending := slices.Clone(l.pending)
	l.mu.Unlock()
	first, err := l.store.Events(awa.EventQuery{Limit: 1})
	if err != nil {
		return nil, fmt.Errorf("read the events: %w", err)
	}
	switch {
	case len(first.Events) > 0:
		r.begin(first.Events[0], first.Newest)
	case len(pending) > 0:
		r.begin(pending[0], 0)
	}
	err = l.scan(wants, pending, func(e *awa.Event) {
		r.add(e)
		f(e)
	})
	return r, err
}

// scan is like Store.ScanEvents, but ends with the pending events. It skips those that have been stored in the meantime.
func (l *Log) scan(wants func(nodeID uint64) bool, pending []awa.Event, f func(*awa.Event)) error {
	type identity struct {
		milli  int64
		kind   awa.EventKind
		nodeID uint64
		code   awa.HealthCode
	}
	identify := func(e *awa.Event) identity { return identity{e.At.UnixMilli(), e.Kind, e.NodeID, e.Code} }
	unstored := map[identity]bool{}
	for i := range pending {
		unstored[identify(&pending[i])] = true
	}
	err := l.store.ScanEvents(wants, func(e *awa.Event) {
		delete(unstored, identify(e))
		f(e)
	})
	if err != nil {
		return fmt.Errorf("read the events: %w", err)
	}
	for i := range pending {
		if unstored[identify(&pending[i])] {
			f(&pending[i])
		}
	}
	return nil
}

// begin finds out from the oldest event and the newest id how far back the record is complete.
func (r *record) begin(oldest awa.Event, newest uint64) {
	r.oldest = r.moment(oldest.At)
	r.dropped = oldest.ID > 1
	isFull := newest >= oldest.ID+MaxEvents-1
	isFirstStart := oldest.Kind == awa.EventWatching && !r.dropped
	if isFull || isFirstStart {
		r.floor = max(r.floor, r.oldest)
	}
}

// add adds the next event.
func (r *record) add(e *awa.Event) {
	at := r.moment(e.At)
	t := r.tracks[e.NodeID]
	switch {
	case e.Kind == awa.EventWatching:
		r.addGap(e, at)
	case t == nil:
	case e.Kind == awa.EventRemoved: // if the list was replaced, another node can get its id
		*t = track{record: r}
	default:
		t.add(e, at)
	}
}

func (r *record) addGap(e *awa.Event, at moment) {
	g := gap{from: at - time.Duration(e.Lasted), to: at, nodeID: e.NodeID}
	if e.Cause == causeSplit {
		r.splits.set(g.from, &g)
		r.splits.set(g.to, nil)
		return
	}
	g.isSameProcess = e.Cause == causeCutOff || e.Cause == causePaused
	r.gaps = append(r.gaps, g)
}

// explains reports whether a split, which may be nil, can be the reason for a node's state.
func (g *gap) explains(s state) bool {
	if g == nil {
		return false
	}
	return s.kind == Flapping || (s.kind == Down && (s.episode.began-g.from).Abs() <= diagnosis.SameCut)
}

// lastGap returns the latest gap. If there is none, it returns one from before all time.
func (r *record) lastGap() gap {
	if len(r.gaps) == 0 {
		return gap{from: -never, to: -never}
	}
	return r.gaps[len(r.gaps)-1]
}

// unwatched returns when this agent was not running, or was cut off.
func (r *record) unwatched() (all steps[bool]) {
	for _, g := range r.gaps {
		if g.from < g.to {
			all.set(g.from, true)
			all.set(g.to, false)
		}
	}
	return all
}

// moment converts a time. The future counts as now.
func (r *record) moment(t time.Time) moment {
	const longAgo = -100 * 365 * 24 * time.Hour // leaves room to subtract any awa.Seconds
	return min(max(t.Sub(r.now), longAgo), 0)
}

// time reverses moment.
func (r *record) time(at moment) time.Time { return r.now.Add(at) }
