package web

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/web/page"
)

const (
	// pageRefresh is how often a browser loads the page again.
	pageRefresh = 10 * time.Second
	// pageEvents and pageEdits are how many events and edits the page shows.
	pageEvents = 12
	pageEdits  = 5
	// pageFresh is how long a page is cached, and recentFresh how long the last day's events are. Each is cached
	// for at least pageFactor times the time it took to build.
	pageFresh   = time.Second
	recentFresh = 5 * time.Second
	pageFactor  = 10
)

// staleAfter returns the age at which a background sweep is stale, given the sweep interval.
func staleAfter(every time.Duration) time.Duration { return max(30*time.Second, 4*every) }

// views builds the status page from the last background sweep. It never sweeps, and renders the page at most once a
// second for each viewSettings, however many visitors there are.
type views struct {
	agent Config
	maker *page.Page

	mu          sync.Mutex
	made        map[viewSettings]cachedPage
	recent      events.Recent
	recentUntil time.Time
}

// viewSettings are the page options that the reader can choose.
type viewSettings struct{ others, noRefresh bool }

// cachedPage is a rendered page and its expiry time.
type cachedPage struct {
	page  server.PageResult
	until time.Time
}

func newViews(a Config) views {
	return views{agent: a, maker: page.New(), made: map[viewSettings]cachedPage{}}
}

// page returns the page for a query, from the cache if possible.
func (v *views) page(query []server.Param) (server.PageResult, error) {
	var s viewSettings
	for _, p := range query {
		s.others = s.others || p.Name == page.ParamOthers && p.Value == page.ShowOthers
		s.noRefresh = s.noRefresh || p.Name == page.ParamRefresh && p.Value == page.NoRefresh
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	began := time.Now()
	if made, ok := v.made[s]; ok && began.Before(made.until) {
		return made.page, nil
	}
	data, err := v.data(s)
	if err != nil {
		return server.PageResult{}, err
	}
	body, err := v.maker.Render(data)
	if err != nil {
		return server.PageResult{}, fmt.Errorf("make the page: %w", err)
	}
	made := cachedPage{page: server.PageResult{Body: body, MediaType: page.ContentType, Policy: v.maker.Policy(),
		Refresh: data.Refresh}}
	made.until = time.Now().Add(max(pageFresh, pageFactor*time.Since(began)))
	v.made[s] = made
	return made.page, nil
}

// data returns the page's content. The caller holds v.mu.
func (v *views) data(s viewSettings) (page.Data, error) {
	a := v.agent
	now := a.Clock()
	d := page.Data{Now: now, Agent: a.Name(), All: s.others, Refresh: pageRefresh}
	if s.noRefresh {
		d.Refresh = 0
	}
	if err := a.Ready(); err != nil {
		d.Severity, d.Title = report.Unknown, err.Error()
		return d, nil
	}
	status := a.Last()
	if err := v.readRecent(status.Nodes); err != nil {
		return d, err
	}
	edits, err := v.edits()
	if err != nil {
		return d, err
	}
	full := pageData(status, v.recent, now, now.Sub(status.SweptAt) > staleAfter(a.Watch))
	full.Agent, full.All, full.Refresh, full.Edits = d.Agent, d.All, d.Refresh, edits
	return full, nil
}

// readRecent reloads the last day's events if the cached copy has expired. The caller holds v.mu.
func (v *views) readRecent(nodes []awa.NodeStatus) error {
	began := time.Now()
	if began.Before(v.recentUntil) {
		return nil
	}
	recent, err := v.agent.Events.Recent(nodes, v.agent.Clock().Add(-page.Day), 10*pageEvents)
	if err != nil {
		return fmt.Errorf("read the events: %w", err)
	}
	v.recent, v.recentUntil = recent, time.Now().Add(max(recentFresh, pageFactor*time.Since(began)))
	return nil
}

// edits returns the latest edits of the list, newest first.
func (v *views) edits() ([]page.Event, error) {
	state := v.agent.List.State()
	changes, err := v.changes(state - min(state, pageOfEdits))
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

// changes returns all changes after a state.
func (v *views) changes(since uint64) (all []awa.Change, err error) {
	for {
		some, err := v.agent.List.Page(since, pageOfEdits)
		if err != nil || len(some) == 0 {
			return all, err
		}
		all = append(all, some...)
		since = some[len(some)-1].ID
	}
}

// pageOfEdits is how many changes edits reads to find the nodes' previous values.
const pageOfEdits = 200
