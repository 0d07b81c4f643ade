package report_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// rack returns a realistic cluster of n nodes, with names, rack labels and one agent version.
func rack(n int) status {
	st := cluster(n)
	st.Agent, st.Leader, st.Voters = "web2", "web1", []string{"web1", "web2", "web3", "web4", "web5"}[:min(n, 5)]
	if n == 1 {
		st.Agent = "web1"
	}
	st.State = 4711
	for i := range st.Nodes {
		s := &st.Nodes[i]
		s.Node.Name, s.Node.Labels = fmt.Sprintf("web%d", i+1), map[string]string{"rack": fmt.Sprintf("r%d", i/40+1)}
		s.Self = &awa.Self{Version: "0.1.0", UID: "u"}
		s.Since = now.Add(-time.Duration(i+1) * time.Hour)
	}
	return st
}

// allKinds gives each of the first nodes a different problem or note.
func allKinds(st status) status {
	const long = "ip-10-0-4-117.eu-central-1.compute.internal"
	kinds := []func(*node){
		silent,
		unreachable(3, "web2", "web3"),
		replacedBy("db9"),
		both(stopped(awa.StopShutdown, 2*time.Minute), silent),
		both(both(noRoute, maintained), func(n *node) { n.Node.Reason = "a new disk" }),
		maintained,
		func(n *node) { n.Behind = 3 },
		func(n *node) { n.Skew = -90 * time.Second },
		func(n *node) { n.Self.Version = "0.0.9" },
		flapping,
		both(nameUnknown, func(n *node) { n.Node.Name, n.Node.Host = long, long }),
		both(rtt(time.Second), func(n *node) { n.Node.Labels["role"] = "データベース" }),
	}
	for i := range min(len(kinds), len(st.Nodes)) {
		kinds[i](&st.Nodes[i])
	}
	if len(st.Nodes) <= len(kinds) {
		return st
	}
	st = st.withHealth("web13", awa.DiskFull,
		"the disk of web13 is full, so it can't take part in edits: free some space in its data directory")
	return st.withHealth("", awa.LastMajority)
}

// A table fits the terminal. Without a terminal, nothing is left out.
func TestTable_terminal(t *testing.T) {
	for _, n := range []int{1, 3, 40, 300} {
		for name, st := range map[string]status{
			"all_well":         rack(n),
			"one_dead":         rack(n).with(refusing, uint64(n/2+1)),
			"all_but_two_dead": rack(n).withRange(3, uint64(n), silent),
			"all_kinds":        allKinds(rack(n)),
		} {
			r := judge(t, st, "")
			r.Took = 12345 * time.Microsecond
			for width, lines := range map[int]int{0: 0, 80: 23, 120: 39, 200: 49} {
				file := fmt.Sprintf("testdata/tables/%s_%d_at_%d", name, n, width)
				got := render(t, "table", r, report.Options{Width: width, Lines: lines})
				testaid.Golden(t, file, abridge(got), *update)
				checkWidth(t, got, width)
				if lines > 0 && strings.Count(got, "\n") > lines || strings.Contains(got, " \n") {
					t.Errorf("%s has too many lines, or one that ends with a blank", file)
				}
			}
		}
	}
}

func TestTable_options(t *testing.T) {
	for _, c := range []struct {
		st   status
		o    report.Options
		want string
	}{
		{cluster(12), report.Options{Lines: 15}, "…\nn12 …\nleader …asked n1\n"},
		{cluster(12), report.Options{Lines: 14}, "…\nand 3 more Online\nleader …\n-v lists all 12 nodes\n"},
		{cluster(12), report.Options{Width: 80, Lines: 4},
			"AWA OK - 12 nodes online\nand 12 more Online\nasked n1\n-v lists all 12 nodes\n"},
		{cluster(3), report.Options{Problems: true}, "AWA OK - 3 nodes online\nleader …"},
		{cluster(19).withRange(2, 4, silent).withRange(5, 18, refusing), report.Options{Width: 80, Lines: 16},
			"…\nn4  …\nn5-n18  Offline…\n-v lists all 19 nodes…"},
		{allKinds(rack(12)), report.Options{Width: 80, Changed: map[uint64]bool{2: true}}, "…\n  web1 …\n* web2 …"},
	} {
		var b strings.Builder
		testaid.NoError(t, report.Table(&b, judge(t, c.st, ""), c.o))
		assertMatch(t, b.String(), c.want)
		checkWidth(t, b.String(), c.o.Width)
	}
}

