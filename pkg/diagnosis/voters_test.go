package diagnosis

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// An agent can join before the first agent of its cluster has registered.
func TestVotersCondition_unlistedVoter(t *testing.T) {
	onlyItself := []awa.NodeStatus{{Node: awa.Node{Name: "n2"}, Verdict: awa.Online}}
	for name, test := range map[string]struct {
		nodes      []awa.NodeStatus
		state      uint64
		leaderless time.Duration
		want       awa.HealthCode
	}{
		"it has not registered yet":    {leaderless: time.Second},
		"it died before it registered": {leaderless: time.Minute, want: awa.NoMajority},
		"it was removed":               {nodes: onlyItself, state: 3, want: awa.NoMajority},
		"all nodes were removed":       {state: 4, want: awa.NoMajority},
	} {
		st := awa.ClusterStatus{Agent: "n2", Voters: []string{"n1"}, Nodes: test.nodes, State: test.state, SweptAt: time.Now()}
		agent := Agent{Status: st, Leaderless: test.leaderless}
		if got := agent.votersCondition(); got.Code != test.want {
			t.Errorf("%s: the condition is %+v, want %q", name, got, test.want)
		}
	}
}
