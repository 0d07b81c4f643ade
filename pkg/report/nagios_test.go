package report_test

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// The shipped commands for a cluster's service have --problems, and its output is mailed.
func TestFormat_problemsFollowThePluginLine(t *testing.T) {
	const nodes, mostLines, mostBytes = 200, 20, 4096
	ownError := func(n *node) { offline(awa.StageReply, n.Node.Name)(n) }
	for name, st := range map[string]status{
		"one is offline":    app(nodes).withRange(2, 2, ownError),
		"most are offline":  app(nodes).withRange(2, nodes-5, ownError),
		"all have no space": fullDisks(nodes),
	} {
		t.Run(name, func(t *testing.T) {
			r := judge(t, st, "")
			got := render(t, "nagios", r, report.Options{Problems: true})
			whole := strings.SplitAfter(render(t, "nagios", r, report.Options{Verbose: 1}), "\n")
			if lineAndAdvice := whole[0] + whole[1]; !strings.HasPrefix(got, lineAndAdvice) {
				t.Errorf("the output doesn't start with\n%s\n%s", lineAndAdvice, got)
			}
			if strings.Count(got, "\n") > mostLines || len(got) > mostBytes {
				t.Errorf("the output is too long:\n%s", got)
			}
			verbose := render(t, "nagios", r, report.Options{Verbose: 1, Problems: true})
			if rows := len(r.Rows(report.DefaultOrder(), true)); strings.Count(verbose, ":25483") != rows {
				t.Errorf("-v doesn't list all %d nodes with a problem:\n%s", rows, verbose)
			}
		})
	}
	if got := render(t, "nagios", judge(t, app(nodes), ""), report.Options{Problems: true}); strings.Count(got, "\n") != 1 {
		t.Errorf("a healthy cluster has more than one line:\n%s", got)
	}
}
