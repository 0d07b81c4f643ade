package events_test

import (
	"testing"

	"are-we-alive/pkg/awa"
)

// This agent is node 2. It isn't running from minute 20 to 30, and then learns of a crash of node 1.
func TestHistory_crashInAGap(t *testing.T) {
	gap := func(from, to int) awa.Event {
		return awa.Event{At: minute(to), Kind: awa.EventWatching, NodeID: 2, Lasted: minutes(to - from)}
	}
	crash := func(from, back, seen int) awa.Event {
		return at(seen, awa.Event{Kind: awa.EventRebooted, Verdict: awa.Online, Crashed: true,
			Crash: &awa.Crash{At: minute(from).Unix(), Back: minute(back).Unix()}})
	}
	unknown := crash(0, 0, 30)
	unknown.Crash = nil
	for name, c := range map[string]struct {
		events []awa.Event
		spans  string
	}{
		"both lost power": {[]awa.Event{gap(20, 30), crash(19, 30, 30)},
			"online 0, crashed 20, online 30"},
		"it was back earlier": {[]awa.Event{gap(20, 30), crash(22, 25, 30)},
			"online 0, unwatched 20, crashed 22, unwatched 25, online 30"},
		"it was back later": {[]awa.Event{gap(20, 30), at(30, offline), crash(20, 40, 40)},
			"online 0, crashed 20, online 40"},
		"it had failed before": {[]awa.Event{at(10, offline), gap(20, 30), crash(9, 30, 30)},
			"online 0, crashed 10, online 30"},
		"the power failed twice": {[]awa.Event{gap(20, 30), at(30, offline), gap(35, 40), crash(20, 40, 40)},
			"online 0, crashed 20, online 40"},
		"its start is unknown": {[]awa.Event{gap(20, 30), unknown}, "online 0, unwatched 20, online 30"},
		"it was seen later, as with a restored snapshot": {[]awa.Event{gap(20, 30), crash(5, 30, 30)},
			"online 0, unwatched 20, online 30"},
	} {
		t.Run(name, func(t *testing.T) {
			all := append([]awa.Event{at(0, online)}, c.events...)
			h := historyOf(t, logOf(minute(60), 1, all...), awa.NodeStatus{}, lastHour)
			if got := spansText(h.Spans); got != c.spans || len(h.Outages) != 1 {
				t.Errorf("got %s with %s, want %s with one outage", got, outagesText(h.Outages), c.spans)
			}
		})
	}
}
