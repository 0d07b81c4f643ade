package web

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/web/page"
)

const (
	// pageRefresh is how often a browser loads the page again.
	pageRefresh = 10 * time.Second
	// pageEvents and pageEdits are how many events and edits the page shows.
	pageEvents = 12
	pageEdits  = 5
	// A page is cached for pageFresh, and for at least pageFactor times the time it took to build.
	pageFresh  = time.Second
	pageFactor = 10
)

// staleAfter returns the age at which a background sweep is stale, given the sweep interval.
func staleAfter(every time.Duration) time.Duration { return max(30*time.Second, 4*every) }

// viewSettings are the page options that the reader can choose.
type viewSettings struct{ others, noRefresh bool }

// Page implements server.Web. It shows the last background sweep, and renders the page at most once a second for each
// viewSettings, however many visitors there are.
func (p *Pages) Page(query []server.Param) (server.PageResult, error) {
	s := viewSettings{
		others:    slices.Contains(query, server.Param{Name: page.ParamOthers, Value: page.ShowOthers}),
		noRefresh: slices.Contains(query, server.Param{Name: page.ParamRefresh, Value: page.NoRefresh}),
	}
	p.pageMu.Lock()
	defer p.pageMu.Unlock()
	made := p.made[s]
	if began := time.Now(); !began.Before(made.until) {
		made.value, made.err = p.render(s)
		made.until = time.Now().Add(max(pageFresh, pageFactor*time.Since(began)))
		p.made[s] = made
	}
	return made.value, made.err
}

// render builds the page.
func (p *Pages) render(s viewSettings) (server.PageResult, error) {
	d, err := p.content()
	if err != nil {
		return server.PageResult{}, err
	}
	d.Agent, d.All = p.agent.Name(), s.others
	if !s.noRefresh {
		d.Refresh = pageRefresh
	}
	body, err := p.maker.Render(d)
	if err != nil {
		return server.PageResult{}, fmt.Errorf("make the page: %w", err)
	}
	return server.PageResult{Body: body, MediaType: page.ContentType, Policy: p.maker.Policy(), Refresh: d.Refresh}, nil
}

// content returns what the page shows of the cluster.
func (p *Pages) content() (page.Data, error) {
	a, now := p.agent, p.agent.Clock()
	if err := a.Ready(); err != nil {
		return page.Data{Now: now, Severity: report.Unknown, Title: err.Error()}, nil
	}
	status := a.Last()
	recent, err := a.Events.Recent(status.Nodes, now.Add(-page.Day), 10*pageEvents)
	if err != nil {
		return page.Data{}, fmt.Errorf("read the events: %w", err)
	}
	d := pageData(status, recent, now, now.Sub(status.SweptAt) > staleAfter(a.Watch))
	d.Edits, err = lastEdits(a.List)
	return d, err
}

// lastEdits returns the latest edits of the list, newest first.
func lastEdits(list List) ([]page.Event, error) {
	state := list.State()
	changes, err := changesAfter(list, state-min(state, pageOfEdits))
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

// changesAfter returns all changes after a state.
func changesAfter(list List, since uint64) (all []awa.Change, err error) {
	for {
		some, err := list.Page(since, pageOfEdits)
		if err != nil || len(some) == 0 {
			return all, err
		}
		all = append(all, some...)
		since = some[len(some)-1].ID
	}
}

// pageOfEdits is how many changes lastEdits reads to find the nodes' previous values.
const pageOfEdits = 200
