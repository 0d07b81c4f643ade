package report_test

import (
	"io"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// longList is the size of the longest node list.
const longList = 10_000

// fullDisks returns a cluster in which every agent reports a full disk.
func fullDisks(n int) status {
	st := app(n)
	for _, n := range st.Nodes {
		st.Health = append(st.Health, awa.DiskFull.Condition(n.Node.Name))
	}
	return st
}

func TestEvaluate_judgesEveryCondition(t *testing.T) {
	st := fullDisks(longList)
	for settings, want := range map[string]string{
		"": "CRITICAL - " + say.DiskFull.Headline("app001-app10000") +
			" (10000 nodes online) | … health=10000;…",
		"node=app10000":   "WARNING - " + say.DiskFull.Headline("app10000") + " (app10000 online, …) | … health=1;…",
		"label=rack=r600": "CRITICAL - " + say.DiskFull.Headline("all 12 nodes of rack=r600") + " (…) | … health=12;…",
	} {
		assertMatch(t, render(t, "nagios", judge(t, st, settings), report.Options{}), "AWA "+want)
	}
}

// BenchmarkEvaluate judges a long list, and writes the result.
func BenchmarkEvaluate(b *testing.B) {
	rules, sel, err := parse("")
	testaid.NoError(b, err)
	ownError := func(n *node) { offline(awa.StageReply, n.Node.Name)(n) }
	for name, st := range map[string]status{
		"healthy":    app(longList),
		"full disks": fullDisks(longList),
		"all causes": app(longList).withRange(2, longList, ownError),
	} {
		for _, formatName := range report.FormatNames() {
			format, err := report.ParseFormat(formatName)
			testaid.NoError(b, err)
			b.Run(name+"/"+formatName, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					r := report.Evaluate(awa.ClusterStatus(st), sel, rules, now)
					testaid.NoError(b, format.Write(io.Discard, r, report.Options{}))
				}
			})
		}
	}
}
