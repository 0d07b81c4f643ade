package cli

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"are-we-alive/agent/availability"
	"are-we-alive/agent/events"
	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestEventTable_keepsItsColumns(t *testing.T) {
	var out strings.Builder
	var rows eventTable
	for _, name := range []string{"cache-37.fra1.example.com", "db1", strings.Repeat("x", awa.MaxName)} {
		events := []awa.Event{{Node: "web1", Kind: awa.EventOffline}, {Node: name, Kind: awa.EventOffline}}
		testaid.NoError(t, rows.print(&out, events))
	}
	want := 0
	for line := range strings.Lines(out.String()) {
		if strings.HasPrefix(line, "When") {
			want = strings.Index(line, "Event")
		} else if got := strings.Index(line, "offline"); got != want {
			t.Errorf("print puts the event in column %d, want %d: %q", got, want, line)
		}
	}
	if got := strings.Count(out.String(), "When"); got != 2 {
		t.Errorf("print wrote %d headers, want 2:\n%s", got, &out)
	}
}

func TestPercent(t *testing.T) {
	for want, s := range map[string]awa.Uptime{
		"-": {}, "100.000 %": {Online: 5, Watched: 5}, "0.000 %": {Watched: 5}, "50.000 %": {Online: 1, Watched: 2},
		"99.999 %": {Online: 1e15 - 1, Watched: 1e15}, "66.666 %": {Online: 2, Watched: 3},
	} {
		if got := percent(s); got != want {
			t.Errorf("%v is %s, want %s", s, got, want)
		}
	}
}

// The tables fit into 80 columns with the widest figures.
func TestPrintAvailability(t *testing.T) {
	long := awa.Seconds(24*time.Hour - time.Minute)
	whole := awa.Uptime{Online: long, Watched: long}
	eventful := awa.Uptime{Online: long, Watched: 3 * long, Planned: long, Unplanned: long, Maintenance: long, Crashes: 2,
		CutOff: long}
	var out strings.Builder
	testaid.NoError(t, printAvailability(&out, []awa.NodeAvailability{
		{Name: "prod-db-replica", Uptimes: []awa.Uptime{whole, whole, whole}},
		{Name: "web1", Uptimes: []awa.Uptime{{}, whole, eventful}},
	}))
	const want = `Name             24h        7d         30d        Seen  Planned      Unplanned
prod-db-replica  100.000 %  100.000 %  100.000 %  23 h  -            -
web1             -          100.000 %  33.333 %   2 d   23 h 59 min  23 h 59 min

Name  Maintenance  Crashes  Agent killed  Cut off
web1  23 h 59 min  2        -             23 h 59 min
`
	if out.String() != want || strings.Index(want, "\n") > 80 {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestFigures_recorders_noneIsTheCustomers(t *testing.T) {
	f := figures{isByLabel: true, Records: []string{"mon", "mail"}}
	if got := f.recorders(); !slices.Equal(got, []string{"2 servers"}) {
		t.Errorf("got %q, want 2 servers", got)
	}
}

func TestFigures_printNotes(t *testing.T) {
	f := figures{Records: []string{"mon", "acme1", "mail"}, Unanswered: []string{"files"},
		Nodes: []awa.NodeAvailability{{Name: "acme1", Uptimes: []awa.Uptime{{CutOff: 1}}}}}
	for isByLabel, want := range map[bool]string{false: "mon, acme1 and mail.", true: "acme1 and 2 other servers."} {
		f.isByLabel = isByLabel
		var out strings.Builder
		testaid.NoError(t, f.printNotes(&out))
		for _, part := range []string{"Cut off is time", "These figures come from the records of " + want, "answer: files."} {
			if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), part) {
				t.Errorf("got\n%swant %q", &out, part)
			}
		}
	}
}

