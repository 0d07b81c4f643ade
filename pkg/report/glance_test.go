package report_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

const day = 24 * time.Hour

// uptimes returns the uptimes of a node that was watched for age, and was down for a while in the last day.
func uptimes(age, down time.Duration) (all [len(awa.HistorySpans)]awa.Uptime) {
	for i, span := range awa.HistorySpans {
		all[i] = awa.Uptime{Watched: awa.Seconds(min(age, span)), Online: awa.Seconds(min(age, span) - down)}
	}
	return all
}

func glanceAtN2(t *testing.T, st status, g report.Glance, o report.Options) string {
	t.Helper()
	r := judge(t, st, "node=n2")
	r.Glance = &g
	return render(t, "table", r, o)
}

func pastOfN2() report.Glance {
	return report.Glance{History: awa.NodeHistory{
		Name: "n2", Begins: now.Add(-200 * day), Uptimes: uptimes(200*day, 72*time.Minute), Earlier: 12,
		Outages: []awa.Outage{
			{Kind: awa.OutageUnplanned, From: now.Add(-3 * time.Hour), Lasted: awa.Seconds(72 * time.Minute),
				Detail: "no answer, confirmed by 3 other agents", Return: awa.EventRebooted},
			{Kind: awa.OutageMaintenance, From: now.Add(-9 * day), Lasted: awa.Seconds(2 * time.Hour),
				Reason: "more\x1b[2J memory", By: "root@n1"},
		},
	}}
}

func TestTable_glance(t *testing.T) {
	st := cluster(3).with(both(checked("a", awa.CheckOK, "it's <fine>"), checked("disk", awa.CheckCritical, "full")), 2)
	assertMatch(t, glanceAtN2(t, st, pastOfN2(), report.Options{Width: 80, Lines: 23}), `AWA WARNING - …disk: full

Check  State     Since  Output
disk   Critical  -      full
a      OK        -      it's <fine>

Availability: 24 hours 95% · 7 days 99.28% · 30 days 99.83% · 90 days 99.94%,
  as seen by n1

Outage        Lasted      Type         Cause
23 Nov 15:00  1 h 12 min  Unplanned    no answer, confirmed by 3 other agents,
                                         then a reboot
14 Nov 18:00  2 h         Maintenance  "more?[2J memory", set by root@n1
and 12 more. On n1, list all with awa-agent events --node n2

1 of 3 nodes selected …`)
}

func TestTable_glanceWithoutOutages(t *testing.T) {
	aged := func(age time.Duration) report.Glance {
		return report.Glance{History: awa.NodeHistory{Begins: now.Add(-age - time.Second), Uptimes: uptimes(age, 0)}}
	}
	for want, g := range map[string]report.Glance{
		"No history from n1: too old": {Err: errors.New("too old")},
		"No history yet":              {},
		"Availability: shown after the first hour, as seen by n1\nNo outage since 17:54":                aged(5 * time.Minute),
		"Availability: 3 hours 100%, as seen by n1\nNo outage since 14:59":                              aged(3 * time.Hour),
		"Availability: 24 hours 100%, as seen by n1\nNo outage since 2026-11-22 at 17:58":               aged(day + time.Minute),
		"Availability: 24 hours 100% · 3 days 100%, as seen by n1\nNo outage since 2026-11-20 at 17:59": aged(3 * day),
	} {
		assertMatch(t, glanceAtN2(t, cluster(3), g, report.Options{Width: 80}),
			"AWA OK - …:25483\n\n"+want+"\n\n1 of 3 nodes selected…")
	}
}

func TestTable_glanceFits(t *testing.T) {
	st := cluster(3)
	for i := range awa.MaxChecks {
		name := fmt.Sprintf("%0*d", awa.MaxCheckName, i)
		st = st.with(checked(name, awa.CheckOK, strings.Repeat("long ", awa.MaxCheckText/5)), 2)
	}
	for _, width := range []int{60, 80, 200} {
		got := glanceAtN2(t, st, pastOfN2(), report.Options{Width: width, Lines: 23})
		if n := strings.Count(got, "long"); n != awa.MaxChecks*awa.MaxCheckText/5 {
			t.Errorf("%d words of the outputs are left at %d columns", n, width)
		}
		for line := range strings.SplitSeq(got, "\n") {
			if utf8.RuneCountInString(line) > width {
				t.Errorf("wider than %d columns: %q", width, line)
			}
		}
	}
	live := glanceAtN2(t, st, pastOfN2(), report.Options{Width: 80, Lines: 23, Changed: map[uint64]bool{}})
	assertMatch(t, live, "…more lines\n1 of 3 nodes selected…")
	if n := strings.Count(live, "\n"); n != 23 {
		t.Errorf("a live view has %d lines:\n%s", n, live)
	}
}

func TestAvailabilities_unwatchedIsNoPercentage(t *testing.T) {
	all := uptimes(7*day, time.Second)
	all[0] = awa.Uptime{Maintenance: awa.Seconds(day)}
	assertMatch(t, fmt.Sprint(report.Availabilities(all, 7*day, false)), "[{24 hours not measured} {7 days 99.99%}]")
}
