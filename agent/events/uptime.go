package events

import (
	"time"

	"are-we-alive/pkg/awa"
)

// tally computes how long each node was watched and online from events in order. It uses the events' wall clock
// times, so setting the clock distorts the result by the same amount.
type tally struct {
	now           time.Time // end of the period
	spansFrom     time.Time // spans before this are not kept
	nodes         map[uint64]*timeline
	watchingSince time.Time // start of this agent's uninterrupted watch, if known
}

// timeline has one node's verdicts up to the last added event.
type timeline struct {
	uptime   [len(awa.UptimeSpans)]awa.Uptime
	spans    []awa.Span  // since tally.spansFrom
	outages  []awa.Span  // all in which it was not online
	verdict  awa.Verdict // "" if unknown
	from     time.Time   // start of the verdict
	flapping bool        // the settling event will have the time away
	plans    plans
}

// add adds the next event.
func (t *tally) add(e awa.Event) {
	if e.Kind == awa.EventWatching {
		t.resume(e)
		return
	}
	if e.NodeID == 0 {
		return
	}
	l := t.nodes[e.NodeID]
	if l == nil {
		l = &timeline{}
		t.nodes[e.NodeID] = l
	}
	l.plans.add(e)
	if e.Verdict == "" && e.Kind != awa.EventRemoved {
		return
	}
	t.countFaults(l, e)
	if l.verdict == "" && e.Before != "" {
		l.verdict = e.Before
		l.from = later(e.At.Add(-time.Duration(e.Lasted)), t.watchingSince)
	}
	t.end(l, e.At, time.Duration(e.Away))
	if e.Kind == awa.EventRemoved {
		delete(t.nodes, e.NodeID)
		return
	}
	l.verdict = e.Verdict
	l.from = e.At
	l.flapping = e.Kind == awa.EventFlapping
}

// countFaults counts the crash or the killed agent that an event reports.
func (t *tally) countFaults(l *timeline, e awa.Event) {
	for i, period := range awa.UptimeSpans {
		if e.At.Before(t.now.Add(-period)) {
			continue
		}
		if e.Crashed {
			l.uptime[i].Crashes++
		}
		if e.Killed != nil {
			l.uptime[i].Kills++
		}
	}
}

// resume handles an awa.EventWatching. It leaves out of every timeline the time in which this agent was not running.
func (t *tally) resume(e awa.Event) {
	for _, l := range t.nodes {
		stopped := e.At.Add(-time.Duration(e.Lasted))
		t.end(l, stopped, 0)
		l.plans.endMaintenance(stopped) // its end may have been missed
		l.from = e.At
		if l.flapping {
			l.verdict = ""
			l.flapping = false
		}
	}
	t.watchingSince = e.At
}

// end closes the current span at to. away is how much of it the node was away.
func (t *tally) end(l *timeline, to time.Time, away time.Duration) {
	if l.verdict == "" || l.verdict == awa.Unjudged || !to.After(l.from) {
		return
	}
	verdict := l.verdict
	if l.flapping {
		verdict = awa.Online
	}
	away = min(away, to.Sub(l.from))
	if verdict == awa.Online && away > 0 {
		t.count(l, awa.Span{From: l.from, To: to.Add(-away), Verdict: awa.Online})
		t.count(l, awa.Span{From: to.Add(-away), To: to, Verdict: awa.Offline})
		return
	}
	t.count(l, awa.Span{From: l.from, To: to, Verdict: verdict})
}

// count counts s toward the node's uptime, and keeps it if it is recent.
func (t *tally) count(l *timeline, s awa.Span) {
	if s.To.After(t.spansFrom) {
		l.keep(awa.Span{From: later(s.From, t.spansFrom), To: s.To, Verdict: s.Verdict})
	}
	if s.Verdict != awa.Online {
		l.outages = append(l.outages, s)
	}
	for i, period := range awa.UptimeSpans {
		d := awa.Seconds(max(0, s.To.Sub(later(s.From, t.now.Add(-period)))))
		l.uptime[i].Watched += d
		if s.Verdict == awa.Online {
			l.uptime[i].Online += d
		}
	}
}

// maxSpans limits the spans kept per node. The oldest are dropped.
const maxSpans = 200

// keep appends s, or extends the last span if s continues it.
func (l *timeline) keep(s awa.Span) {
	last := len(l.spans) - 1
	if last >= 0 && l.spans[last].Verdict == s.Verdict && l.spans[last].To.Equal(s.From) {
		l.spans[last].To = s.To
		return
	}
	l.spans = append(l.spans, s)
	if len(l.spans) > maxSpans {
		l.spans = l.spans[1:]
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// finish returns the node's timeline extended to now, given its current status. A flapping period counts once the
// node has settled.
func (t *tally) finish(n awa.NodeStatus) *timeline {
	l := t.nodes[n.Node.ID]
	if l == nil {
		l = &timeline{}
	}
	if l.verdict == "" && !n.Since.IsZero() && n.Flapping == 0 {
		l.verdict = n.Verdict
		l.from = later(n.Since, t.watchingSince)
	}
	until := t.now
	if n.NotChecked() && !n.Since.IsZero() { // nothing is known of the time after that
		until = n.Since
	}
	if !l.flapping {
		t.end(l, until, 0)
	}
	planned := l.plans.finish(n, t.watchingSince, t.now)
	for i, period := range awa.UptimeSpans {
		uptime := &l.uptime[i]
		uptime.Planned = awa.Seconds(overlap(l.outages, planned, t.now.Add(-period)))
		uptime.Unplanned = uptime.Watched - uptime.Online - uptime.Planned
	}
	return l
}
