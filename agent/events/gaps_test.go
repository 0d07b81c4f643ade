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
		st := awa.ClusterStatus{Agent: "n1", Nodes: []awa.NodeStatus{
			{Node: awa.Node{ID: 1, Name: "n1"}, Verdict: awa.Online, Self: survivor},
		}}
		for i, d := range c.silentFor {
			st.Nodes = append(st.Nodes, awa.NodeStatus{Node: awa.Node{ID: uint64(i + 2)}, Verdict: awa.Offline, Since: now.Add(-d)})
		}
		var cut cutOff
		cut.swept(st.Nodes, diagnosis.PartitionOf(st, now), now)
		after := []awa.NodeStatus{st.Nodes[0], {Node: awa.Node{ID: uint64(len(st.Nodes))}, Verdict: awa.Online, Self: c.back}}
		if got := cut.swept(after, diagnosis.Partition{}, now.Add(time.Minute)); got != c.want {
			t.Errorf("%s: swept = %v, want %v", name, got, c.want)
		}
	}
}

func TestIsGap(t *testing.T) {
	last := time.Now()
	for _, c := range []struct {
		after, interval time.Duration
		want            bool
	}{
		{12 * time.Second, awa.DefaultWatch, false},
		{90 * time.Second, awa.DefaultWatch, true},
		{11 * time.Minute, 10 * time.Minute, false},
		{-time.Hour, awa.DefaultWatch, false},
	} {
		if got := IsGap(last, last.Add(c.after), c.interval); got != c.want {
			t.Errorf("IsGap after %v with the interval %v = %v, want %v", c.after, c.interval, got, c.want)
		}
	}
}
