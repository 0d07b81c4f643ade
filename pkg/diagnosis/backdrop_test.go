package diagnosis

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestBackdrop_Around(t *testing.T) {
	st := awa.ClusterStatus{Agent: "n1", Health: []awa.Condition{{Code: awa.NotNotified, Agent: "n500"}}}
	for id := range uint64(1000) {
		st.Nodes = append(st.Nodes, awa.NodeStatus{Node: awa.Node{ID: id, Name: fmt.Sprint("n", id)}, Verdict: awa.Online})
	}
	around := NewBackdrop(st, time.Now()).Around(st.Nodes[2:3], nil)
	if len(around) > 20 {
		t.Errorf("Around returned %d of 1000 nodes, want at most 20", len(around))
	}
	if !slices.ContainsFunc(around, func(n awa.NodeStatus) bool { return n.Node.Name == "n500" }) {
		t.Error("Around left out n500, want each node that has a health code")
	}
}
