package events

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// Time in which a node is not checked counts neither as online nor as watched.
func TestTally_notChecked(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	n := awa.NodeStatus{Node: awa.Node{ID: 1}, Verdict: awa.Unjudged, Symptom: awa.CauseCantPing, Since: now.Add(-time.Hour)}
	online := awa.Event{At: now.Add(-3 * time.Hour), Kind: awa.EventOnline, NodeID: 1, Verdict: awa.Online}
	unjudged := awa.Event{At: n.Since, Kind: awa.EventKind(awa.Unjudged), NodeID: 1, Verdict: awa.Unjudged}
	twoHours := awa.Seconds(2 * time.Hour)
	for name, all := range map[string][]awa.Event{"without an event": {online}, "with an event": {online, unjudged}} {
		sum := tally{now: now, spansFrom: now, nodes: map[uint64]*timeline{}}
		for _, e := range all {
			sum.add(e)
		}
		if got := sum.finish(n).uptime[0]; got != (awa.Uptime{Online: twoHours, Watched: twoHours}) {
			t.Errorf("%s: got %+v, want two hours of each", name, got)
		}
	}
}
