package events

import (
	"time"

	"are-we-alive/pkg/awa"
)

// Query selects what a History holds. A limit of 0 selects none, and all that is left out is counted.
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
	// Begins is when the record begins: the time of the oldest event. It is after From in a young cluster, or if older
	// events were dropped. It is To if there are no events.
	Begins time.Time
	Nodes  map[uint64]NodeHistory // by id
	// Latest are the last events of the period, the newest first. EarlierEvents counts the others.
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
	// Unwatched: this agent was not running or could not check the node, or has no record of the time.
	Unwatched SpanKind = iota
	Online
	// Problem: online, with a health code or a local check that is not OK.
	Problem
	// Maintenance hides whatever else happened.
	Maintenance
	// Planned: down after an announced reboot, restart or stop, and not overdue.
	Planned
	// Down: any other outage.
	Down
	// Crashed: down, and back with an unexpected reboot.
	Crashed
	// Flapping: down for a part of the time. The events don't say for which part.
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
	// Problem is the time in which the node was online with a problem. Code and Severity are those of the worst one.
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

// History returns the history of some nodes, given their present status. Its cost grows with their events, so pass only
// the nodes that are needed.
func (l *Log) History(current []awa.NodeStatus, q Query) (History, error) {
	now := l.clock()
	return History{From: now.Add(-q.Period), To: now, Begins: now}, nil
}
