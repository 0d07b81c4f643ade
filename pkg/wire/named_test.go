package wire

import (
	"reflect"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestStatusBody_carriesWhyAndWhole(t *testing.T) {
	node := awa.NodeStatus{Node: awa.Node{ID: 1, Name: "db1", Host: "127.0.0.1", Port: 1}, Verdict: awa.Offline}
	whole := &awa.Whole{CutOff: "a=b", CantResolve: true, OtherAgents: 2, KeyLead: -1, WebsitesDark: true,
		Agents: []awa.NodeStatus{node}}
	node.Why = &awa.Explanation{Rule: "was_away", Evidence: []awa.Evidence{
		{Kind: awa.EvidenceLastAnswer, By: "web1", Outcome: "answered", Age: 1000 * time.Hour},
	}}
	want := awa.ClusterStatus{Agent: "web1", Voters: []string{"web1"}, Nodes: []awa.NodeStatus{node}, Whole: whole}
	got := NewStatusBody(want).Status()
	if err := got.Check(); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("Status() = %+v with the error %v, want %+v", got, err, want)
	}
	got.Nodes[0].Why.Evidence[0].By = "web\n1"
	if got.Check() == nil {
		t.Error("Check() of evidence with a line break = nil, want an error")
	}
}
