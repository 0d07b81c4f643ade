package report_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

func TestResult_Reaches(t *testing.T) {
	reporting := cluster(4).withRange(1, 3, notSeeing())
	pinged := func(n *node) { n.Node = n.Node.WithPing() }
	canPing := func(n *node) { n.Self = &awa.Self{Sees: []uint64{}} }
	byPort := func(n *node) { n.Node = n.Node.WithTCP([]awa.Port{22}) }
	longDead := both(silent, func(n *node) { n.Since = now.Add(-time.Hour) })
	siteB := map[string]string{"site": "b"}
	lossyFrom := func(agent string) func(*node) {
		return func(n *node) { n.Loss = &awa.Loss{Percent: 4, Paths: []awa.LossyPath{{From: agent, Percent: 12}}} }
	}
	for name, test := range map[string]struct {
		st   status
		want string // for the paths from n1, n2 and n3 to n4
	}{
		"all reach it":           {reporting, "yes yes yes"},
		"one misses it":          {reporting.with(notSeeing(4), 2), "yes no yes"},
		"no first sweep yet":     {cluster(4), "yes unknown unknown"},
		"a dead agent":           {reporting.with(silent, 3), "yes yes unknown"},
		"not noticed yet":        {reporting.with(notSeeing(4), 2).with(silent, 4), "no no unknown"},
		"reached by one":         {reporting.with(notSeeing(4), 2).with(longDead, 4), "no no yes"},
		"a fresh second opinion": {reporting.with(notSeeing(4), 2, 3).with(unreachable(2, "n3"), 4), "no no yes"},
		"not on their lists yet": {reporting.with(func(n *node) { n.Node.Changed = 9 }, 4), "yes unknown unknown"},
		"not checked":            {reporting.with(verdict(awa.Unjudged), 4), "unknown unknown unknown"},
		"told by others":         {reporting.with(func(n *node) { n.Told = 2 }, 4), "unknown yes yes"},
		"ping has few senders":   {reporting.with(canPing, 2, 3).with(pinged, 4), "yes unknown unknown"},
		"a port has few probers": {reporting.with(canPing, 2, 3).with(byPort, 4), "yes unknown unknown"},
		"a port that another agent reports dead": {
			reporting.with(both(both(byPort, silent), func(n *node) { n.ReportedBy = []string{"n2"} }), 4),
			"unknown no unknown"},
		"watched from another site": {
			reporting.with(canPing, 2, 3).with(func(n *node) { n.Node.Labels = siteB }, 3).with(func(n *node) {
				n.Node = n.Node.WithPing().WithFrom(siteB)
				n.ReportedBy = []string{"n3"}
				n.SeenBy = n.ReportedBy
			}, 4), "unwatched unwatched yes"},
		"loss in either direction": {reporting.with(lossyFrom("n2"), 4).with(lossyFrom("n4"), 3), "yes poorly12 poorly12"},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, path := range judge(t, test.st, "node=n4").Reaches(test.st.Nodes[3]) {
				word := [...]string{"unknown", "unwatched", "no", "poorly", "yes"}[path.Reach]
				if path.Loss > 0 {
					word += fmt.Sprint(path.Loss)
				}
				got = append(got, word)
			}
			assertMatch(t, strings.Join(got, " "), test.want)
		})
	}
}

// In a long list, an agent's silence about a node counts only if the node is in its share and its report is whole.
func TestResult_Reaches_longList(t *testing.T) {
	const nodes = 1000
	st := cluster(nodes).withRange(1, nodes, both(notSeeing(), func(n *node) { n.Node.UID = n.Node.Name }))
	watches := func(agent string) bool { return awa.WatchShareOf(agent, nodes).Has(nodes) }
	for _, path := range judge(t, st, "").Reaches(st.Nodes[nodes-1])[1:] {
		if (path.Reach == report.ReachYes) != watches(path.Agent) {
			t.Fatalf("got %+v, and whether it watches the node is %v", path, watches(path.Agent))
		}
	}
	st = st.withRange(1, nodes, notSeeing(idRange(1, 1, awa.MaxSees)...))
	reaches := func(path report.AgentReach) bool { return path.Reach == report.ReachYes }
	if slices.ContainsFunc(judge(t, st, "").Reaches(st.Nodes[nodes-1])[1:], reaches) {
		t.Error("an agent whose report was cut off reaches the node")
	}
}
