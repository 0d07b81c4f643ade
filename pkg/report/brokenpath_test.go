package report

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// brokenPathStatus is the view of an agent in a cluster of web1, app1 and db1, in which app1 has lost db1.
func brokenPathStatus(agent string) awa.ClusterStatus {
	st := awa.ClusterStatus{Agent: agent, Leader: "web1", Voters: []string{"web1", "app1", "db1"}}
	for i, name := range st.Voters {
		node := awa.Node{ID: uint64(i + 1), Name: name, UID: name}
		st.Nodes = append(st.Nodes, awa.NodeStatus{Node: node, Verdict: awa.Online})
	}
	st.Nodes[1].BrokenPaths = []awa.BrokenPath{{Peer: "db1"}}
	if agent == "app1" {
		st.Nodes[2].Verdict = awa.Unreachable
		st.Nodes[2].SeenBy = []string{"web1"}
	}
	return st
}

func TestBrokenPath_settings(t *testing.T) {
	for name, test := range map[string]struct {
		agent        string
		settings     Settings
		name, value  string
		want         State
		wantFindings int // for people
	}{
		"a third server":     {agent: "web1", want: Warning, wantFindings: 1},
		"an end":             {agent: "app1", want: Warning, wantFindings: 1},
		"the node of an end": {agent: "web1", name: "node", value: "db1", want: Warning, wantFindings: 1},
		"another node":       {agent: "web1", name: "node", value: "web1", want: OK},
		"--wait and /check":  {agent: "web1", settings: Settings{IgnorePast: true}, want: OK, wantFindings: 1},
		"--ready":            {agent: "web1", settings: Settings{Ready: true}, want: OK, wantFindings: 1},
		"its own state": {agent: "web1", name: "health", value: "PATH_BROKEN=critical",
			want: Critical, wantFindings: 1},
		"a limit of unreachable": {agent: "app1", name: "unreachable-critical", value: "0",
			want: Critical, wantFindings: 2},
	} {
		t.Run(name, func(t *testing.T) {
			test.settings.Set(test.name, test.value)
			rules, selection, err := test.settings.Parse()
			if err != nil {
				t.Fatal(err)
			}
			r := Evaluate(brokenPathStatus(test.agent), selection, rules, time.Now())
			if r.State != test.want || len(r.findingsForPeople()) != test.wantFindings {
				t.Errorf("the check is %v: %s; want %v with %d findings", r.State, r.Text(), test.want, test.wantFindings)
			}
		})
	}
}

// Programs that read the findings of an end have always got the unreachable node.
func TestBrokenPath_keepsTheUnreachableNodeForPrograms(t *testing.T) {
	rules, selection, _ := Settings{}.Parse()
	findings := Evaluate(brokenPathStatus("app1"), selection, rules, time.Now()).Findings()
	if len(findings) != 2 || findings[0].Code != awa.PathBroken || findings[1].Cause != "unreachable" {
		t.Errorf("the findings are %+v, want the broken path and the unreachable node", findings)
	}
}
