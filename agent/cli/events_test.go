package cli

import (
	"bytes"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/api/server"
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

func TestSpanText(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "", time.Millisecond: "100 ms", 320 * time.Millisecond: "300 ms", 9960 * time.Millisecond: "10 s",
		59*time.Second + 900*time.Millisecond: "59 s",
		4*time.Minute + 12*time.Second:        "4 min 12 s", 3 * time.Hour: "3 h", 51*time.Hour + 59*time.Minute: "2 d 3 h",
	} {
		if got := spanText(d); got != want {
			t.Errorf("%v is %q, want %q", d, got, want)
		}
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
	eventful := awa.Uptime{Online: long, Watched: 3 * long, Planned: long, Unplanned: long, Maintenance: long, Crashes: 2}
	var out strings.Builder
	testaid.NoError(t, printAvailability(&out, []awa.NodeUptime{
		{Name: "prod-db-replica", Shares: [3]awa.Uptime{whole, whole, whole}},
		{Name: "web1", Shares: [3]awa.Uptime{{}, whole, eventful}},
	}))
	const want = `Name             24h        7d         30d        Seen  Planned      Unplanned
prod-db-replica  100.000 %  100.000 %  100.000 %  23 h  -            -
web1             -          100.000 %  33.333 %   2 d   23 h 59 min  23 h 59 min

Name  Maintenance  Crashes  Agent killed
web1  23 h 59 min  2        -
`
	if out.String() != want || strings.Index(want, "\n") > 80 {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestEventsCmd_print(t *testing.T) {
	at := time.Date(2026, 11, 25, 12, 3, 4, 0, time.Local)
	for want, e := range map[string]awa.Event{
		"2026-11-25 12:03:04  web2             offline            4 min 12 s   no answer\n": {Kind: awa.EventOffline,
			Node: "web2", Lasted: awa.Seconds(252 * time.Second), Why: "no answer"},
		"2026-11-25 12:03:04  web2             restarted          3.5 s        its agent was restarted\n": {
			Kind: awa.EventRestarted, Node: "web2", Lasted: awa.Seconds(time.Hour),
			Away: awa.Seconds(3500 * time.Millisecond), Why: "its agent was restarted"},
		"2026-11-25 12:03:04  web2             restarted\n": {Kind: awa.EventRestarted, Node: "web2", Before: awa.Online,
			Lasted: awa.Seconds(time.Hour)},
		"2026-11-25 12:03:04  web2             rebooted           1 h\n": {Kind: awa.EventRebooted, Node: "web2",
			Before: awa.Offline, Lasted: awa.Seconds(time.Hour)},
		"2026-11-25 12:03:04  web2             maintenance ended  2 h          (by ops@web1)\n": {Kind: awa.EventMaintenanceEnded,
			Node: "web2", Lasted: awa.Seconds(2 * time.Hour), By: "ops@web1"},
		"2026-11-25 12:03:04                   raised                          NO_LEADER: there is none\n": {Kind: awa.EventRaised,
			Code: awa.NoLeader, Why: "there is none"},
		"2026-11-25 12:03:04  web2             added\n":  {Kind: awa.EventJoined, Node: "web2", Added: true},
		"2026-11-25 12:03:04  web2             online\n": {Kind: awa.EventOnline, Node: "web2"},
		"2026-11-25 12:03:04  web2             offline                         a\\u001b[31m\n": {Kind: awa.EventOffline,
			Node: "web2", Why: "a\x1b[31m"},
	} {
		e.At = at
		var out strings.Builder
		if err := (&eventTable{minNodeColumn}).printRow(&out, e); err != nil || out.String() != want {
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
