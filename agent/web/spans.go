package web

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// maxSpans limits the spans of one timeline. The time before them is shown as not measured.
const maxSpans = 5000

// loadSpans reads the spans of some nodes, unless the overview has them. They replace those of other nodes, so that
// filters can't make it keep the spans of a whole large cluster.
func (o *overview) loadSpans(nodes []page.Node) error {
	isMissing := func(n page.Node) bool {
		_, isLoaded := o.content.Spans[n.ID]
		return !isLoaded
	}
	if !slices.ContainsFunc(nodes, isMissing) {
		return nil
	}
	var listed []awa.NodeStatus
	for i := range o.status.Nodes {
		id := o.status.Nodes[i].Node.ID
		if slices.ContainsFunc(nodes, func(n page.Node) bool { return n.ID == id }) {
			listed = append(listed, o.status.Nodes[i])
		}
	}
	history, err := o.record.History(listed, events.Query{Period: o.period, Spans: maxSpans})
	if err != nil {
		return fmt.Errorf("read the past events: %w", err)
	}
	o.setSpans(listed, history)
	return nil
}

func (o *overview) setSpans(nodes []awa.NodeStatus, history events.History) {
	o.content.Spans = make(map[uint64][]page.Span, len(nodes))
	for _, n := range nodes {
		var spans []page.Span
		for _, s := range history.Nodes[n.Node.ID].Spans {
			if s.Kind != events.Unwatched {
				spans = append(spans, timelineSpan(s))
			}
		}
		if len(spans) > 0 && spans[0].State == page.Up {
			spans[0].What = o.arrival(n.Node, spans[0].From)
		}
		o.content.Spans[n.Node.ID] = spans
	}
}

// arrival returns why the timeline of a node begins at a time, or "" if it is not for the node's arrival.
func (o *overview) arrival(n awa.Node, from time.Time) string {
	isNear := func(at time.Time) bool { return from.Sub(at).Abs() < time.Minute }
	switch {
	case n.Name == o.status.Agent && isNear(o.content.Begins):
		return "started watching"
	case !isNear(o.joined[n.ID]):
		return ""
	case n.UID == "":
		return "added"
	}
	return "joined"
}

// timelineSpan returns a span as the page draws it.
func timelineSpan(s events.Span) page.Span {
	span := page.Span{From: s.From, To: s.To, Lasted: s.To.Sub(s.From)}
	if s.Kind == events.Online {
		return span
	}
	if s.Kind == events.Problem {
		span.Low = true
		span.State = page.Degraded
		if s.Severity == awa.SeverityCritical {
			span.State = page.Failing
		}
		span.What = codeWords(s.Code)
		if name, isCheck := s.Code.CheckName(); isCheck {
			span.What = name + " " + cmp.Or(string(s.State), "check")
		}
		return span
	}
	span.Lasted = time.Duration(s.Outage.Lasted)
	span.State = page.Down
	span.What = s.Outage.Text()
	switch {
	case s.Kind == events.Maintenance:
		span.State = page.InMaintenance
		span.What = cmp.Or(s.Outage.Reason, "maintenance")
	case s.Kind == events.Planned:
		span.State = page.Planned
	case s.Kind == events.Crashed:
		span.What = codeWords(awa.UnexpectedReboot)
	case s.Outage.Verdict == awa.Unreachable:
		span.State = page.Degraded
		span.What = string(awa.Unreachable)
	case s.Kind == events.Down:
		span.What = cmp.Or(diagnosis.Cause(s.Outage.Cause).Caption(), span.What)
	}
	return span
}
