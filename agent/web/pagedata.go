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
	"are-we-alive/pkg/report"
)

// pageData converts a sweep and the recent events into the page's content. stale is set if the sweep is too old.
func pageData(status awa.ClusterStatus, recent events.Recent, now time.Time, stale bool) page.Data {
	rules, selection, _ := report.Settings{}.Parse() // the defaults are valid
	r := report.Evaluate(status, selection, rules, now)
	r.Cached = true
	d := page.Data{Now: now, Severity: r.State, Title: r.Title(), Cluster: status.ClusterName, SweptAt: status.SweptAt,
		Stale: stale, Facts: facts(status, r)}
	if stale && r.State == report.OK { // an old OK says nothing about the present
		d.Severity = report.Unknown
		d.Title = status.Agent + " hasn't checked the nodes for " + awa.Ago(now.Sub(status.SweptAt))
	}
	byName, _ := report.ParseOrder("name") // so that each node has a fixed place
	for _, row := range r.Rows(byName, false) {
		d.Nodes = append(d.Nodes, pageNode(row, recent, now))
	}
	for _, f := range append(r.Findings(), r.Notes()...) {
		if f.State == report.OK {
			d.Notes = append(d.Notes, f)
		} else {
			d.Problems = append(d.Problems, f)
		}
	}
	for _, h := range report.Happenings(recent.Latest) {
		if len(d.Events) < pageEvents {
			d.Events = append(d.Events, page.Event{At: h.At, State: stateOf(h.Verdict), Text: h.Text})
		}
	}
	return d
}

// stateOf returns the page state for a verdict.
func stateOf(v awa.Verdict) page.State {
	switch v {
	case awa.Offline, awa.Mismatch:
		return page.Down
	case awa.Unreachable, awa.Unjudged:
		return page.Degraded
	}
	return page.Up
}

// facts returns the cluster details for the page.
func facts(st awa.ClusterStatus, r report.Result) []page.Fact {
	all := []page.Fact{{Name: "Leader", Value: cmp.Or(st.Leader, "none")},
		{Name: "Voters", Value: strings.Join(st.Voters, ", ")},
		{Name: "List", Value: fmt.Sprintf("change %d", st.State)}, {Name: "Cluster ID", Value: st.Cluster}}
	if versions := r.Versions(); len(versions) > 1 {
		for _, v := range versions {
			all = append(all, page.Fact{Name: "Version " + v.Name, Value: v.Nodes})
		}
	}
	if r.Differs() {
		var mesh strings.Builder // which never fails
		report.Mesh(&mesh, r, report.Options{})
		for _, line := range strings.Split(strings.TrimSpace(mesh.String()), "\n")[1:] { // without the heading
			all = append(all, page.Fact{Name: "Views differ", Value: line})
		}
	}
	return all
}

// pageNode converts a report row into a page node.
func pageNode(row report.Row, recent events.Recent, now time.Time) page.Node {
	node := row.NodeStatus.Node
	online := row.NodeStatus.Verdict == awa.Online
	n := page.Node{
		Name: row.Name, Status: row.Status, Since: row.Since, RTT: row.RTT, Labels: node.Labels, Note: noteOf(row),
		Addr:  strings.TrimSuffix(row.Addr, ":"+awa.DefaultPort.String()),
		Spans: recent.Spans[node.ID], Maintenance: recent.Maintenance[node.ID],
	}
	switch {
	case row.State == report.Critical && !online:
		n.State = page.Down
	case row.State != report.OK:
		n.State = page.Degraded
	}
	if node.InMaintenance(now) {
		n.State = page.InMaintenance
		n.Status = "Maintenance"
		n.Since = ""
	}
	if self := row.NodeStatus.Self; online && self != nil && self.WebPort != 0 {
		host, _, _ := strings.Cut(node.Host, "%") // a zone is only meaningful on one server
		n.URL = "http://" + awa.Addr(host, self.WebPort) + "/"
	}
	return n
}

// noteOf returns the details below the status of a node.
func noteOf(row report.Row) string {
	notes := []string{row.Maintenance}
	if row.NodeStatus.Verdict == awa.Online || row.State == report.OK { // otherwise a card has the cause
		notes = append(notes, row.Notes)
	}
	notes = append(notes, row.Watched)
	if row.Probed != "" {
		notes = append(notes, "probed "+row.Probed)
	}
	return strings.Join(slices.DeleteFunc(notes, func(note string) bool { return note == "" }), ", ")
}
