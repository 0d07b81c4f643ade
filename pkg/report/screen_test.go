package report_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/testaid"
)

const longName = "cache-%d.fra1.example.com"

// Each file shows one cluster on a small and a large screen, with and without -v.
func TestTable_screens(t *testing.T) {
	for length, name := range map[string]string{"short": "web%d", "long": longName} {
		for _, c := range []struct{ nodes, dead int }{{3, 0}, {8, 0}, {8, 5}, {300, 0}, {300, 5}, {300, 31}} {
			r := judge(t, site(name, c.nodes).withRange(4, uint64(3+c.dead), silent), "")
			var all strings.Builder
			for _, size := range []struct{ columns, lines int }{{80, 24}, {200, 50}} {
				folded := render(t, "table", r, report.Options{Width: size.columns, Lines: size.lines - 1})
				whole := render(t, "table", r, report.Options{Width: size.columns, Verbose: 1})
				checkWidth(t, folded+whole, size.columns)
				fmt.Fprintf(&all, "# %dx%d\n%s# with -v\n%s", size.columns, size.lines, folded, abridge(whole))
			}
			file := fmt.Sprintf("testdata/screens/%d_%s_names_%d_dead", c.nodes, length, c.dead)
			testaid.Golden(t, file, all.String(), *update)
		}
	}
}

// With -v and -vv, each selected node has one row with its whole name, and the problems come first.
func TestTable_verboseHasEachNodeOnce(t *testing.T) {
	changes := []func(*node){silent, silent, refusing, nameUnknown, maintained, flapping, unreachable(1)}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		name := strings.Repeat("x", 1+random.IntN(awa.MaxName-2)) + "%d"
		st := site(name, 6+random.IntN(60))
		for range random.IntN(len(st.Nodes)) {
			st = st.with(changes[random.IntN(len(changes))], uint64(1+random.IntN(len(st.Nodes))))
		}
		r := judge(t, st, []string{"", "label=rack=r1"}[random.IntN(2)])
		o := report.Options{Verbose: 1 + random.IntN(2), Width: 30 + random.IntN(170), Problems: random.IntN(4) == 0}
		text := render(t, "table", r, o)
		_, table, _ := strings.Cut(text, "\nName ")
		_, rows, _ := strings.Cut(table, "\n")
		var got, want []string
		for line := range strings.Lines(rows) {
			if first, _, isRow := strings.Cut(line, "  "); isRow && first != "" {
				got = append(got, first)
			}
		}
		for _, row := range r.Rows(report.DefaultOrder(), o.Problems) {
			want = append(want, row.NodeStatus.Node.Name)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: Table with %+v has the rows %q, want %q:\n%s", seed, o, got, want, text)
		}
		if o.Width >= 80 {
			checkWidth(t, rows, o.Width)
		}
	}
}

func TestTable_foldsOnlyWhatDoesNotFit(t *testing.T) {
	o := report.Options{Width: 80, Lines: 23}
	for want, st := range map[string]status{
		"…\nweb4 …\nweb5 …\nweb6 …\nweb7 …\nweb8 …\nasked web1\n":   web(8).withRange(4, 8, silent),
		"…\nweb7 …\nweb8 …more Online\n…\n-v lists all 300 nodes\n": web(300).withRange(4, 8, silent),
		"…\n12 nodes of rack=r2 …\n12 nodes of rack=r3 …\nweb77 …":  web(300).withRange(13, 36, silent).with(silent, 77),
		"…\ncache-2.fra1.example.com and 30 more  Offline …":        site(longName, 99).with(silent, idRange(2, 2, 62)...),
	} {
		assertMatch(t, render(t, "table", judge(t, st, ""), o), want)
	}
}

func TestTable_veryVerboseLosesNothing(t *testing.T) {
	got := render(t, "table", judge(t, allKinds(rack(12)), ""), report.Options{Width: 80, Verbose: 2})
	assertMatch(t, got, "…\nweb5 …10.0.0.5:25483…rack=r1…a new disk…")
	checkWidth(t, got, 80)
}

func TestTable_showsTheLeaderWhenItMatters(t *testing.T) {
	leaderless := rack(8)
	leaderless.Leader = ""
	terminal := report.Options{Width: 80, Verbose: 1}
	for name, c := range map[string]struct {
		st   status
		o    report.Options
		want bool
	}{
		"all well":     {rack(8), terminal, false},
		"a dead node":  {rack(8).with(silent, 8), terminal, false},
		"a dead voter": {rack(8).with(silent, 3), terminal, true},
		"no leader":    {leaderless, terminal, true},
		"an old list":  {rack(8).withHealth("web7", awa.OldList), terminal, true},
		"-vv":          {rack(8), report.Options{Width: 80, Verbose: 2}, true},
		"a pipe":       {rack(8), report.Options{}, true},
	} {
		text := render(t, "table", judge(t, c.st, ""), c.o)
		if got := strings.Contains(text, "5 voters · change 4711"); got != c.want {
			t.Errorf("%s: Table shows the voters: %t, want %t:\n%s", name, got, c.want, text)
		}
	}
}
