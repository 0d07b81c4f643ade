package report_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/report"
)

// An agent that did not come back from its restart, at an upgrade say, was not stopped by intention, and
// neither was one whose machine did not come back from its reboot.
func TestEvaluate_restartedInVain(t *testing.T) {
	var s report.Settings
	s.Set("stopped-state", "ok")
	rules, all, err := s.Parse()
	testaid.NoError(t, err)
	now := time.Now()
	for _, test := range []struct {
		reason awa.StopReason
		ago    time.Duration
		want   report.State
	}{
		{awa.StopRestart, 5 * time.Second, report.OK}, {awa.StopRestart, awa.RestartGrace, report.Critical},
		{awa.StopReboot, 14 * time.Minute, report.OK}, {awa.StopReboot, awa.RebootGrace, report.Critical},
		{awa.StopShutdown, 24 * time.Hour, report.OK}, {awa.StopService, 24 * time.Hour, report.OK},
	} {
		st := awa.ClusterStatus{Agent: "n1", Nodes: []awa.NodeStatus{
			{Node: awa.Node{ID: 1, Name: "n1"}, Verdict: awa.Online},
			{Node: awa.Node{ID: 2, Name: "n2"}, Verdict: awa.Offline,
				Goodbye: &awa.Goodbye{At: now.Add(-test.ago), Reason: test.reason}},
		}}
		if r := report.Evaluate(st, all, rules, now); r.State != test.want {
			t.Errorf("%v after its goodbye, %s: %s", test.ago, test.reason, r.Headline())
		}
	}
}

// When a goodbye was heard stands there by the clock of the agent asked, from which that of the monitoring host
// may differ.
func TestEvaluate_restartByOtherClock(t *testing.T) {
	rules, all, err := settingsOf(t, "stopped-state", "ok").Parse()
	testaid.NoError(t, err)
	st := cluster(2)
	kill(st, 1, awa.StageConnect, "connection refused")
	st.Nodes[1].Goodbye, st.Voters = &awa.Goodbye{At: st.SweptAt.Add(-5 * time.Second), Reason: awa.StopRestart}, nil
	r := report.Evaluate(st, all, rules, st.SweptAt.Add(time.Minute))
	if r.State != report.OK || len(r.Advice()) != 1 || r.Advice()[0].Text != "wait: the agent is starting again" {
		t.Errorf("%s, %v", r.Headline(), r.Advice())
	}
}
