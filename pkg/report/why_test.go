package report

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestNotes_sayWhy(t *testing.T) {
	why := &awa.Explanation{Rule: "nobody_reaches", Evidence: []awa.Evidence{
		{Kind: awa.EvidenceProbe, By: "web1", Outcome: "silent"},
		{Kind: awa.EvidenceEcho, By: "web1", Outcome: "silent"},
		{Kind: awa.EvidenceLastAnswer, By: "web3", Outcome: "answered", Age: 4 * time.Minute},
	}}
	node := awa.NodeStatus{Node: awa.Node{Name: "db1", Port: 25483}, Verdict: awa.Offline, Why: why}
	result := Evaluate(awa.ClusterStatus{Nodes: []awa.NodeStatus{node}}, Selection{}, Rules{}, time.Now())
	const want = `
db1 is offline, because no agent reaches it:
  web1  no answer on port 25483  just now
  web1  no answer to ping        just now
  web3  last answer              4 min ago
`
	var got strings.Builder
	if err := Notes(&got, result, Options{Width: 80}); err != nil || got.String() != want {
		t.Errorf("Notes() = %v, and wrote %s\nwant %s", err, &got, want)
	}
}
