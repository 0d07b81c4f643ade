package report_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

func TestChecks_firstLine(t *testing.T) {
	const full = "disk=critical=DISK CRITICAL - 4% free"
	for want, nodes := range map[string][]string{ // checks of web1, web2, …
		"CRITICAL web2: disk 4% free (2 nodes online)":                             {"disk=ok=fine", full},
		"CRITICAL web1-web4: disk critical (4 nodes online)":                       {full, full, full, full},
		"CRITICAL web2 offline: name unknown. web1: disk critical (1 of 2 online)": {full, "dead"},
		"UNKNOWN web1: raid unknown: timeout. web1: load 9 (1 node online)":        {"load=warning=9,raid=unknown=timeout"},
		"WARNING web1: a warning. web1: b warning. web1: c warning. 1 more check failing (1 node online)": {
			"a=warning=x,b=warning=,c=warning=x,d=warning=x"},
		"WARNING web1: a warning. web1: b warning. web1: c warning (1 node online)": {"a=warning=x,b=warning=x,c=warning=x"},
		"UNKNOWN web1: a x/y z (1 node online)":                                     {"a=newer=x|y\nz"},
		"OK 1 node online. Checks pending on web1":                                  {"disk=pending="},
	} {
		var st awa.ClusterStatus
		for i, checks := range nodes {
			n := awa.NodeStatus{Node: awa.Node{ID: uint64(i + 1), Name: fmt.Sprint("web", i+1)}, Verdict: awa.Online}
			for check := range strings.SplitSeq(checks, ",") {
				if f := strings.Split(check, "="); check != "dead" {
					n.Checks = append(n.Checks, awa.CheckResult{Name: f[0], State: awa.CheckState(f[1]), Text: f[2]})
				} else {
					n.Verdict, n.Stage, n.Error = awa.Offline, awa.StageResolve, awa.NoSuchHost
				}
			}
			st.Nodes = append(st.Nodes, n)
		}
		rules, all, _ := report.Settings{}.Parse()
		if r := report.Evaluate(st, all, rules, time.Time{}); r.State.String()+" "+r.Text() != want {
			t.Errorf("it says %s %s\nwant    %s", r.State, r.Text(), want)
		}
	}
}
