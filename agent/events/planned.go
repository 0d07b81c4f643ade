package events

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// plans collects the spans in which a node's downtime is planned: its maintenance, and the time from an announced stop
// until its agent is back or overdue.
type plans struct {
	spans           []awa.Span   // those that have ended; they can overlap
	maintenanceFrom time.Time    // zero unless its maintenance was seen to start and not to end
	stop            *awa.Goodbye // nil unless its agent has announced a stop and is not back
}

// add adds the node's next event.
func (p *plans) add(e awa.Event) {
	switch {
	case e.Kind == awa.EventMaintenance:
		p.maintenanceFrom = e.At
	case e.Kind == awa.EventMaintenanceEnded:
		p.maintenanceFrom = e.At.Add(-time.Duration(e.Lasted))
		p.endMaintenance(e.At)
	case e.Kind == awa.EventStopped:
		p.endStop(e.At)
		p.stop = &awa.Goodbye{At: e.At, Reason: e.StopReason}
	case e.Verdict == awa.Online:
		if e.StopReason != "" && e.Away > 0 { // the time away counts from its last answer, which is before its goodbye
			p.stop = &awa.Goodbye{At: e.At.Add(-time.Duration(e.Away)), Reason: e.StopReason}
		}
		p.endStop(e.At)
	case e.StopReason != "" && p.stop == nil: // another agent passed the goodbye on
		p.stop = &awa.Goodbye{At: e.At, Reason: e.StopReason}
	}
}

// endMaintenance ends the span of the current maintenance, if there is one.
func (p *plans) endMaintenance(at time.Time) {
	if !p.maintenanceFrom.IsZero() {
		p.spans = append(p.spans, awa.Span{From: p.maintenanceFrom, To: at})
	}
	p.maintenanceFrom = time.Time{}
}

// endStop ends the span of the announced stop, if there is one.
func (p *plans) endStop(at time.Time) {
	if p.stop == nil {
		return
	}
	switch p.stop.Reason {
	case awa.StopRestart:
		at = earlier(at, p.stop.At.Add(awa.RestartGrace))
	case awa.StopReboot:
		at = earlier(at, p.stop.At.Add(awa.RebootGrace))
	}
	p.spans = append(p.spans, awa.Span{From: p.stop.At, To: at})
	p.stop = nil
}

// finish returns all spans until now, sorted and without overlaps. n is the node's current status, which has the
// maintenance and the stop that began before the events.
func (p *plans) finish(n awa.NodeStatus, watchingSince, now time.Time) []awa.Span {
	if n.Node.InMaintenance(now) {
		p.maintenanceFrom = later(p.maintenanceFrom, watchingSince)
		p.spans = append(p.spans, awa.Span{From: p.maintenanceFrom, To: now})
	}
	if p.stop == nil {
		p.stop = n.Goodbye
	}
	p.endStop(now)
	slices.SortFunc(p.spans, func(a, b awa.Span) int { return a.From.Compare(b.From) })
	var merged []awa.Span
	for _, s := range p.spans {
		last := len(merged) - 1
		if last >= 0 && !s.From.After(merged[last].To) {
			merged[last].To = later(merged[last].To, s.To)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// overlap returns how much of the outages since a time is within the planned spans, which must not overlap.
func overlap(outages, planned []awa.Span, since time.Time) (sum time.Duration) {
	for _, outage := range outages {
		from := later(outage.From, since)
		for _, plan := range planned {
			sum += max(0, earlier(outage.To, plan.To).Sub(later(from, plan.From)))
		}
	}
	return sum
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
