package diagnosis

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// Another agent has sent the alarm about the observer's clock, and the observer has inherited it.
func TestResolve_ownClockNeedsAnotherThatAgrees(t *testing.T) {
	own := awa.NodeStatus{Node: awa.Node{ID: 1, Name: "app", UID: "1"}, Verdict: awa.Online, SkewError: time.Millisecond}
	partner := func(verdict awa.Verdict, skew time.Duration) awa.NodeStatus {
		db := awa.Node{ID: 2, Name: "db", UID: "2"}
		return awa.NodeStatus{Node: db, Verdict: verdict, Skew: skew, SkewError: time.Millisecond}
	}
	for name, test := range map[string]struct {
		nodes []awa.NodeStatus
		want  Resolution
	}{
		"the partner agrees":      {[]awa.NodeStatus{own, partner(awa.Online, 0)}, Ended},
		"the partner differs":     {[]awa.NodeStatus{own, partner(awa.Online, time.Minute)}, Unknown},
		"the partner is dead":     {[]awa.NodeStatus{own, partner(awa.Offline, 0)}, Unknown},
		"the partner was removed": {[]awa.NodeStatus{own}, Ended},
	} {
		survey := NewSurvey(awa.ClusterStatus{Agent: "app", Nodes: test.nodes}, nil, Watch{})
		if got := survey.Resolve(Subject{Code: awa.ClockSkew, Name: "app"}, Finding{}); got != test.want {
			t.Errorf("%s: the alarm is %v, want %v", name, got, test.want)
		}
	}
}
