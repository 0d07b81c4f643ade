package events

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestTally_plannedAndUnplanned(t *testing.T) {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	minutes := func(n int) awa.Seconds { return awa.Seconds(time.Duration(n) * time.Minute) }
	at := func(minute int, e awa.Event) awa.Event {
		e.At = start.Add(time.Duration(minutes(minute)))
		e.NodeID = 1
		return e
	}
	stopped := func(why awa.StopReason) awa.Event { return awa.Event{Kind: awa.EventStopped, StopReason: why} }
	offline := awa.Event{Kind: awa.EventOffline, Verdict: awa.Offline}
	online := awa.Event{Kind: awa.EventOnline, Verdict: awa.Online}
	maintenance := awa.Event{Kind: awa.EventMaintenance}
	for name, c := range map[string]struct {
		events []awa.Event
		want   string // planned, unplanned, crashes, kills
	}{
		"a crash": {[]awa.Event{at(10, offline), at(14, awa.Event{Verdict: awa.Online, Crashed: true})}, "0s 4m0s 1 0"},
		"a killed agent": {
			[]awa.Event{at(10, awa.Event{Verdict: awa.Online, Away: minutes(1), Killed: &awa.Kill{}})}, "0s 1m0s 0 1"},
		"a reboot, then an outage": {
			[]awa.Event{at(10, stopped(awa.StopReboot)), at(10, offline), at(14, online), at(15, offline), at(16, online)},
			"4m0s 1m0s 0 0"},
		"an overdue reboot": {[]awa.Event{at(10, stopped(awa.StopReboot)), at(10, offline), at(30, online)}, "15m0s 5m0s 0 0"},
		"a reboot between two checks": {
			[]awa.Event{at(10, awa.Event{Verdict: awa.Online, Away: minutes(1), StopReason: awa.StopReboot})}, "1m0s 0s 0 0"},
		"a stop that a released version recorded": {[]awa.Event{at(10, stopped("")), at(10, offline)}, "50m0s 0s 0 0"},
		"a goodbye from another agent": {
			[]awa.Event{at(10, awa.Event{Verdict: awa.Offline, StopReason: awa.StopShutdown})}, "50m0s 0s 0 0"},
		"a maintenance during an outage": {
			[]awa.Event{at(10, offline), at(12, maintenance), at(20, awa.Event{Kind: awa.EventMaintenanceEnded, Lasted: minutes(8)}),
				at(21, online)},
			"8m0s 3m0s 0 0"},
		"a stop during a maintenance": {
			[]awa.Event{at(5, maintenance), at(10, stopped(awa.StopService)), at(10, offline), at(14, online),
				at(20, awa.Event{Kind: awa.EventMaintenanceEnded, Lasted: minutes(15)})},
			"4m0s 0s 0 0"},
		"a maintenance whose end was missed": {
			[]awa.Event{at(5, maintenance), at(20, awa.Event{Kind: awa.EventWatching, Lasted: minutes(10)}), at(50, offline)},
			"0s 10m0s 0 0"},
	} {
		now := start.Add(time.Hour)
		sum := tally{now: now, spansFrom: now, nodes: map[uint64]*timeline{}}
		sum.add(at(0, online))
		for _, e := range c.events {
			sum.add(e)
		}
		u := sum.finish(awa.NodeStatus{Node: awa.Node{ID: 1}}).uptime[0]
		if got := fmt.Sprint(time.Duration(u.Planned), time.Duration(u.Unplanned), u.Crashes, u.Kills); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
