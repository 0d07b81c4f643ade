package diagnosis

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestSetAside_severityAtAnotherAgent(t *testing.T) {
	now := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	codes := []awa.HealthCode{awa.SetAside}
	pinged := func(age, skew time.Duration) awa.NodeStatus {
		return awa.NodeStatus{Skew: skew, Self: &awa.Self{UID: "db1", Health: codes, SavedAt: now.Add(skew - age).Unix()}}
	}
	for name, test := range map[string]struct {
		node awa.NodeStatus
		want awa.Severity
	}{
		"almost a day":        {pinged(SetAsideWarningPeriod-time.Second, 0), awa.SeverityWarning},
		"a day":               {pinged(SetAsideWarningPeriod, 0), awa.SeverityOK},
		"its clock is behind": {pinged(time.Hour, -48*time.Hour), awa.SeverityWarning},
		"its clock is ahead":  {pinged(SetAsideWarningPeriod, 48*time.Hour), awa.SeverityOK},
		"not pinged":          {awa.NodeStatus{Ails: codes, SavedAt: now.Unix()}, awa.SeverityWarning},
		"a released agent":    {awa.NodeStatus{Self: &awa.Self{UID: "db1", Health: codes}}, awa.SeverityOK},
	} {
		test.node.Node, test.node.Verdict = awa.Node{ID: 1, Name: "db1"}, awa.Online
		agent := Agent{HasKey: true, Compare: func(awa.Self) awa.HealthCode { return "" },
			Status: awa.ClusterStatus{Agent: "web1", SweptAt: now, Nodes: []awa.NodeStatus{test.node}}}
		agent.Status.Health = agent.Facts()
		var got awa.Severity
		for _, f := range Diagnose(agent.Status, now.AddDate(1, 0, 0)) { // the reader's clock doesn't count
			if f.Code == awa.SetAside {
				got = f.Severity
			}
		}
		if got != test.want {
			t.Errorf("%s: the severity is %q, want %s", name, got, test.want)
		}
	}
}
