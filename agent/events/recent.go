package events

import (
	"time"

	"are-we-alive/pkg/awa"
)

// Recent summarizes the events since some time.
type Recent struct {
	Spans  map[uint64][]awa.Span // verdicts over time, by node id; gaps are unknown
	Latest []awa.Event           // the newest first
	// Maintenance has the spans in which each node was under maintenance. They have no verdict.
	Maintenance map[uint64][]awa.Span
}

// Recent returns each node's spans since a time, and up to limit of the latest events.
func (l *Log) Recent(current []awa.NodeStatus, since time.Time, limit int) (Recent, error) {
	h, err := l.History(current, Query{Period: l.clock().Sub(since), Spans: 200, Events: limit})
	r := Recent{Spans: map[uint64][]awa.Span{}, Latest: h.Latest, Maintenance: map[uint64][]awa.Span{}}
	for id, n := range h.Nodes {
		for _, s := range n.Spans {
			switch s.Kind {
			case Unwatched:
			case Maintenance:
				r.Maintenance[id] = append(r.Maintenance[id], awa.Span{From: s.From, To: s.To})
			case Online, Problem:
				r.Spans[id] = append(r.Spans[id], awa.Span{From: s.From, To: s.To, Verdict: awa.Online})
			default:
				r.Spans[id] = append(r.Spans[id], awa.Span{From: s.From, To: s.To, Verdict: s.Outage.Verdict})
			}
		}
	}
	return r, err
}
