package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/agent/checks"
	"are-we-alive/agent/cli/term"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
	"are-we-alive/test/support/testaid"
)

// statusWithChecks returns a status of a printer and some agents. The third agent is offline, and every seventh has a
// full disk.
func statusWithChecks(agents int, nameFormat string) awa.ClusterStatus {
	status := awa.ClusterStatus{Nodes: []awa.NodeStatus{{Node: awa.Node{Name: "printer"}, Verdict: awa.Offline}}}
	for i := 1; i <= agents; i++ {
		n := awa.NodeStatus{Node: awa.Node{Name: fmt.Sprintf(nameFormat, i), UID: "uid"}, Verdict: awa.Online, Self: &awa.Self{},
			Checks: []awa.CheckResult{{Name: "disk", State: awa.CheckOK}}}
		switch {
		case i == 3:
			n = awa.NodeStatus{Node: n.Node, Verdict: awa.Offline}
		case i%7 == 2:
			n.Checks[0].State = awa.CheckCritical
		case i%2 == 1:
			n.Checks = append(n.Checks, awa.CheckResult{Name: "website-" + strings.Repeat("x", agents/13), State: awa.CheckPending})
		}
		status.Nodes = append(status.Nodes, n)
	}
	return status
}

func TestCheckList_print(t *testing.T) {
	few := newCheckList(statusWithChecks(3, "web%d"))
	few.Local = map[string]checks.Entry{
		"disk":     {Command: "check_disk -p /"},
		"website-": {Args: []string{"curl", "https://a.example/?b&c"}, Interval: "5m", Timeout: "5s", Attempts: new(2)},
	}
	var out strings.Builder
	for _, list := range []checkList{
		newCheckList(awa.ClusterStatus{}),
		newCheckList(statusWithChecks(300, "web%d")),
		newCheckList(statusWithChecks(300, "app-%03d.fra.example.com")),
	} {
		testaid.NoError(t, list.print(&out, "web1"))
		out.WriteString("\n")
	}
	for line := range strings.SplitSeq(out.String(), "\n") {
		if len(line) > words.PageWidth {
			t.Errorf("this line is too long: %s", line)
		}
	}
	testaid.NoError(t, few.print(&out, "web1"))
	testaid.NoError(t, term.PrintJSON(&out, few))
	testaid.Golden(t, filepath.Join("testdata", "checklist.golden"), out.String(), *update)
}

// An escaped line break would be another command when it is pasted.
func TestCheckList_controlCharacters(t *testing.T) {
	list := checkList{Local: map[string]checks.Entry{"a": {Command: "true\nfalse"}, "b": {Args: []string{"echo", "\x1b"}}}}
	var out strings.Builder
	testaid.NoError(t, list.print(&out, "web1"))
	if got := out.String(); strings.Count(got, "check list -o json") != 2 || strings.Contains(got, `\u00`) {
		t.Errorf("the list is %q", got)
	}
}
