package web

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
	"are-we-alive/pkg/health"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/web/page"
)

// pageData converts a sweep and the recent events into the page's content. stale is set if the sweep is too old.
func pageData(status awa.ClusterStatus, recent events.Recent, now time.Time, stale bool) (page.Data, error) {
	rules, selection, err := (report.Settings{}).Parse()
	if err != nil {
		return page.Data{}, err
	}
	r := report.Evaluate(status, selection, rules, now)
	d := page.Data{Now: now, Severity: severityOf(r.State), Title: r.Title(), Cluster: status.ClusterName,
		SweptAt: status.SweptAt, Stale: stale}
	if stale && r.State == report.OK { // an old OK says nothing about the present
		d.Severity, d.Title = page.Unknown, status.Agent+" has not looked at the nodes for "+awa.Ago(now.Sub(status.SweptAt))
	}
	for _, c := range r.Causes() {
		since := strings.ToLower(c.Status)
		if c.For != "" {
			since += " for " + c.For
		}
		if c.Status == "Online" { // red is only for nodes that are down
			c.State = report.Warning
		}
		d.Causes = append(d.Causes, page.Cause{Severity: severityOf(c.State), Nodes: c.Nodes, Why: c.Why, Status: since,
			Since: c.Since, Common: c.Common, Do: c.Do})
	}
	for _, row := range r.Rows(byName(), false) {
		d.Nodes = append(d.Nodes, pageNode(row, recent, now))
	}
	for _, c := range r.Conditions() {
		what, do, _ := strings.Cut(c.Text, ": ")
		advice := page.Advice{Severity: severityOf(c.State), Code: c.Code, Text: what, Do: do}
		if c.State == report.OK {
			d.Notes = append(d.Notes, advice)
		} else {
			d.Alarms = append(d.Alarms, advice)
		}
	}
	for _, h := range report.Happenings(recent.Last) {
		if len(d.Events) < pageEvents {
			d.Events = append(d.Events, page.Event{At: h.At, State: stateOf(h.Verdict), Text: h.Text})
		}
	}
	d.Facts, err = facts(status, r)
	return d, err
}

// byName returns the page's node order, which keeps each node in a fixed place.
func byName() report.Order {
	order, err := report.ParseOrder("name")
	if err != nil {
		panic(err)
	}
	return order
}

// stateOf returns the page state for a verdict.
func stateOf(v awa.Verdict) page.State {
	switch v {
	case awa.Offline, awa.Mismatch:
		return page.Off
	case awa.Unreachable, awa.Unjudged:
		return page.Cut
	}
	return page.Up
}

// facts returns the cluster details for the page.
func facts(st awa.ClusterStatus, r report.Result) ([]page.Fact, error) {
	all := []page.Fact{{Name: "Leader", Value: cmp.Or(st.Leader, "none")},
		{Name: "Voters", Value: strings.Join(st.Voters, ", ")},
		{Name: "List", Value: fmt.Sprintf("change %d", st.State)}, {Name: "Cluster ID", Value: st.Cluster}}
	versions := map[string][]string{}
	for _, n := range st.Nodes {
		if n.Verdict == awa.Online && n.Self != nil && n.Self.Version != "" {
			versions[n.Self.Version] = append(versions[n.Self.Version], n.Node.Name)
		}
	}
	if len(versions) > 1 {
		for _, version := range slices.Sorted(maps.Keys(versions)) {
			all = append(all, page.Fact{Name: "Version " + version, Value: health.SomeOf(versions[version])})
		}
	}
	mesh, err := meshLines(r)
	for _, line := range mesh {
		all = append(all, page.Fact{Name: "Views differ", Value: line})
	}
	return all, err
}

// pageNode converts a report row into a page node.
func pageNode(row report.Row, recent events.Recent, now time.Time) page.Node {
	node := row.NodeStatus.Node
	online := row.NodeStatus.Verdict == awa.Online
	n := page.Node{
		Name: row.Name, Status: row.Status, Since: row.Since, RTT: row.RTT, Labels: node.Labels,
		Addr:  strings.TrimSuffix(row.Addr, ":"+awa.DefaultPort.String()),
		Spans: recent.Spans[node.ID], Planned: recent.Planned[node.ID],
	}
	switch {
	case row.State == report.Critical && !online:
		n.State = page.Off
	case row.State != report.OK:
		n.State = page.Cut
	}
	if row.State == report.OK { // otherwise a Cause shows it
		n.Note = row.Why
	}
	if node.InMaintenance(now) {
		n.State, n.Status, n.Since, n.Note = page.Rest, "Maintenance", "", strings.TrimPrefix(n.Note, "maintenance ")
	}
	if self := row.NodeStatus.Self; online && self != nil && self.WebPort != 0 {
		host, _, _ := strings.Cut(node.Host, "%") // a zone is only meaningful on one server
		n.URL = "http://" + awa.Addr(host, self.WebPort) + "/"
	}
	return n
}

func severityOf(s report.State) page.Severity { return page.Severity(s.String()) }

// meshLines describes which agents can't reach which nodes, if their views differ.
func meshLines(r report.Result) ([]string, error) {
	if !r.Differs() {
		return nil, nil
	}
	var b bytes.Buffer
	if err := report.Mesh(&b, r, report.Options{}); err != nil {
		return nil, err
	}
	lines := strings.Split(strings.TrimSpace(b.String()), "\n")
	return lines[1:], nil // skip the heading
}
