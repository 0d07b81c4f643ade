package events_test

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// fullStore returns a store with as many events as it keeps, over 30 days, and the nodes that they are of.
func fullStore(b *testing.B, nodes int) (*store.Store, []awa.NodeStatus) {
	st, err := store.Open(filepath.Join(b.TempDir(), "awa.db"))
	testaid.NoError(b, err)
	b.Cleanup(func() { st.Close() })
	current := make([]awa.NodeStatus, nodes)
	for i := range current {
		current[i] = awa.NodeStatus{Node: awa.Node{ID: uint64(i + 1), Name: fmt.Sprintf("node%d", i+1)}, Verdict: awa.Online}
	}
	const every = 30 * 24 * time.Hour / events.MaxEvents
	all := make([]awa.Event, events.MaxEvents)
	for i := range all {
		e := awa.Event{Kind: awa.EventOnline, Verdict: awa.Online, Before: awa.Offline}
		if i/nodes%2 == 0 {
			e = awa.Event{Kind: awa.EventOffline, Verdict: awa.Offline, Before: awa.Online, Cause: "agent_down",
				Detail: "a cause of the usual length", Why: awa.NotRunning + " (connection refused), 3 others do not see it either"}
		}
		e.At = time.Now().Add(time.Duration(i-len(all)) * every)
		e.Lasted = awa.Seconds(time.Duration(nodes) * every)
		e.NodeID = current[i%nodes].Node.ID
		e.Node = current[i%nodes].Node.Name
		all[i] = e
	}
	testaid.NoError(b, st.AppendEvents(all, events.MaxEvents, time.Time{}))
	return st, current
}

// BenchmarkHistory measures a call after a start. A Log keeps nothing between calls, so all cost the same.
func BenchmarkHistory(b *testing.B) {
	overview := events.Query{Period: 30 * 24 * time.Hour, Spans: 200, Outages: 1, Events: 200, Days: true}
	nodePage := events.Query{Period: events.MaxAge, Spans: 200, Outages: 100, Events: 50, Days: true, OwnEvents: true}
	for _, c := range []struct {
		name         string
		nodes, asked int
		query        events.Query
	}{
		{"1000 nodes", 1000, 1000, overview},
		{"one of 1000 nodes", 1000, 1, nodePage},
		{"one node with all events", 1, 1, nodePage},
	} {
		b.Run(c.name, func(b *testing.B) {
			st, current := fullStore(b, c.nodes)
			b.ReportAllocs()
			for b.Loop() {
				h, err := events.New(st, time.Now, slog.New(slog.DiscardHandler)).History(current[:c.asked], c.query)
				if got := h.Nodes[1].Counts.Total(); err != nil || got != events.MaxEvents/c.nodes/2 {
					b.Fatalf("%d outages (%v)", got, err)
				}
			}
		})
	}
}
