package diagnosis_test

import (
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

func TestIsCutOff(t *testing.T) {
	for name, c := range map[string]struct {
		others awa.NodeStatus
		want   bool
	}{
		"silent":                       {awa.NodeStatus{Symptom: awa.CauseNoAnswer}, true},
		"the line returns for an echo": {awa.NodeStatus{Symptom: awa.CauseOnlyPing}, true},
		"the line returns for a call":  {awa.NodeStatus{Symptom: awa.CauseNoAnswer, Calls: true}, true},
		"their agents are not running": {awa.NodeStatus{Symptom: awa.CauseRefused}, false},
	} {
		st := awa.ClusterStatus{Agent: "a", Isolated: true}
		for _, node := range []string{"a", "b", "c"} {
			n := c.others
			n.Verdict = awa.Offline
			n.Stage = awa.StageConnect
			if node == st.Agent {
				n = awa.NodeStatus{Verdict: awa.Online}
			}
			n.Node = awa.Node{Name: node, UID: node, Host: node + ".example.com"}
			st.Nodes = append(st.Nodes, n)
		}
		if got := diagnosis.IsCutOff(st); got != c.want {
			t.Errorf("%s: IsCutOff = %t, want %t", name, got, c.want)
		}
	}
}
