package events_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// The events of these tests are of node 1, in the hour from start.
var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func minutes(n int) awa.Seconds { return awa.Seconds(time.Duration(n) * time.Minute) }

func minute(n int) time.Time { return start.Add(time.Duration(n) * time.Minute) }

func at(n int, e awa.Event) awa.Event {
	e.At = minute(n)
	e.NodeID = 1
	return e
}

// logOf returns a Log with some events, whose ids start at first.
func logOf(now time.Time, first uint64, all ...awa.Event) *events.Log {
	all = slices.Clone(all)
	for i := range all {
		all[i].ID = first + uint64(i)
	}
	return events.New(&fakeStore{all: all}, func() time.Time { return now }, slog.New(slog.DiscardHandler))
}

func historyOf(t *testing.T, l *events.Log, n awa.NodeStatus, q events.Query) events.NodeHistory {
	t.Helper()
	n.Node.ID = 1
	h, err := l.History([]awa.NodeStatus{n}, q)
	testaid.NoError(t, err)
	return h.Nodes[1]
}

var (
	offline  = awa.Event{Kind: awa.EventOffline, Verdict: awa.Offline, Cause: "no_answer", Detail: "no answer"}
	online   = awa.Event{Kind: awa.EventOnline, Verdict: awa.Online}
	lastHour = events.Query{Period: time.Hour, Spans: 100, Outages: 100}
)

// spansText returns each span's kind and its first minute.
func spansText(spans []events.Span) string {
	names := []string{"unwatched", "online", "problem", "maintenance", "planned", "down", "crashed", "flapping"}
	var words []string
	for _, s := range spans {
		words = append(words, fmt.Sprint(names[s.Kind], " ", s.From.Sub(start).Minutes()))
	}
	return strings.Join(words, ", ")
}

func outagesText(all []awa.Outage) string {
	var words []string
	for _, o := range all {
		text := fmt.Sprint(o.Kind, " ", time.Duration(o.Lasted).Minutes(), " ", o.Text())
		if o.Ongoing {
			text += " (ongoing)"
		}
		words = append(words, text)
	}
	return strings.Join(words, " | ")
}

