package events

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

func TestCutOff(t *testing.T) {
	now := time.Now()
	survivor := &awa.Self{Started: 1, Time: 1000}
	for name, c := range map[string]struct {
		silentFor []time.Duration
		back      *awa.Self
		want      time.Duration
	}{
		"its own link":          {[]time.Duration{time.Hour, time.Second, 0}, survivor, 62 * time.Second},
		"nothing fails":         {nil, survivor, 0},
		"the only other server": {[]time.Duration{0}, survivor, 0},
		"one after the other":   {[]time.Duration{time.Minute, 0}, survivor, 0},
		"only devices":          {[]time.Duration{0, 0}, nil, 0},
		"the others lost power": {[]time.Duration{0, 0}, &awa.Self{Started: 995, Time: 1000}, 0},
	} {
		var findings []diagnosis.Finding
		for _, d := range c.silentFor {
			findings = append(findings,
				diagnosis.Finding{Verdict: awa.Offline, Observer: "n1", CutOff: "n1", Since: now.Add(-d)})
		}
		nodes := []awa.NodeStatus{
			{Node: awa.Node{Name: "n1"}, Verdict: awa.Online, Self: survivor},
			{Node: awa.Node{Name: "n2"}, Verdict: awa.Online, Self: c.back},
		}
		var cut cutOff
		cut.swept(nodes[:1], findings, now)
		if got := cut.swept(nodes, nil, now.Add(time.Minute)); got != c.want {
			t.Errorf("%s: swept = %v, want %v", name, got, c.want)
		}
	}
}
