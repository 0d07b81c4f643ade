package events_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/availability"
	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// uptimesOf returns what one agent's events say about a period.
func uptimesOf(t *testing.T, p events.Period, all []awa.Event, current []awa.NodeStatus,
	now time.Time) []awa.NodeAvailability {
	t.Helper()
	reader := events.NewReader(current, now)
	reader.IgnoreCuts = true
	testaid.NoError(t, reader.AddPages(awa.EventQuery{}, (&fakeStore{all: all}).Events))
	recorded, err := reader.Nodes(p)
	testaid.NoError(t, err)
	var listed []awa.Node
	for _, n := range current {
		listed = append(listed, n.Node)
	}
	return availability.OfOne(recorded, listed, awa.AvailabilityQuery{Since: []time.Time{p.Since}, Until: p.Until})
}

// uptimesText returns each node's minutes in a period: online, down, under maintenance and not recorded.
func uptimesText(p events.Period, all []awa.NodeAvailability) string {
	var rows []string
	for _, n := range all {
		name, u := n.Name, n.Uptimes[0]
		if n.Removed {
			name += " (removed)"
		}
		unrecorded := p.Until.Sub(p.Since) - time.Duration(u.Watched+u.Maintenance)
		rows = append(rows, fmt.Sprint(name, " ", time.Duration(u.Online).Minutes(), u.Down().Minutes(),
			time.Duration(u.Maintenance).Minutes(), unrecorded.Minutes()))
	}
	return strings.Join(rows, " | ")
}

// The period is from minute 20 to minute 40, and it is minute 60.
func TestPeriod_Uptimes(t *testing.T) {
	watching := func(gap int) awa.Event { return awa.Event{Kind: awa.EventWatching, Lasted: minutes(gap)} }
	until := func(n int) awa.Event { return awa.Event{Kind: awa.EventMaintenance, Until: minute(n)} }
	removed := awa.Event{Kind: awa.EventRemoved}
	removedAfter := func(v awa.Verdict, lasted int) awa.Event {
		return awa.Event{Kind: awa.EventRemoved, Before: v, Lasted: minutes(lasted)}
	}
	listed := []awa.NodeStatus{{Node: awa.Node{ID: 1, Name: "new"}}}
	for name, c := range map[string]struct {
		events  []awa.Event
		current []awa.NodeStatus
		want    string
	}{
		"outages across both ends": {
			[]awa.Event{at(10, offline), at(22, online), at(37, offline), at(50, online)}, listed, "new 15 5 0 0"},
		"an outage around the period": {[]awa.Event{at(10, offline), at(50, online)}, listed, "new 0 20 0 0"},
		"an outage that is older than all events": {nil,
			[]awa.NodeStatus{{Node: listed[0].Node, Verdict: awa.Offline, Since: start.AddDate(-1, 0, 0)}}, "new 0 20 0 0"},
		"a maintenance across the start": {
			[]awa.Event{at(0, online), at(10, until(25)), at(25, awa.Event{Kind: awa.EventMaintenanceEnded})}, listed,
			"new 15 0 5 0"},
		"the agent was stopped across the end": {[]awa.Event{at(0, online), at(45, watching(12))}, listed, "new 13 0 0 7"},
		"added in the period":                  {[]awa.Event{at(0, watching(0)), at(24, online)}, listed, "new 16 0 0 4"},
		"before the first start":               {[]awa.Event{at(45, watching(0)), at(45, online)}, listed, "new 0 0 0 20"},
		"removed in the period": {
			[]awa.Event{at(0, online), at(28, offline), at(30, removed), at(31, offline)}, nil, "old (removed) 8 2 0 10"},
		"removed after the period":  {[]awa.Event{at(0, online), at(50, removed)}, nil, "old (removed) 20 0 0 0"},
		"removed before the period": {[]awa.Event{at(0, online), at(10, removed)}, nil, ""},
		"removed without an event":  {[]awa.Event{at(0, online), at(30, offline)}, nil, "old (removed) 10 0 0 10"},
		"removed when all its events were dropped": {
			[]awa.Event{at(30, removedAfter(awa.Online, 9999))}, nil, "old (removed) 10 0 0 10"},
		"removed after an outage that is older than all events": {
			[]awa.Event{at(30, removedAfter(awa.Offline, 9999))}, nil, "old (removed) 0 10 0 10"},
		"removed with a verdict that began in the period": {
			[]awa.Event{at(30, removedAfter(awa.Online, 4))}, nil, "old (removed) 4 0 0 16"},
		"removed with a verdict that the events have": {
			[]awa.Event{at(0, online), at(28, offline), at(30, removedAfter(awa.Offline, 5))}, nil, "old (removed) 8 2 0 10"},
		"removed after a gap, with no older event": {
			[]awa.Event{at(1, awa.Event{Kind: awa.EventSilenced}), at(26, watching(3)), at(30, removedAfter(awa.Online, 9999))},
			nil, "old (removed) 7 0 0 13"},
		"removed under maintenance": {
			[]awa.Event{at(0, online), at(22, until(99)), at(23, offline), at(26, watching(1)), at(30, removed)}, nil,
			"old (removed) 2 0 8 10"},
		"removed after a maintenance that expired in a gap": {
			[]awa.Event{at(0, online), at(22, until(25)), at(26, watching(2)), at(30, removed)}, nil,
			"old (removed) 6 0 3 11"},
	} {
		t.Run(name, func(t *testing.T) {
			all := slices.Clone(c.events)
			for i := range all {
				all[i].ID = uint64(i + 1)
				all[i].Node = "old"
			}
			period := events.Period{Since: minute(20), Until: minute(40)}
			if got := uptimesText(period, uptimesOf(t, period, all, c.current, minute(60))); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// The outages of an older time may have been dropped, so it must not count as online.
func TestPeriod_Uptimes_olderThanMaxAge(t *testing.T) {
	n := awa.NodeStatus{Node: awa.Node{ID: 1, Name: "n1"}, Verdict: awa.Online, Since: start.AddDate(-1, 0, 0)}
	period := events.Period{Since: minute(0), Until: minute(60)}
	got := uptimesText(period, uptimesOf(t, period, nil, []awa.NodeStatus{n}, minute(45).Add(events.MaxAge)))
	if want := "n1 15 0 0 45"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