func TestHistory_spansAndOutages(t *testing.T) {
	stopped := func(why awa.StopReason) awa.Event { return awa.Event{Kind: awa.EventStopped, StopReason: why} }
	until := func(n int) awa.Event {
		return awa.Event{Kind: awa.EventMaintenance, Until: minute(n), Reason: "disks", By: "ann"}
	}
	ended := func(n int) awa.Event { return awa.Event{Kind: awa.EventMaintenanceEnded, Lasted: minutes(n)} }
	watching := func(gap int) awa.Event { return awa.Event{Kind: awa.EventWatching, Lasted: minutes(gap)} }
	flapping := func(kind awa.EventKind, away int) awa.Event {
		return awa.Event{Kind: kind, Verdict: awa.Online, Away: minutes(away)}
	}
	released := func(why string) awa.Event { return awa.Event{Kind: awa.EventOffline, Verdict: awa.Offline, Why: why} }
	rebooted := awa.Event{Kind: awa.EventRebooted, Verdict: awa.Online}
	crashed := awa.Event{Kind: awa.EventRebooted, Verdict: awa.Online, Crashed: true}
	unreachable := awa.Event{Kind: awa.EventUnreachable, Verdict: awa.Unreachable}
	soonOnline := at(30, online)
	soonOnline.At = soonOnline.At.Add(3 * time.Second)
	for name, c := range map[string]struct {
		events         []awa.Event
		status         awa.NodeStatus
		spans, outages string // after the first span, which is online
		sums           string // watched, planned and unplanned minutes, crashes, kills
	}{
		"a crash": {events: []awa.Event{at(10, offline), at(14, crashed)}, sums: "60 0 4 1 0",
			spans: "crashed 10, online 14", outages: "unplanned 4 unexpected reboot: crash or power loss"},
		"a crash of this agent's server": {events: []awa.Event{at(14, watching(4)), at(14, crashed)}, sums: "60 0 4 1 0",
			spans: "crashed 10, online 14", outages: "unplanned 4 unexpected reboot: crash or power loss"},
		"a killed agent": {
			events: []awa.Event{at(10, awa.Event{Kind: awa.EventRestarted, Verdict: awa.Online, Away: minutes(1),
				Killed: &awa.Kill{Result: "oom-kill"}})}, sums: "60 0 1 0 1",
			spans: "down 9, online 10", outages: "unplanned 1 its agent was killed (out of memory)"},
		"a reboot, then an outage": {
			events: []awa.Event{at(10, stopped(awa.StopReboot)), at(10, offline), at(14, rebooted), at(15, offline)},
			spans:  "planned 10, online 14, down 15", sums: "60 4 45 0 0",
			outages: "unplanned 45 no answer (ongoing) | planned 4 reboot"},
		"an overdue reboot": {events: []awa.Event{at(10, stopped(awa.StopReboot)), at(10, offline), at(30, rebooted)},
			spans: "planned 10, down 25, online 30", outages: "unplanned 20 not back from its reboot in time", sums: "60 15 5 0 0"},
		"a reboot between two checks": {
			events: []awa.Event{at(10, awa.Event{Verdict: awa.Online, Away: minutes(1), StopReason: awa.StopReboot})},
			spans:  "planned 9, online 10", outages: "planned 1 reboot", sums: "60 1 0 0 0"},
		"a goodbye from another agent": {
			events: []awa.Event{at(10, awa.Event{Verdict: awa.Offline, StopReason: awa.StopShutdown})},
			spans:  "planned 10", outages: "planned 50 shutdown (ongoing)", sums: "60 50 0 0 0"},
		"a goodbye long before the outage": {events: []awa.Event{at(10, stopped(awa.StopService)), at(50, offline)},
			spans: "down 50", outages: "unplanned 10 no answer (ongoing)", sums: "60 0 10 0 0"},
		"an outage through a gap": {events: []awa.Event{at(10, offline), at(30, watching(10)), at(40, online)},
			spans: "down 10, unwatched 20, down 30, online 40", outages: "unplanned 20 no answer", sums: "50 0 20 0 0"},
		"unreachable around a death": {spans: "down 20, online 30", outages: "unplanned 10 no answer", sums: "60 0 10 0 0",
			events: []awa.Event{at(10, unreachable), at(20, offline), at(30, unreachable)}},
		"cut off": {spans: "unwatched 10, online 21", sums: "49 0 0 0 0", events: []awa.Event{at(10, offline), at(20, online),
			at(21, awa.Event{Kind: awa.EventWatching, Cause: "cut_off", Lasted: minutes(11)})}},
		"not checked": {events: []awa.Event{at(10, awa.Event{Verdict: awa.Unjudged})}, spans: "unwatched 10", sums: "10 0 0 0 0"},
		"not checked, without an event": {spans: "unwatched 10", sums: "10 0 0 0 0",
			status: awa.NodeStatus{Verdict: awa.Unjudged, Symptom: awa.CauseCantPing, Since: minute(10)}},
		"a clock that was set back": {events: []awa.Event{at(40, offline), at(20, online), at(30, offline), at(31, online)},
			spans: "down 30, online 31", outages: "unplanned 1 no answer", sums: "60 0 1 0 0"},

		"a maintenance during an outage": {
			events: []awa.Event{at(10, offline), at(12, until(20)), at(20, ended(8)), at(21, online)},
			spans:  "down 10, online 21", sums: "60 0 11 0 0",
			outages: `unplanned 11 no answer`},
		"a maintenance that expired in a gap": {events: []awa.Event{at(5, until(15)), at(20, watching(10)), at(50, offline)},
			spans: "maintenance 5, unwatched 15, online 20, down 50", sums: "45 0 10 0 0",
			outages: `unplanned 10 no answer (ongoing) | maintenance 10 "disks", set by ann`},
		"an extended maintenance through two gaps": {
			events: []awa.Event{at(5, until(10)), at(6, offline), at(8, until(28)), at(15, watching(3)), at(30, watching(5)),
				soonOnline},
			spans: "maintenance 5, unwatched 28, online 30.05", outages: `maintenance 23 "disks", set by ann`,
			sums: "34.95 0 0 0 0"},
		"a maintenance whose start was dropped": {events: []awa.Event{at(10, offline), at(20, online), at(30, ended(25))},
			spans: "maintenance 5, online 30", outages: "maintenance 25 no reason given", sums: "35 0 0 0 0"},
		"flapping": {
			events: []awa.Event{at(10, flapping(awa.EventFlapping, 0)), at(20, until(30)), at(20, flapping(awa.EventFlapping, 3)),
				at(30, ended(10)), at(30, flapping(awa.EventFlapping, 9)), at(40, flapping(awa.EventSettled, 10))},
			spans: "flapping 10, maintenance 20, flapping 30, online 40", sums: "50 0 4 0 0",
			outages: `unplanned 1 kept going offline | maintenance 10 "disks", set by ann | unplanned 3 kept going offline`},

		"released: flapping into a maintenance": {
			events: []awa.Event{at(10, flapping(awa.EventFlapping, 0)), at(20, until(30)), at(30, ended(10)),
				at(35, flapping(awa.EventSettled, 8))},
			spans: "flapping 10, maintenance 20, flapping 30, online 35", sums: "50 0 0 0 0",
			outages: `unplanned 0 kept going offline | maintenance 10 "disks", set by ann | unplanned 0 kept going offline`},
		"released: a maintenance that was extended without an event": {
			events: []awa.Event{at(5, awa.Event{Kind: awa.EventMaintenance, Why: "until 2026-03-01T12:10:00Z: a: b"}),
				at(15, watching(3)), at(30, watching(5))},
			status: awa.NodeStatus{Node: awa.Node{Maintenance: "2026-03-01T12:28:00Z"}},
			spans:  "maintenance 5, unwatched 28, online 30", outages: `maintenance 23 "a: b"`, sums: "35 0 0 0 0"},
		"released: a reboot": {
			events: []awa.Event{at(10, released("its agent was stopped (by systemd, the machine is rebooting)")), at(14, rebooted)},
			spans:  "planned 10, online 14", outages: "planned 4 reboot", sums: "60 4 0 0 0"},
		"released: a restart between two checks": {
			events: []awa.Event{at(10, awa.Event{Kind: awa.EventStopped, Why: "by systemd"}),
				at(11, awa.Event{Kind: awa.EventRestarted, Verdict: awa.Online, Away: minutes(2)})},
			spans: "planned 9, online 11", outages: "planned 2 agent stopped", sums: "60 2 0 0 0"},
		"released: causes": {
			events: []awa.Event{at(10, released("connect: no answer within 2s, 3 others do not see it either")), at(11, online),
				at(20, released("the host answers, its agent is not running (connection refused)")), at(21, online),
				at(30, released("resolve: no such host, 1 other does not see it either")), at(31, online),
				at(40, released("tls: odd")), at(41, online)},
			spans: "down 10, online 11, down 20, online 21, down 30, online 31, down 40, online 41", sums: "60 0 4 0 0",
			outages: "unplanned 1 tls: odd | unplanned 1 " + say.Of(diagnosis.NameUnknown).Why() + " | unplanned 1 " +
				say.AgentDown.Why() + " | unplanned 1 " + say.NoAnswer.Why()},
	} {
		t.Run(name, func(t *testing.T) {
			h := historyOf(t, logOf(minute(60), 1, append([]awa.Event{at(0, online)}, c.events...)...), c.status, lastHour)
			if got := spansText(h.Spans); got != "online 0, "+c.spans {
				t.Errorf("the spans are %s, want online 0, %s", got, c.spans)
			}
			if got := outagesText(h.Outages); got != c.outages || h.Counts.Total() != len(h.Outages) {
				t.Errorf("the outages are %s (%+v), want %s", got, h.Counts, c.outages)
			}
			u := h.Uptime
			got := fmt.Sprint(time.Duration(u.Watched).Minutes(), time.Duration(u.Planned).Minutes(),
				time.Duration(u.Unplanned).Minutes(), u.Crashes, u.Kills)
			if got != c.sums {
				t.Errorf("the sums are %s, want %s", got, c.sums)
			}
		})
	}
}

