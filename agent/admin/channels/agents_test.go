package channels

import (
	"context"
	"errors"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// branchAgent can't call hq, which got its first channel after the last background sweep.
type branchAgent struct{ Asker }

func (branchAgent) ClusterStatus(_ context.Context, _ string, cached bool, _ ...string) (awa.ClusterStatus, error) {
	hq := awa.NodeStatus{Node: awa.Node{Name: "hq", UID: "1"}, Self: &awa.Self{NotifyURLs: !cached}}
	return awa.ClusterStatus{Agent: "till", Nodes: []awa.NodeStatus{hq}}, nil
}

func (branchAgent) Ping(context.Context, string, bool) (awa.Self, error) {
	return awa.Self{}, errors.New("no route")
}

func TestAll_serverThatJustGotAChannel(t *testing.T) {
	all, _, err := All(t.Context(), branchAgent{}, "till:25483")
	testaid.NoError(t, err)
	others := all.Agents
	if len(others) != 1 || others[0].Self != nil {
		t.Errorf("the others are %+v, want hq with unknown channels", others)
	}
}
