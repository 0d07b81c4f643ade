package diagnosis

import (
	"testing"

	"are-we-alive/pkg/awa"
)

// An outbound-only agent may know only that the ends of a path are online, and not whom they reach.
func TestResolve_brokenPathWithoutTheAnswersOfItsEnds(t *testing.T) {
	for isOutboundOnly, want := range map[bool]Resolution{true: Unknown, false: Ended} {
		st := awa.ClusterStatus{Agent: "till", Nodes: []awa.NodeStatus{
			{Node: awa.Node{ID: 1, Name: "till", UID: "1"}.WithOutboundOnly(isOutboundOnly), Verdict: awa.Online},
			{Node: awa.Node{ID: 2, Name: "app", UID: "2"}, Verdict: awa.Online},
			{Node: awa.Node{ID: 3, Name: "db", UID: "3"}, Verdict: awa.Online},
		}}
		path := Subject{Code: awa.PathBroken, Name: "db", Peer: "app"}
		if got := NewSurvey(st, nil, Watch{}).Resolve(path, Finding{}); got != want {
			t.Errorf("outbound-only: %t: the alarm is %v, want %v", isOutboundOnly, got, want)
		}
	}
}

// In a long list, a node can return from an outage by the reports of other agents, without a ping from the observer.
func TestEnding_ownPathWorksAgainOnlyIfThePeerAnswers(t *testing.T) {
	missesNobody := &awa.Self{Sees: []uint64{}}
	for answer, want := range map[*awa.Self]Lapse{missesNobody: NoLapse, nil: Unwatched} {
		st := awa.ClusterStatus{Agent: "app", Nodes: []awa.NodeStatus{
			{Node: awa.Node{ID: 1, Name: "app", UID: "1"}, Verdict: awa.Online, Self: missesNobody},
			{Node: awa.Node{ID: 2, Name: "db", UID: "2"}, Verdict: awa.Online, Self: answer},
		}}
		path := Subject{Code: awa.PathBroken, Name: "db", Peer: "app"}
		if got := NewSurvey(st, nil, Watch{}).Ending(path, Finding{}); got.Lapse != want {
			t.Errorf("db answers: %t: the alarm ends with the lapse %v, want %v", answer != nil, got.Lapse, want)
		}
	}
}
