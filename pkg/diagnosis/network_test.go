package diagnosis_test

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// A reused result shows that a lone agent's network works only if it is newer than the failure, or ping confirms it.
func TestAnswered_reusedResults(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		silentFor, age time.Duration
		answersPing    bool
		want           bool
	}{
		"an answer from before the silence": {5 * time.Second, 20 * time.Second, false, false},
		"an answer from after it":           {25 * time.Second, 20 * time.Second, false, true},
		"an answer that ping confirms":      {5 * time.Second, 20 * time.Second, true, true},
	} {
		st := awa.ClusterStatus{Agent: "web1", SweptAt: now, Nodes: []awa.NodeStatus{
			{Node: awa.Node{Name: "web1", Host: "10.0.0.1"}, Verdict: awa.Online},
			{Node: awa.Node{Name: "dead", Host: "10.0.0.2"}, Verdict: awa.Offline, Since: now.Add(-c.silentFor)},
			{Node: awa.Node{Name: "alive", Host: "10.0.0.3"}, Verdict: awa.Online, Age: c.age, AnswersPing: c.answersPing},
		}}
		if got := diagnosis.Answered(st); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// Site b is silent, and has most of the nodes.
func TestPartitionOf_theMajorityHasNoDoubt(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for agentsOfB, want := range map[int]string{0: "", 2: "", 3: "site=a", 4: "site=a"} {
		st := awa.ClusterStatus{Agent: "n0", SweptAt: now}
		for i := range 8 {
			n := awa.NodeStatus{Verdict: awa.Online, Since: now, Node: awa.Node{ID: uint64(i + 1), Name: fmt.Sprint("n", i),
				Host: fmt.Sprint("10.0.0.", i+1), Labels: map[string]string{"site": "a"}}}
			if i >= 3 {
				n.Verdict = awa.Offline
				n.Node.Labels["site"] = "b"
			}
			if i < 3+agentsOfB {
				n.Node.UID = n.Node.Name
			}
			st.Nodes = append(st.Nodes, n)
		}
		if got := diagnosis.PartitionOf(st, now).Side; got != want {
			t.Errorf("PartitionOf(3 agents against %d).Side = %q, want %q", agentsOfB, got, want)
		}
	}
}
