package events

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Query selects the content of a History. A limit of 0 returns no items. History counts the omitted ones.
type Query struct {
	// Period ends now. It is at most MaxAge.
	Period time.Duration
	// Spans and Outages are limits for each node. Events is the limit for History.Latest.
	Spans, Outages, Events int
	// Days selects NodeHistory.Days.
	Days bool
	// OwnEvents restricts History.Latest to the events of the given nodes.
	OwnEvents bool
}

// History is what this agent saw of some nodes in a period. All its times are in the zone of the agent's clock.
type History struct {
	From, To time.Time
	// Begins is when the record begins: after From in a young cluster, or if events were dropped for their number. It is
	// To if there is no record.
	Begins time.Time
	Nodes  map[uint64]NodeHistory // by id
	// Latest are the last events of the period, the newest first. EarlierEvents counts the others, unless
	// Query.Events is 0.
	Latest        []awa.Event
	EarlierEvents int
}

// NodeHistory is what this agent saw of one node.
type NodeHistory struct {
	// Begins is when the record of this node begins, or zero if there is none.
	Begins time.Time
	// Uptime covers the period. Uptimes has one for each of awa.HistorySpans, whatever the period.
	Uptime  awa.Uptime
	Uptimes [len(awa.HistorySpans)]awa.Uptime
	// Spans are sorted, and cover the period without gaps or overlaps. If there are more than Query.Spans, the oldest are
	// left out, and CutSpans counts them.
	Spans    []Span
	CutSpans int
	// Days has each calendar day that the period touches, the oldest first. The first one is whole, though the period
	// may begin within it. They don't depend on any limit.
	Days []Day
	// Outages are the last ones that reach into the period, the newest first. Counts has all of them.
	Outages []awa.Outage
	Counts  OutageCounts
	// Codes has each health code and local check of the node that has an event, however old.
	Codes map[awa.HealthCode]CodeTimes
}

// OutageCounts has the number of outages of each kind.
type OutageCounts struct{ Unplanned, Planned, Maintenance int }

// Total returns the number of all outages.
func (c OutageCounts) Total() int { return c.Unplanned + c.Planned + c.Maintenance }

// SpanKind is the state of a node during a Span.
type SpanKind uint8

// The kinds of spans.
const (
	// Unwatched: this agent was not running, was cut off or could not check the node, or has no record of the time.
	Unwatched SpanKind = iota
	Online
	// Problem: online, with a health code or a local check that is not OK.
	Problem
	// Maintenance hides all but an unplanned outage that began before it.
	Maintenance
	// Planned: down after an announced reboot, restart or stop, and not overdue.
	Planned
	// Down: any other outage.
	Down
	// Crashed: down, and back with an unexpected reboot.
	Crashed
	// Flapping: down for a part of the time. The events don't say for which part. The time since its last event doesn't
	// count in any sum.
	Flapping
)

// Span is a time in which a node had one state.
type Span struct {
	Kind     SpanKind
	From, To time.Time
	// Outage is set unless Kind is Unwatched, Online or Problem. It can begin before the period. Don't modify it.
	Outage *awa.Outage
	// Code, State and Severity describe the worst problem of a Problem span. State is set only for a local check.
	Code     awa.HealthCode
	State    awa.CheckState
	Severity awa.Severity
}

// Day has the sums of one calendar day.
type Day struct {
	Start time.Time
	awa.Uptime
	// Problem is the time in which the node was online with a problem. Code and Severity describe the worst one.
	Problem  time.Duration
	Code     awa.HealthCode
	Severity awa.Severity
}

// CodeTimes has the last changes of a health code or a local check. A time that no event has is zero.
type CodeTimes struct {
	// Raised is when the present problem began, and Changed when it got its present state. Both are zero while there is no
	// problem. First and State are the states of a local check at those times.
	Raised, Changed time.Time
	First, State    awa.CheckState
	// Cleared is when it was last OK again.
	Cleared time.Time
}

// History returns the history of some nodes, given their present status. It reads the events each time and keeps nothing.
// With Query.OwnEvents or without Query.Events, it skips the events of other nodes, which is faster.
func (l *Log) History(current []awa.NodeStatus, q Query) (History, error) {
	l.reading.Lock()
	defer l.reading.Unlock()
	now := l.clock().Round(0) // the events have only wall clock times
	h := History{From: now.Add(-q.Period), To: now, Nodes: make(map[uint64]NodeHistory, len(current))}
	for i := range current {
		h.Nodes[current[i].Node.ID] = NodeHistory{}
	}
	count := 0
	r := newTrackSet(now, current)
	err := l.read(r, q.OwnEvents || q.Events == 0, func(e *awa.Event) {
		r.add(e)
		if q.Events == 0 || e.At.Before(h.From) {
			return
		}
		if _, isOwn := h.Nodes[e.NodeID]; q.OwnEvents && !isOwn {
			return
		}
		if count < q.Events {
			h.Latest = append(h.Latest, *e)
		} else {
			h.Latest[count%q.Events] = *e
		}
		count++
	})
	if err != nil {
		return History{}, err
	}
	h.EarlierEvents = count - len(h.Latest)
	h.sortLatest(count)

	h.Begins = r.time(max(r.oldest, r.floor))
	if r.dropped {
		h.Begins = r.time(r.floor)
	}
	s := newSummary(r, q)
	for i := range current {
		n := s.of(&current[i])
		h.Nodes[current[i].Node.ID] = n
		if !n.Begins.IsZero() && n.Begins.Before(h.Begins) {
			h.Begins = n.Begins
		}
	}
	return h, nil
}

// sortLatest sorts Latest, which is a ring that count events were added to.
func (h *History) sortLatest(count int) {
	if len(h.Latest) == 0 {
		return
	}
	oldest := count % len(h.Latest)
	h.Latest = slices.Concat(h.Latest[oldest:], h.Latest[:oldest])
	slices.Reverse(h.Latest)
	slices.SortStableFunc(h.Latest, func(a, b awa.Event) int { return b.At.Compare(a.At) })
	for i := range h.Latest {
		h.Latest[i].At = h.Latest[i].At.In(h.To.Location())
	}
}

// Uptime returns each node's uptime for each of awa.UptimeSpans.
func (l *Log) Uptime(current []awa.NodeStatus) ([]awa.NodeUptime, error) {
	h, err := l.History(current, Query{})
	if err != nil {
		return nil, err
	}
	all := make([]awa.NodeUptime, len(current))
	for i, n := range current {
		all[i] = awa.NodeUptime{ID: n.Node.ID, Name: n.Node.Name}
		uptimes := h.Nodes[n.Node.ID].Uptimes
		copy(all[i].Shares[:], uptimes[:]) // awa.HistorySpans begins with awa.UptimeSpans
	}
	return all, nil
}

// Outages returns a node's uptimes and up to limit of its last outages. It leaves Agent empty.
func (l *Log) Outages(n awa.NodeStatus, limit int) (awa.NodeHistory, error) {
	all, err := l.History([]awa.NodeStatus{n}, Query{Period: MaxAge, Outages: limit})
	h := all.Nodes[n.Node.ID]
	return awa.NodeHistory{ID: n.Node.ID, Name: n.Node.Name, Begins: h.Begins, Uptimes: h.Uptimes, Outages: h.Outages,
		Earlier: h.Counts.Total() - len(h.Outages)}, err
}