// A maintenance that is older than all events covers the whole record.
func TestHistory_oldMaintenance(t *testing.T) {
	n := awa.NodeStatus{Verdict: awa.Offline, Since: start.AddDate(-1, 0, 0),
		Node: awa.Node{Maintenance: "2027-01-01T00:00:00Z"}}
	h := historyOf(t, logOf(minute(60), 500, at(30, awa.Event{Kind: awa.EventWatching, Lasted: minutes(1)})), n, lastHour)
	if want := (awa.Uptime{Maintenance: awa.Seconds(events.MaxAge)}); h.Uptimes[3] != want {
		t.Errorf("got %+v, want %+v", h.Uptimes[3], want)
	}
}

func TestHistory_problems(t *testing.T) {
	raised := func(code awa.HealthCode, state awa.CheckState) awa.Event {
		return awa.Event{Kind: awa.EventRaised, Code: code, State: state}
	}
	disk := awa.CheckResult{Name: "disk"}.Code()
	l := logOf(minute(60), 1, at(0, online), at(1, raised(awa.ClockSkew, "")), at(2, raised(awa.UnexpectedReboot, "")),
		at(10, raised(awa.PacketLoss, "")), at(20, raised(disk, awa.CheckWarning)), at(30, raised(disk, awa.CheckCritical)),
		at(35, awa.Event{Kind: awa.EventCleared, Code: awa.PacketLoss}), at(40, offline), at(50, online))
	q := lastHour
	q.Days = true
	h := historyOf(t, l, awa.NodeStatus{}, q)
	if got, want := spansText(h.Spans), "online 0, problem 10, problem 30, down 40, problem 50"; got != want {
		t.Fatalf("the spans are %s, want %s", got, want)
	}
	if s := h.Spans[2]; h.Spans[1].Code != awa.PacketLoss || s.Code != disk || s.Severity != awa.SeverityCritical {
		t.Errorf("the spans are %+v", h.Spans)
	}
	want := events.CodeTimes{Raised: minute(20), Changed: minute(30), First: awa.CheckWarning, State: awa.CheckCritical}
	if h.Codes[disk] != want || h.Codes[awa.PacketLoss] != (events.CodeTimes{Cleared: minute(35)}) {
		t.Errorf("the codes are %+v", h.Codes)
	}
	if day := h.Days[0]; day.Problem != 40*time.Minute || day.Code != disk || day.Down() != 10*time.Minute {
		t.Errorf("the day is %+v", day)
	}
}