func TestEventsCmd_print(t *testing.T) {
	at := time.Date(2026, 11, 25, 12, 3, 4, 0, time.Local)
	for want, e := range map[string]awa.Event{
		"2026-11-25 12:03:04  web2             offline            4 min 12 s online        no answer\n": {Kind: awa.EventOffline,
			Node: "web2", Before: awa.Online, Lasted: awa.Seconds(252 * time.Second), Why: "no answer"},
		"2026-11-25 12:03:04  web2             restarted          3.5 s down               its agent was restarted\n": {
			Kind: awa.EventRestarted, Node: "web2", Lasted: awa.Seconds(time.Hour),
			Away: awa.Seconds(3500 * time.Millisecond), Why: "its agent was restarted"},
		"2026-11-25 12:03:04  web2             restarted\n": {Kind: awa.EventRestarted, Node: "web2", Before: awa.Online,
			Lasted: awa.Seconds(time.Hour)},
		"2026-11-25 12:03:04  web2             rebooted           1 h offline\n": {Kind: awa.EventRebooted, Node: "web2",
			Before: awa.Offline, Lasted: awa.Seconds(time.Hour)},
		"2026-11-25 12:03:04  web2             maintenance ended  2 h maintenance          (by ops@web1)\n": {
			Kind: awa.EventMaintenanceEnded, Node: "web2", Lasted: awa.Seconds(2 * time.Hour), By: "ops@web1"},
		"2026-11-25 12:03:04                   raised                                      NO_LEADER: there is none\n": {
			Kind: awa.EventRaised, Code: awa.NoLeader, Why: "there is none"},
		"2026-11-25 12:03:04  web2             watching           1 h gap\n": {Kind: awa.EventWatching, Node: "web2",
			Lasted: awa.Seconds(time.Hour)},
		"2026-11-25 12:03:04  web2             added\n":  {Kind: awa.EventJoined, Node: "web2", Added: true},
		"2026-11-25 12:03:04  web2             online\n": {Kind: awa.EventOnline, Node: "web2"},
		"2026-11-25 12:03:04  web2             offline                                     a\\u001b[31m\n": {
			Kind: awa.EventOffline, Node: "web2", Why: "a\x1b[31m"},
	} {
		e.At = at
		var out strings.Builder
		if err := (&eventTable{nodeColumn: minNodeColumn}).print(&out, []awa.Event{e}); err != nil || out.String() != want {
			t.Errorf("%q, %v\nwant %q", out.String(), err, want)
		}
	}
}

// unorderedAgent is an agent that recorded its events in a different order than they happened.
type unorderedAgent struct {
	server.Agent
	events []awa.Event
}

func (l unorderedAgent) Self() awa.Self { return awa.Self{Cluster: "c"} }

func (l unorderedAgent) Events(q awa.EventQuery) (awa.EventSet, error) {
	through := min(q.After+1, uint64(len(l.events)))
	return awa.EventSet{Agent: "web1", Through: through, Newest: uint64(len(l.events)), Events: l.events[q.After:through]}, nil
}

func TestEvents_order(t *testing.T) {
	agent := unorderedAgent{}
	for i, minutes := range []int{3, 1, 2} {
		agent.events = append(agent.events, awa.Event{ID: uint64(i + 1), Kind: awa.EventOnline, NodeID: 1,
			Node: fmt.Sprint("after", minutes), At: time.Now().Add(time.Duration(minutes) * time.Minute)})
	}
	addr := testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: slog.New(slog.DiscardHandler)}))
	for _, more := range [][]string{nil, {"-o", "json"}} {
		out, errs := &bytes.Buffer{}, &bytes.Buffer{}
		code := run(t.Context(), append([]string{"events", "--agent", addr}, more...), nil, out, errs)
		if code != 0 || !regexp.MustCompile(`(?s)after1.*after2.*after3`).MatchString(out.String()) {
			t.Errorf("exit code %d:\n%s%s", code, out, errs)
		}
	}
}

// noonIn returns noon of a day of 2026 in a zone.
func noonIn(t *testing.T, zone string, month time.Month, day int) time.Time {
	t.Helper()
	location, err := time.LoadLocation(zone)
	testaid.NoError(t, err)
	return time.Date(2026, month, day, 12, 0, 0, 0, location)
}

func TestParseTime(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "0001-01-01T00:00:00Z",
		"90m":                       "2026-11-25T10:30:00+01:00",
		"1d12h":                     "2026-11-24T00:00:00+01:00",
		"7d":                        "2026-11-18T12:00:00+01:00",
		"2026-10-25":                "2026-10-25T00:00:00+02:00",
		"2026-10-25 03:00":          "2026-10-25T03:00:00+01:00",
		"2026-10-25T01:59:59":       "2026-10-25T01:59:59+02:00",
		"2026-10-25T02:30+01:00":    "2026-10-25T02:30:00+01:00",
		"2026-10-25T00:30:00.5Z":    "2026-10-25T02:30:00.5+02:00",
		"2026-11-20T10:00:00-05:00": "2026-11-20T16:00:00+01:00",
		"01/02/2026":                "is ambiguous: write year, month and day",
		"1.2.26":                    "is ambiguous",
		"2026-11-31":                "the calendar has no 2026-11-31",
	} {
		at, err := parseTime(text, noonIn(t, "Europe/Berlin", time.November, 25))
		got := at.Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
	for _, bad := range []string{"yesterday", "-24h", "24", "d", "-7d", "7.5d", "99999999d", "2026-11-01 25:00"} {
		if at, err := parseTime(bad, time.Now()); err == nil || !strings.Contains(err.Error(), "is not a time: use 24h") {
			t.Errorf("%q is %v, %v", bad, at, err)
		}
	}
}

