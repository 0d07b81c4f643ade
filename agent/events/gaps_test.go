package events

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestCutOff(t *testing.T) {
	// A node is an agent (a), an outbound-only one without a site (o) or at a site (b, c), one that reboots (r), or a device
	// (d). The first one is asked.
	for name, c := range map[string]struct{ online, silent, want string }{
		"its own link":          {"a", "aa", causeCutOff},
		"nothing fails":         {"aa", "", ""},
		"the only other server": {"a", "a", causeCutOff},
		"a pair with a router":  {"ad", "a", ""},
		"another's cable":       {"aa", "a", ""},
		"the larger part":       {"aaa", "aa", causeSplit},
		"the smaller part":      {"aa", "aaa", causeCutOff},
		"a large branch":        {"aa", "ooo", ""},
		"one site's line":       {"aa", "bb", ""},
		"the line to two sites": {"aa", "bbc", causeSplit},
		"one has no site":       {"aa", "bo", ""},
		"in that branch":        {"ood", "a", causeCutOff},
		"all devices":           {"a", "dd", causeCutOff},
		"the only device":       {"a", "d", ""},
		"the others lost power": {"a", "rrd", ""},
		"a rack has lost power": {"aaa", "rr", ""},
	} {
		now := time.Now()
		st := awa.ClusterStatus{Agent: "n0"}
		for i, kind := range c.online + c.silent {
			node := awa.Node{ID: uint64(i + 1), Name: fmt.Sprint("n", i), Host: fmt.Sprint("192.0.2.", i+1)}
			hasSite := kind == 'b' || kind == 'c'
			if hasSite {
				node.Labels = map[string]string{"site": string(kind)}
			}
			n := awa.NodeStatus{Node: node.WithOutboundOnly(kind == 'o' || hasSite), Verdict: awa.Online, Since: now}
			if kind != 'd' {
				n.Node.UID = node.Name
				n.Self = &awa.Self{Started: 1, Time: 1000}
			}
			if kind == 'r' {
				n.Self.Started = 995
			}
			st.Nodes = append(st.Nodes, n)
		}
		during := st
		during.Nodes = slices.Clone(st.Nodes)
		for i := len(c.online); i < len(st.Nodes); i++ {
			during.Nodes[i] = awa.NodeStatus{Node: st.Nodes[i].Node, Verdict: awa.Offline, Since: now}
		}
		var cut cutOff
		for range 12 {
			cut.swept(during, now)
			now = now.Add(awa.DefaultWatch)
		}
		if got, lasted := cut.swept(st, now); got != c.want || (got != "" && lasted != 61*time.Second) {
			t.Errorf("%s: swept = %q for %v, want %q", name, got, lasted, c.want)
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
