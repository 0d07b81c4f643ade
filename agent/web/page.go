package web

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

const (
	// pageRefresh is how often a browser loads the page again.
	pageRefresh = 10 * time.Second
	// pageEvents and pageEdits are how many events and edits the page shows.
	pageEvents = 12
	pageEdits  = 5
	// changesRead is how many changes lastEdits reads to find the nodes' previous values.
	changesRead = 200
)

// staleAfter returns the age at which a background sweep is stale, given the sweep interval.
func staleAfter(every time.Duration) time.Duration { return max(30*time.Second, 4*every) }

// viewSettings are the page options that the reader can choose.
type viewSettings struct{ others, noRefresh bool }

// pageTTL keeps a page for a second, and lets its visitors use a tenth of a processor at most.
func pageTTL(took time.Duration) time.Duration { return max(time.Second, 10*took) }

// index is the status page, which shows the last background sweep. It ignores unknown parameters.
func (p *pages) index(query []server.Param) (server.Content, error) {
	s := viewSettings{
		others:    slices.Contains(query, server.Param{Name: page.ParamOthers, Value: page.ShowOthers}),
		noRefresh: slices.Contains(query, server.Param{Name: page.ParamRefresh, Value: page.NoRefresh}),
	}
	if p.views[s] == nil {
		p.views[s] = &cached[server.Content]{}
	}
	return p.views[s].resetOnEdit(p.agent.Edits()).get(pageTTL, func() (server.Content, error) { return p.render(s) })
}

// render builds the page. Its headers forbid framing and sending a referrer.
func (p *pages) render(s viewSettings) (server.Content, error) {
	d, err := p.content()
	if err != nil {
		return server.Content{}, err
	}
	d.Agent = p.agent.Name()
	d.ShowAll = s.others
	header := map[string]string{"Content-Security-Policy": page.Policy(), "X-Content-Type-Options": "nosniff",
		"Referrer-Policy": "no-referrer"}
	if !s.noRefresh {
		d.Refresh = pageRefresh
		header["Refresh"] = fmt.Sprint(pageRefresh.Seconds())
	}
	body, err := page.Render(d)
	return server.Content{Body: body, Type: page.ContentType, Header: header}, err
}

// content returns what the page shows of the cluster.
func (p *pages) content() (page.Data, error) {
	a := p.agent
	now := a.Clock()
	if err := a.Ready(); err != nil {
		return page.Data{Now: now, Severity: report.Unknown, Title: err.Error()}, nil
	}
	status := a.Last()
	recent, err := a.Events.Recent(status.Nodes, now.Add(-page.Day), 10*pageEvents)
	if err != nil {
		return page.Data{}, fmt.Errorf("read the events: %w", err)
	}
	stale := now.Sub(status.SweptAt) > staleAfter(a.Watch)
	d := pageData(status, recent, now, stale)
	d.Edits, err = lastEdits(a.List)
	return d, err
}

// lastEdits returns the latest edits of the list, newest first.
func lastEdits(list List) ([]page.Event, error) {
	state := list.State()
	changes, err := list.Changes(state-min(state, changesRead), changesRead)
	if err != nil {
		return nil, fmt.Errorf("read the last changes: %w", err)
	}
	nodes := map[uint64]awa.Node{} // each node as of the previous change
	var all []page.Event
	for _, c := range changes {
		n, by, at, err := c.Node()
		if err != nil {
			return nil, err
		}
		before, known := nodes[n.ID]
		name := cmp.Or(before.Name, n.Name, fmt.Sprintf("node %d", n.ID))
		nodes[n.ID] = n
		what := map[awa.Action]string{awa.Create: "added", awa.Update: "changed", awa.Delete: "removed"}[c.Action]
		e := page.Event{Text: name + " was " + what}
		if by != "" {
			e.Text += " by " + by
		}
		switch clusterName := c.ClusterName(); {
		case clusterName != "":
			e.Text += "; the cluster's name became " + clusterName
		case known && c.Action == awa.Update:
			e.Text += ": " + awa.DifferencesText(before, n)
		}
		e.At, _ = time.Parse(time.RFC3339, at) // the time is optional
		all = append(all, e)
	}
	all = all[max(0, len(all)-pageEdits):]
	slices.Reverse(all)
	return all, nil
}
