package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

// maxStatus limits a node's status in the table, in bytes.
const maxStatus = 24

// tableNodes returns all nodes for the table and the map, sorted by name so that each node has a fixed place.
func (s *snapshot) tableNodes(problems []report.Explanation, history events.History) []page.Node {
	worst := map[string]*report.Explanation{} // by node name
	for i, e := range slices.Backward(problems) {
		if e.State == report.OK {
			continue
		}
		for _, name := range e.Nodes {
			worst[name] = &problems[i]
		}
	}
	byName, _ := report.ParseOrder("name")
	all := make([]page.Node, 0, len(s.status.Nodes))
	for _, row := range s.result.Rows(byName, false) {
		node := row.NodeStatus.Node
		n := tableNode(row, history.Nodes[node.ID])
		switch {
		case node.InMaintenance(s.now):
			n.State = page.InMaintenance
			n.Status = "Maintenance"
			n.Since = s.maintenanceEnd(node)
		case n.Online && n.State != page.Up:
			status, since := ailment(row, worst[node.Name], history)
			n.Status = words.Shorten(status, maxStatus)
			n.Since = ""
			if !since.IsZero() {
				n.Since = awa.Ago(s.now.Sub(since))
			}
		}
		all = append(all, n)
	}
	return all
}

func tableNode(row report.Row, history events.NodeHistory) page.Node {
	node := row.NodeStatus.Node
	isOnline := row.NodeStatus.Verdict == awa.Online
	notes := []string{row.Watched}
	if row.Probed != "" {
		notes = append(notes, "probed "+row.Probed)
	}
	return page.Node{
		ID:      node.ID,
		Name:    row.Name,
		Probe:   probeName(node),
		State:   page.StateOf(row.State, isOnline),
		Online:  isOnline,
		Status:  row.Status,
		Since:   row.Since,
		Note:    strings.Join(slices.DeleteFunc(notes, func(note string) bool { return note == "" }), ", "),
		RTT:     row.RTT,
		Addr:    strings.TrimSuffix(row.Addr, ":"+awa.DefaultPort.String()),
		Labels:  node.Labels,
		Uptime:  history.Uptime,
		Outages: history.Counts.Unplanned + history.Counts.Planned,
	}
}

// probeName says how a node without an agent is checked. It is "" for other nodes.
func probeName(n awa.Node) string {
	switch n.Kind() {
	case awa.KindPing:
		return "ping only"
	case awa.KindTCP:
		var ports []string
		for _, port := range n.TCP() {
			ports = append(ports, port.String())
		}
		return "TCP " + words.Some(ports)
	}
	return ""
}

// maintenanceEnd says until when a node is under maintenance.
func (s *snapshot) maintenanceEnd(n awa.Node) string {
	if _, untilOnline := n.UntilOnline(); untilOnline {
		return "until it is back"
	}
	end, err := time.Parse(time.RFC3339, n.Maintenance)
	if err != nil {
		return ""
	}
	return "until " + diagnosis.Clock(end, s.now)
}

// ailment names the worst problem of an online node, and returns when it began for that node, or zero. e may be nil.
func ailment(row report.Row, e *report.Explanation, history events.History) (status string, since time.Time) {
	status = words.Capitalize(strings.ToLower(row.State.String()))
	if e == nil {
		return status, since
	}
	if len(e.Nodes) == 1 { // otherwise it may be the time of another node
		since = e.Since
	}
	checkName, isCheck := e.Check.CheckName()
	switch {
	case isCheck:
		return status + ": " + checkName, checkSince(&row.NodeStatus, e.Check, history)
	case e.Code == awa.PacketLoss:
		return "Losing packets", since
	case e.Code == awa.UnexpectedReboot:
		return "Rebooted", since
	case e.Code != "":
		return status + ": " + codeWords(e.Code), since
	case e.Cause == string(diagnosis.Flapping):
		return "Flapping", since
	}
	return status, since
}

// codeWords returns a health code in words: "packet loss".
func codeWords(code awa.HealthCode) string {
	return strings.ToLower(strings.ReplaceAll(string(code), "_", " "))
}

// maxSpans limits the spans of one timeline. The time before them is shown as not measured.
const maxSpans = 5000

// spans returns the spans for the timelines of some nodes, by id.
func (o *overview) spans(nodes []page.Node) (map[uint64][]page.Span, error) {
	all := make(map[uint64][]page.Span, len(nodes))
	for _, n := range nodes {
		all[n.ID] = nil
	}
	var listed []awa.NodeStatus
	for i := range o.status.Nodes {
		if _, isListed := all[o.status.Nodes[i].Node.ID]; isListed {
			listed = append(listed, o.status.Nodes[i])
		}
	}
	if len(listed) == 0 {
		return all, nil
	}
	history, err := o.record.History(listed, events.Query{Period: o.period, Spans: maxSpans})
	if err != nil {
		return nil, fmt.Errorf("read the events: %w", err)
	}
	for _, n := range listed {
		var spans []page.Span
		for _, s := range history.Nodes[n.Node.ID].Spans {
			if s.Kind != events.Unwatched {
				spans = append(spans, timelineSpan(s))
			}
		}
		if len(spans) > 0 && spans[0].State == page.Up {
			spans[0].What = o.arrival(n.Node, spans[0].From)
		}
		all[n.Node.ID] = spans
	}
	return all, nil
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
