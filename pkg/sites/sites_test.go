package sites_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/sites"
)

// poolOf returns a pool for online nodes, which are given as NAME or NAME=SITE, and their names.
func poolOf(nodes string) (pool *sites.Pool, names []string) {
	var all []awa.NodeStatus
	for node := range strings.FieldsSeq(nodes) {
		name, site, _ := strings.Cut(node, "=")
		all = append(all, awa.NodeStatus{Node: awa.Node{Name: name, Labels: map[string]string{"site": site}}, Verdict: awa.Online})
		names = append(names, name)
	}
	return sites.NewPool(all), names
}

func TestPool_Lines(t *testing.T) {
	pool, _ := poolOf("a=fra b=nyc")
	for rtt, loss := range map[time.Duration]*float64{70: new(0.0), 80: new(9.0), 900: nil} {
		pool.Add(awa.Path{From: "a", To: "b", Reachable: true, RTT: rtt, Loss: loss}, rtt == 80)
	}
	pool.Add(awa.Path{From: "a", To: "b", Broken: true}, false)
	pool.Add(awa.Path{From: "a", To: "b", Closed: true}, false)
	pool.Add(awa.Path{From: "a", To: "removed"}, false)
	lines := pool.Lines()
	if len(lines) != 1 || lines[0].Loss == nil || *lines[0].Loss != 4.5 {
		t.Fatalf("the lines are %+v, want one with 4.5%% loss", lines)
	}
	want := sites.Line{From: "fra", To: "nyc", Paths: 5, Reachable: 3, Broken: 1, Closed: 1, Lossy: 1,
		RTT: 80, Loss: lines[0].Loss}
	if lines[0] != want {
		t.Errorf("the line is %+v, want %+v", lines[0], want)
	}
}

func TestPool_Layout(t *testing.T) {
	for nodes, want := range map[string]string{
		"a=s10 b c=s2 d=s10":                        "s2[c] s10[a d] no site[b]",
		"a.fra.example.net b.nyc.example.net":       "no site[a.fra b.nyc]",
		"example.net www.example.net":               "no site[example www.example]",
		"a.example.net a.example.org":               "no site[a.example.net a.example.org]",
		"a.example.net b.myexample.net":             "no site[a.example b.myexample]",
		"web1 web1.example.net":                     "no site[web1 web1.example.net]",
		"10.1.0.5 10.2.0.5":                         "no site[10.1.0.5 10.2.0.5]",
		"a.example.net=FRA b.example.net=fra c.net": "FRA[a.example] fra[b.example] no site[c]",
	} {
		pool, names := poolOf(nodes)
		var got []string
		for _, site := range pool.Layout(names).Sites {
			var short []string
			for _, agent := range site.Agents {
				short = append(short, agent.ShortName)
			}
			got = append(got, fmt.Sprintf("%s%v", site.Title(), short))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s are shown as %v, want %s", nodes, got, want)
		}
	}
}

func TestLine_Problems(t *testing.T) {
	for name, c := range map[string]struct {
		line sites.Line
		want []string
	}{
		"healthy":                    {sites.Line{Reachable: 9, Closed: 1}, nil},
		"cut":                        {sites.Line{Broken: 9}, nil},
		"lossy":                      {sites.Line{Reachable: 9, Lossy: 8, Loss: new(6.0)}, nil},
		"a loss that rounds to zero": {sites.Line{Reachable: 9, Lossy: 8, Loss: new(0.04)}, []string{"8 lossy"}},
		"a few of each": {sites.Line{Reachable: 9, Broken: 2, Lossy: 1, Down: 3, Loss: new(1.0)},
			[]string{"2 broken", "1 lossy", "3 down"}},
	} {
		if got := c.line.Problems(); !slices.Equal(got, c.want) {
			t.Errorf("%s: the problems are %q, want %q", name, got, c.want)
		}
	}
}