func TestEventsCmd_period(t *testing.T) {
	const untilNow = "until 2026-11-25 12:00:00 CET +01:00"
	for _, c := range []struct{ since, until, want string }{
		{"2026-10-01", "2026-11-01", "From 2026-10-01 00:00:00 CEST +02:00 until 2026-11-01 00:00:00 CET +01:00"},
		{"2026-11-01", "2026-12-01", "From 2026-11-01 00:00:00 CET +01:00 " + untilNow},
		{"24h", "", "From 2026-11-24 12:00:00 CET +01:00 " + untilNow},
		{"", "2026-10-01", "From 2026-09-01 00:00:00 CEST +02:00 until"},
		{"1d", "2d", "--until (2026-11-23 12:00:00 CET +01:00) must be later than --since (2026-11-24 12:00:00 CET +01:00)"},
		{"2026-11-01", "2026-11-01", "must be later than --since"},
		{"2026-12-01", "2027-01-01", "--since (2026-12-01 00:00:00 CET +01:00) must be in the past"},
		{"0226-11-01", "", "starts before 1970"},
		{"", "soon", `--until: "soon" is not a time`},
	} {
		cmd := eventsCmd{Since: c.since, Until: c.until, Availability: true}
		period, err := cmd.period(noonIn(t, "Europe/Berlin", time.November, 25))
		got := periodText(period)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("--since %q --until %q: got %s, want %s", c.since, c.until, got, c.want)
		}
	}
}

// randomEvents returns the events of nodes 1 to 3 in a period. Node 3 is removed at some time.
func randomEvents(random *rand.Rand, from, to time.Time) (all []awa.Event) {
	upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	removedAt := from.Add(upTo(to.Sub(from)))
	nodes := uint64(3)
	var away awa.Seconds
	for at := from; at.Before(to); at = at.Add(upTo(3 * time.Hour)) {
		away += awa.Seconds(upTo(time.Minute))
		kinds := []awa.Event{
			{Kind: awa.EventOnline, Verdict: awa.Online},
			{Kind: awa.EventOffline, Verdict: awa.Offline},
			{Kind: awa.EventOffline, Verdict: awa.Offline, StopReason: awa.StopReboot},
			{Kind: awa.EventRebooted, Verdict: awa.Online, Crashed: true},
			{Kind: awa.EventRestarted, Verdict: awa.Online, Away: away, Killed: &awa.Kill{}},
			{Kind: awa.EventFlapping, Verdict: awa.Online, Away: away},
			{Kind: awa.EventSettled, Verdict: awa.Online, Away: away},
			{Kind: awa.EventMaintenance, Until: at.Add(upTo(5 * time.Hour))},
			{Kind: awa.EventMaintenanceEnded},
			{Kind: awa.EventWatching, Lasted: awa.Seconds(upTo(time.Hour))},
		}
		e := kinds[random.IntN(len(kinds))]
		e.NodeID = 1 + random.Uint64N(nodes)
		if nodes == 3 && at.After(removedAt) {
			e = awa.Event{Kind: awa.EventRemoved, NodeID: 3}
			nodes--
		}
		e.ID = uint64(len(all) + 1)
		e.At = at
		all = append(all, e)
	}
	return all
}

// figuresOf returns a node's figures by name. The report leaves out a removed node without recorded time.
func figuresOf(t *testing.T, all []awa.Event, now time.Time, id uint64, p events.Period) map[string]awa.Seconds {
	listed := []awa.Node{{ID: 1}, {ID: 2}}
	reader := events.NewReader([]awa.NodeStatus{{Node: listed[0]}, {Node: listed[1]}}, now)
	testaid.NoError(t, reader.AddPages(awa.EventQuery{}, unorderedAgent{events: all}.Events))
	recorded, err := reader.Nodes(p)
	testaid.NoError(t, err)
	node := awa.NodeAvailability{Uptimes: make([]awa.Uptime, 1)}
	q := awa.AvailabilityQuery{Since: []time.Time{p.Since}, Until: p.Until, Outages: true}
	for _, n := range availability.OfOne(recorded, listed, q) {
		if n.ID == id {
			node = n
		}
	}
	u := newReportRow(node, nil, p)
	lengths := map[bool]awa.Seconds{}
	for _, outage := range node.Outages {
		lengths[outage.Planned] += outage.Length
	}
	if lengths[true] != u.Planned || lengths[false] != u.Unplanned {
		t.Errorf("the outages %+v don't add up to %+v", node.Outages, u)
	}
	const each = awa.Seconds(time.Second)
	return map[string]awa.Seconds{"online": u.Online, "planned": u.Planned, "unplanned": u.Unplanned,
		"maintenance": u.Maintenance, "unrecorded": u.Unrecorded,
		"crashes": awa.Seconds(u.Crashes) * each, "kills": awa.Seconds(u.Kills) * each}
}