// Limits cut the oldest, count what they cut, and change no sum.
func TestHistory_limits(t *testing.T) {
	var all []awa.Event
	for i := range 30 {
		all = append(all, at(2*i, online), at(2*i+1, offline))
	}
	q := events.Query{Period: 2 * time.Hour, Spans: 3, Outages: 2, Events: 7, Days: true}
	history, err := logOf(minute(60), 1, all...).History([]awa.NodeStatus{{Node: awa.Node{ID: 1}}}, q)
	testaid.NoError(t, err)
	h := history.Nodes[1]
	if got := spansText(h.Spans); got != "down 57, online 58, down 59" || h.CutSpans != 58 {
		t.Errorf("the spans are %s, and %d more", got, h.CutSpans)
	}
	if len(h.Outages) != 2 || !h.Outages[0].Ongoing || h.Counts.Unplanned != 30 || h.Days[0].Down() != 30*time.Minute {
		t.Errorf("the outages are %+v of %+v, and the days %+v", h.Outages, h.Counts, h.Days)
	}
	if l := history.Latest; len(l) != 7 || l[0].ID != 60 || l[6].ID != 54 || history.EarlierEvents != 53 {
		t.Errorf("the events are %v, and %d more", l, history.EarlierEvents)
	}
	if !history.Begins.Equal(start) || !h.Begins.Equal(start) {
		t.Errorf("the record begins at %v, and the node's record at %v", history.Begins, h.Begins)
	}
}

