package report_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/report"
)

// perfdataLabels are all labels in the order of the line. Programs read the values by their place, so a new one
// comes last, and none moves or goes.
var perfdataLabels = []string{"online", "offline", "unreachable", "stopped", "unjudged", "mismatch", "maintenance", "health",
	"behind", "rtt_max", "skew_max", "time", "state"}

func TestNagios_order(t *testing.T) {
	st := cluster(4)
	maintain(st, 1)
	st.Nodes[2] = awa.NodeStatus{Node: st.Nodes[2].Node, Verdict: awa.Unjudged}
	rules := rules(t, "", "0")
	rules.Stopped = new(report.OK)
	r := report.Evaluate(st, report.Selection{}, rules, now)
	r.Took = time.Millisecond
	var line strings.Builder
	testaid.NoError(t, report.Nagios(&line, r))
	_, perfdata, _ := strings.Cut(line.String(), " | ")
	var labels []string
	for value := range strings.FieldsSeq(perfdata) {
		label, _, _ := strings.Cut(value, "=")
		labels = append(labels, label)
	}
	if !slices.Equal(labels, perfdataLabels) {
		t.Errorf("the line has the values\n%q, want\n%q", labels, perfdataLabels)
	}
}