// The table names exactly the columns that have values and don't fit.
func TestTable_namesHiddenColumns(t *testing.T) {
	r := judge(t, rack(3).with(refusing, 3), "")
	for _, c := range []struct {
		o    report.Options
		want string
	}{
		{report.Options{}, ""},
		{report.Options{Width: 120}, ""},
		{report.Options{Width: 80}, "not shown: Labels (-vv shows all)\n"},
		{report.Options{Width: 70}, "not shown: Host:Port and Labels (-vv shows all)\n"},
		{report.Options{Width: 70, Changed: map[uint64]bool{}}, "not shown: Host:Port and Labels\n"},
	} {
		_, got, _ := strings.Cut(render(t, "table", r, c.o), "asked web2\n")
		if got != c.want {
			t.Errorf("at %d columns, %q follows the footer, want %q", c.o.Width, got, c.want)
		}
	}
	unlabeled := judge(t, cluster(3).with(refusing, 3), "")
	assertMatch(t, render(t, "table", unlabeled, report.Options{Width: 70}), "…\nnot shown: Host:Port (-vv shows all)\n")
}

// A plugin's line, the table and the notes below it fill a terminal together.
func TestFormat_Write_linesOfTerminal(t *testing.T) {
	for width := 80; width < 120; width++ {
		o, taken := report.Options{Verbose: 2, Width: width, Lines: 30}, 0
		got := render(t, "nagios", judge(t, allKinds(rack(40)), ""), o)
		for line := range strings.SplitSeq(got, "\n") {
			taken += (words.Width(line) + o.Width - 1) / o.Width
		}
		if taken != o.Lines {
			t.Errorf("it takes %d lines of %d:\n%s", taken, o.Lines, got)
		}
	}
}

// Without a width no line is wrapped, so each counts as one.
func TestFormat_Write_linesWithoutWidth(t *testing.T) {
	got := render(t, "nagios", judge(t, cluster(40), ""), report.Options{Verbose: 1, Lines: 30})
	if n := strings.Count(got, "\n"); n != 30 {
		t.Errorf("it takes %d lines of 30:\n%s", n, got)
	}
}

func TestTable_age(t *testing.T) {
	for took, want := range map[time.Duration]string{999 * time.Millisecond: "999 ms ago", time.Second: "1 s ago"} {
		r := judge(t, cluster(3), "")
		r.Took = took
		assertMatch(t, render(t, "table", r, report.Options{}), "…asked n1, "+want+"\n")
	}
}

func TestTable_commandsStayWhole(t *testing.T) {
	r := judge(t, web(3).with(refusing, 3), "")
	for width := 20; width < 100; width++ {
		got := render(t, "table", r, report.Options{Width: width})
		assertMatch(t, got, "…journalctl -u awa-agent -e…systemctl start awa-agent\n…")
	}
}

func TestTable_countsAdviceThatIsLeftOut(t *testing.T) {
	st := web(9).with(refusing, 2).with(silent, 3).with(nameUnknown, 4).with(otherKey, 5).
		with(both(registered, unreachable(1)), 6)
	r := judge(t, st, "")
	assertMatch(t, render(t, "table", r, report.Options{}),
		"…\nand advice for 2 more problems (-vv shows all)\nName …")
	assertMatch(t, render(t, "table", r, report.Options{Verbose: 2}),
		"…\n"+say.Unreachable.From("web1").Advice("web6")+"…\nName …")
}

// Many agents with one health code share a line, except for the queried agent, whose text has details.
func TestTable_healthCodes(t *testing.T) {
	assertMatch(t, render(t, "table", judge(t, fullDisks(80), ""), report.Options{}), "…(80 nodes online)\n"+
		"DISK_FULL on app001: the disk on app001 is full, so it misses changes. Free disk space\n"+
		"DISK_FULL on app002-app080: "+say.DiskFull.Headline("app002-app080")+". Free disk space\nName …")

	lost := web(3).withVoters("web1 web2 web3").with(refusing, 2, 3)
	lost.Health = []awa.Condition{awa.NewCondition(awa.NoMajority, "", "2 of 3 voters are needed", "bring one back")}
	assertMatch(t, render(t, "table", judge(t, lost, ""), report.Options{}),
		"…\nNO_MAJORITY: 2 of 3 voters are needed. Bring one back\nIf voters are lost for good, …\nName …")
}