// Days follow the agent's zone, even if summer time shortens one or skips its midnight.
func TestHistory_days(t *testing.T) {
	for name, day := range map[string]int{"Europe/Berlin": 29, "America/Havana": 8} {
		zone, err := time.LoadLocation(name)
		testaid.NoError(t, err)
		now := time.Date(2026, 3, day+1, 6, 0, 0, 0, zone)
		n := awa.NodeStatus{Verdict: awa.Offline, Since: now.AddDate(0, 0, -10)}
		var got []string
		for _, d := range historyOf(t, logOf(now, 1), n, events.Query{Period: 48 * time.Hour, Days: true}).Days {
			got = append(got, fmt.Sprint(d.Start.Day()-day, d.Down().Hours()))
		}
		if want := []string{"-1 24", "0 23", "1 6"}; !slices.Equal(got, want) {
			t.Errorf("%s: the days are %q, want %q", name, got, want)
		}
	}
}

// An event counts before it is stored, and only once while it is being stored.
func TestHistory_pending(t *testing.T) {
	l := logOf(minute(60), 1, at(0, online), at(10, offline))
	l.Add(at(10, offline), at(20, online))
	h, err := l.History([]awa.NodeStatus{{Node: awa.Node{ID: 1}}}, events.Query{Period: time.Hour, Events: 9})
	if err != nil || len(h.Latest) != 3 || h.Nodes[1].Uptime.Down() != 10*time.Minute {
		t.Errorf("got %+v (%v)", h, err)
	}
}

// The agent's computer sleeps while a node is away.
func TestHistory_leavesOutAPause(t *testing.T) {
	now := start
	log := events.New(&fakeStore{}, func() time.Time { return now }, slog.New(slog.DiscardHandler))
	recorder := events.NewRecorder(&list{List: awa.NewList()}, log)
	recorder.Begin("web1")
	recorder.LoadActive()
	sweep := func(n int, changes ...awa.Event) {
		now = minute(n)
		log.Add(changes...)
		recorder.Swept(awa.ClusterStatus{}, nil, time.Minute)
	}
	sweep(0, at(0, online))
	sweep(1, at(1, offline))
	sweep(2)
	sweep(59, at(59, online))
	now = minute(60)
	got := spansText(historyOf(t, log, awa.NodeStatus{Verdict: awa.Online}, lastHour).Spans)
	if want := "online 0, down 1, unwatched 2, online 59"; got != want {
		t.Errorf("the spans are %q, want %q", got, want)
	}
}

func TestHistory_hasNoOutageBeforeANewNodeWasOnline(t *testing.T) {
	log := logOf(minute(60), 1, at(0, awa.Event{Kind: awa.EventJoined}), at(1, offline), at(10, online), at(20, offline),
		at(25, online))
	h := historyOf(t, log, awa.NodeStatus{}, lastHour)
	if h.Uptime.Down() != 5*time.Minute || len(h.Outages) != 1 {
		t.Errorf("got %+v with %s, want only the second outage", h.Uptime, outagesText(h.Outages))
	}
}

func TestHistory_countsACrashThatSeemsToPrecedeTheFirstAnswer(t *testing.T) {
	crashed := awa.Event{Kind: awa.EventRebooted, Verdict: awa.Online, Crashed: true}
	log := logOf(minute(60), 1, at(0, awa.Event{Kind: awa.EventJoined}), at(1, online),
		at(11, awa.Event{Kind: awa.EventWatching, Lasted: minutes(10)}), at(11, crashed))
	if h := historyOf(t, log, awa.NodeStatus{}, lastHour); h.Uptime.Down() != 10*time.Minute {
		t.Errorf("got %+v, want the time of the crash", h.Uptime)
	}
}