// Splitting a period in two preserves its totals, and the totals add up to its length. The period is five calendar
// days with a daylight saving time change.
func TestPeriod_adjacentPeriodsAddUp(t *testing.T) {
	changes := []struct {
		day   time.Time
		hours float64 // of the five days
	}{
		{noonIn(t, "Europe/Berlin", time.March, 29), 119},
		{noonIn(t, "Europe/Berlin", time.October, 25), 121},
		{noonIn(t, "America/Havana", time.March, 8), 119},
		{noonIn(t, "America/Havana", time.November, 1), 121},
		{noonIn(t, "Australia/Lord_Howe", time.April, 5), 120.5},
	}
	seen := map[string]awa.Seconds{}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		change := changes[random.IntN(len(changes))]
		date := func(days int) string { return change.day.AddDate(0, 0, days).Format(time.DateOnly) }
		now := change.day.AddDate(0, 0, 5)
		all := randomEvents(random, change.day.AddDate(0, 0, -random.IntN(6)), now)
		middle := []string{
			date(random.IntN(4) - 1),
			fmt.Sprintf("%s %02d:%02d", date(0), 3+random.IntN(21), random.IntN(60)),
			fmt.Sprintf("%dm", 72*60+random.IntN(96*60)),
			all[len(all)/2].At.Format(time.RFC3339Nano), // an event at the boundary counts once
		}[random.IntN(4)]
		if at, _ := parseTime(middle, now); at.After(change.day.AddDate(0, 0, 2)) {
			middle = date(0)
		}
		for id := uint64(1); id <= 3; id++ {
			figures := func(since, until string) map[string]awa.Seconds {
				p, err := (&eventsCmd{Since: since, Until: until, Availability: true}).period(now)
				testaid.NoError(t, err)
				return figuresOf(t, all, now, id, p)
			}
			first := figures(date(-2), middle)
			second := figures(middle, date(3))
			whole := figures(date(-2), date(3))
			for name, want := range whole {
				seen[name] += want
				// The downtime of a flapping node is divided in proportion, and so is rounded.
				off := time.Duration(first[name] + second[name] - want).Abs()
				if off > time.Microsecond || min(first[name], second[name]) < 0 {
					t.Errorf("seed %d, node %d, %s: %d + %d is not %d", seed, id, name, first[name], second[name], want)
				}
			}
			sum := whole["online"] + whole["planned"] + whole["unplanned"] + whole["maintenance"] + whole["unrecorded"]
			if got := time.Duration(sum).Hours(); got != change.hours {
				t.Errorf("seed %d, node %d: the times add up to %v h, want %v", seed, id, got, change.hours)
			}
		}
	}
	for name, sum := range seen {
		if sum == 0 {
			t.Errorf("no seed has %s", name)
		}
	}
}

func TestEventTable_repeatsItsHeaderIfAColumnMoves(t *testing.T) {
	var out strings.Builder
	rows := eventTable{terminal: 80}
	for _, name := range []string{"web1", "db1", "printer", "web1"} {
		testaid.NoError(t, rows.print(&out, []awa.Event{{Node: name, Kind: awa.EventOffline}}))
		testaid.NoError(t, rows.print(&out, nil))
	}
	if got := out.String(); strings.Count(got, "When") != 2 || !strings.HasSuffix(got, "web1     offline\n") {
		t.Errorf("got\n%swant 2 headers, and columns that don't shrink", got)
	}
}

func TestParseTime_dateWithoutMidnight(t *testing.T) {
	for zone, want := range map[string]string{
		"America/Santiago": "2024-09-08T01:00:00-03:00", "Asia/Beirut": "2024-03-31T01:00:00+03:00",
	} {
		location, err := time.LoadLocation(zone)
		if err != nil {
			t.Fatal(err)
		}
		date := want[:len(time.DateOnly)]
		if got, err := parseTime(date, time.Now().In(location)); err != nil || got.Format(time.RFC3339) != want {
			t.Errorf("%s in %s is %v (%v), want %s", date, zone, got, err, want)
		}
	}
}
