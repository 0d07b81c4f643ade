package report_test

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
)

// Every kind of event reads as a sentence.
func TestEventText(t *testing.T) {
	disk := awa.CheckResult{Name: "disk"}.Code()
	hour := awa.Seconds(time.Hour)
	for want, e := range map[string]awa.Event{
		"db1 is offline after 1 h online: connect: no answer within 1s": {Kind: awa.EventOffline, Lasted: hour,
			Before: awa.Online, Verdict: awa.Offline, Why: "connect: no answer within 1s"},
		"db1 is online after 1 h offline":     {Kind: awa.EventOnline, Lasted: hour, Before: awa.Offline},
		"db1 is unreachable after 1 h online": {Kind: awa.EventUnreachable, Lasted: hour, Before: awa.Online},
		"db1 is not answering as expected":    {Kind: awa.EventMismatch},
		"db1 rebooted unexpectedly after 1 h away: " + say.Crashed.Why(): {Kind: awa.EventRebooted, Away: hour, Crashed: true,
			Why: "its server rebooted unexpectedly (crash or power loss)"},
		"db1 restarted its agent after 12 s away": {Kind: awa.EventRestarted, Away: awa.Seconds(12 * time.Second), Lasted: hour,
			Why: "its agent was restarted"},
		"db1 restarted its agent: its agent crashed": {Kind: awa.EventRestarted, Killed: &awa.Kill{},
			Why: "its agent crashed"},
		"db1 is offline: web1 can't reach it":              {Kind: awa.EventOffline, Detail: "web1 can't reach it"},
		"db1 rebooted after 1 h away":                      {Kind: awa.EventRebooted, Away: hour},
		"db1 stopped: by systemd":                          {Kind: awa.EventStopped, Why: "by systemd"},
		"db1 stopped: its agent was stopped":               {Kind: awa.EventStopped, Why: "by a signal"},
		"db1 keeps " + diagnosis.GoingOffline:              {Kind: awa.EventFlapping},
		"db1 is no longer flapping":                        {Kind: awa.EventSettled},
		"db1 is under maintenance: until 19:00 (by x)":     {Kind: awa.EventMaintenance, Why: "until 19:00", By: "x"},
		"db1 is out of maintenance":                        {Kind: awa.EventMaintenanceEnded},
		"db1 joined: at 10.0.0.1:25483 (by agent db1)":     {Kind: awa.EventJoined, Why: "at 10.0.0.1:25483", By: "agent db1"},
		"db1 was added":                                    {Kind: awa.EventJoined, Added: true},
		"db1 was removed (by root@web1)":                   {Kind: awa.EventRemoved, By: "root@web1"},
		say.DiskFull.Headline("db1") + " (DISK_FULL): 0 B": {Kind: awa.EventRaised, Code: awa.DiskFull, Why: "0 B"},
		say.DiskFull.End("db1") + " (DISK_FULL)":           {Kind: awa.EventCleared, Code: awa.DiskFull},
		"db1 started monitoring":                           {Kind: awa.EventWatching, Why: "for the first time"},
		"db1 started monitoring again after a gap of 1 h":  {Kind: awa.EventWatching, Why: "again", Lasted: hour},
		"db1 new in 0.9":                                   {Kind: "new_in_0.9"},

		"db1 is offline: no answer": {Kind: awa.EventOffline, Why: "connect: no answer within 1s",
			Detail: "no answer"},

		say.Check("disk", awa.CheckCritical).Headline("db1") + ": curl: (7)": {Kind: awa.EventRaised, Code: disk,
			Why: "critical: curl: (7)"},
		say.Check("disk", awa.CheckUnknown).Headline("db1"): {Kind: awa.EventRaised, Code: disk, State: awa.CheckUnknown,
			Why: "unknown: "},
		say.Check("disk", awa.CheckOK).End("db1") + " after 1 h": {Kind: awa.EventCleared, Code: disk, Lasted: hour},
	} {
		e.Node = "db1"
		if got := report.EventText(e); got != want {
			t.Errorf("%s: %q, want %q", e.Kind, got, want)
		}
	}
	if got := report.EventText(awa.Event{Kind: awa.EventOffline, Node: "a|b", Why: "x\ny|z"}); got != "a|b is offline: x y|z" {
		t.Errorf("EventText = %q, want %q", got, "a/b is offline: x y/z")
	}
}

// Simultaneous events of several nodes are merged, and health codes that need no action are omitted.
func TestHappenings(t *testing.T) {
	at := func(s int) time.Time { return now.Add(time.Duration(s) * time.Second) }
	var got []string
	for _, h := range report.Happenings([]awa.Event{
		{At: at(261), Kind: awa.EventOffline, NodeID: 3, Node: "n3"},
		{At: at(260), Kind: awa.EventOffline, NodeID: 4, Node: "n4"},
		{At: at(201), Kind: awa.EventOffline, NodeID: 5, Node: "n5"},
		{At: at(90), Kind: awa.EventRaised, Code: awa.DiskFull, Node: "n1", NodeID: 1},
		{At: at(80), Kind: awa.EventRaised, Code: awa.LastMajority},
		{At: at(71), Kind: awa.EventOffline, NodeID: 2, Node: "n2", Why: "no answer"},
		{At: at(70), Kind: awa.EventOffline, NodeID: 1, Node: "n1", Why: "no answer"},
		{At: at(60), Kind: awa.EventOnline, NodeID: 1, Node: "n1"},
		{At: at(5), Kind: awa.EventOnline, NodeID: 2, Node: "n2"},
		{At: at(4), Kind: awa.EventJoined, NodeID: 2, Node: "n2", Why: "at 10.0.0.2:25483"},
		{At: at(0), Kind: awa.EventJoined, NodeID: 1, Node: "n1", Why: "at 10.0.0.1:25483"},
		{At: at(0), Kind: awa.EventJoined, NodeID: 6, Node: "t1", Added: true},
		{At: at(0), Kind: awa.EventJoined, NodeID: 7, Node: "t2", Added: true},
	}) {
		got = append(got, h.Subject+"|"+h.Text)
	}
	want := []string{"n3 and n4|are offline", "n5|is offline", "|" + say.DiskFull.Headline("n1") + " (DISK_FULL)",
		"n1 and n2|are offline: no answer",
		"n1|is online", "n1 and n2|joined", "t1 and t2|were added"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
