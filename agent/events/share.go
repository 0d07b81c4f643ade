package events

import (
	"time"

	"are-we-alive/pkg/awa"
)

// tally computes how long each node was watched and online from events in order. It uses the events' wall clock
// times, so setting the clock distorts the result by the same amount.
type tally struct {
	now     time.Time // end of the period
	recent  time.Time // spans before this are not kept
	nodes   map[uint64]*line
	watched time.Time // start of this agent's uninterrupted watch, if known
}

// line is one node's timeline up to the last added event.
type line struct {
	shares   [len(awa.ShareSpans)]awa.Share
	spans    []awa.Span  // since tally.recent
	verdict  awa.Verdict // "" if unknown
	from     time.Time   // start of the verdict
	flapping bool        // the settling event will have the time away
}

// add adds the next event.
func (t *tally) add(e awa.Event) {
	switch {
	case e.Kind == awa.EventWatching:
		for _, l := range t.nodes {
			t.end(l, e.At.Add(-time.Duration(e.Lasted)), 0)
			if l.from = e.At; l.flapping {
				l.verdict, l.flapping = "", false
			}
		}
		t.watched = e.At
		return
	case e.NodeID == 0 || e.Verdict == "" && e.Kind != awa.EventRemoved:
		return
	}
	l := t.nodes[e.NodeID]
	if l == nil {
		l = &line{}
		t.nodes[e.NodeID] = l
	}
	if l.verdict == "" && e.Before != "" {
		l.verdict, l.from = e.Before, later(e.At.Add(-time.Duration(e.Lasted)), t.watched)
	}
	t.end(l, e.At, time.Duration(e.Away))
	if e.Kind == awa.EventRemoved {
		delete(t.nodes, e.NodeID)
		return
	}
	l.verdict, l.from, l.flapping = e.Verdict, e.At, e.Kind == awa.EventFlapping
}

// end closes the current span at to. away is how much of it the node was away.
func (t *tally) end(l *line, to time.Time, away time.Duration) {
	if l.verdict == "" || l.verdict == awa.Unjudged || !to.After(l.from) {
		return
	}
	verdict := l.verdict
	if l.flapping {
		verdict = awa.Online
	}
	if away = min(away, to.Sub(l.from)); verdict == awa.Online && away > 0 {
		t.count(l, awa.Span{From: l.from, To: to.Add(-away), Verdict: awa.Online})
		t.count(l, awa.Span{From: to.Add(-away), To: to, Verdict: awa.Offline})
		return
	}
	t.count(l, awa.Span{From: l.from, To: to, Verdict: verdict})
}

// count counts s toward the node's shares, and keeps it if it is recent.
func (t *tally) count(l *line, s awa.Span) {
	if s.To.After(t.recent) {
		l.keep(awa.Span{From: later(s.From, t.recent), To: s.To, Verdict: s.Verdict})
	}
	for i, span := range awa.ShareSpans {
		d := awa.Seconds(max(0, s.To.Sub(later(s.From, t.now.Add(-span)))))
		l.shares[i].Watched += d
		if s.Verdict == awa.Online {
			l.shares[i].Online += d
		}
	}
}

// maxSpans limits the spans kept per node. The oldest are dropped.
const maxSpans = 200

// keep appends s, or extends the last span if s continues it.
func (l *line) keep(s awa.Span) {
	if last := len(l.spans) - 1; last >= 0 && l.spans[last].Verdict == s.Verdict && l.spans[last].To.Equal(s.From) {
		l.spans[last].To = s.To
		return
	}
	if l.spans = append(l.spans, s); len(l.spans) > maxSpans {
		l.spans = l.spans[1:]
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// closed returns the node's timeline extended to now, given its current status. A flapping period counts once the
// node has settled.
func (t *tally) closed(n awa.NodeStatus) *line {
	l := t.nodes[n.Node.ID]
	if l == nil {
		l = &line{}
	}
	if l.verdict == "" && !n.Since.IsZero() && n.Flapping == 0 {
		l.verdict, l.from = n.Verdict, later(n.Since, t.watched)
	}
	until := t.now
	if n.NotChecked() && !n.Since.IsZero() { // nothing is known of the time after that
		until = n.Since
	}
	if !l.flapping {
		t.end(l, until, 0)
	}
	return l
}
