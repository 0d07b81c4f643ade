package web

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
)

// measure adds a mesh in which each path takes 0.3 ms, except for those in special: "web1 db2".
func (s *nodeScene) measure(special map[string]awa.Path) *nodeScene {
	var nodes []awa.Node
	for _, n := range s.status.Nodes {
		nodes = append(nodes, n.Node)
	}
	for _, from := range nodes {
		var paths []awa.Path
		for _, to := range nodes {
			p, isSpecial := special[from.Name+" "+to.Name]
			if !isSpecial {
				p = awa.Path{Reachable: true, RTT: 300 * time.Microsecond, Loss: new(0.0)}
			}
			p.To = to.Name
			paths = append(paths, p)
		}
		s.mesh = append(s.mesh, awa.NewMeshRow(from, paths, nodes))
	}
	return s
}

func TestPaths(t *testing.T) {
	lossy := awa.Path{Reachable: true, RTT: 41 * time.Millisecond, Loss: new(12.0)}
	troubled := func(agents int) *nodeScene {
		s := newNodeScene(agents, page.Day)
		s.db2().Loss = &awa.Loss{Percent: 12, Link: &awa.LossyLink{SeenBy: 2, Of: 2}}
		return s.measure(map[string]awa.Path{"web1 db2": lossy, "db2 app1": lossy, "app2 db2": {Closed: true},
			"app1 web1": {Broken: true}})
	}
	for name, test := range map[string]struct {
		scene     *nodeScene
		query     string
		want, not []string
	}{
		"matrix": {troubled(4), "view=paths",
			[]string{"app1 app2 db2 web1 app1 – 0.3 0.3 ✕ app2 0.3 – closed 0.3 db2 41 12% 0.3 – 0.3"}, nil},
		"filter":   {troubled(4), "view=paths&q=app", []string{"app1 – 0.3 app2 0.3 –"}, []string{"closed 0.3"}},
		"no match": {troubled(4), "view=paths&q=mail", []string{"No agent matches"}, []string{"0.3"}},
		"60 agents": {troubled(60), "view=paths",
			[]string{"slowest of 3540 paths", "app1 web1 broken", "web1 db2 lossy 41 ms 12%", "at most 50 agents"}, nil},
		"a node has the figures of the matrix": {troubled(4), "node=db2", []string{
			"2 of 2 lossy", "web1 this agent Poorly 41 ms 12%", "app1 Poorly 0.3 ms 0%, back 12%", "app2 Closed",
		}, []string{"Yes", "not measured"}},
	} {
		t.Run(name, func(t *testing.T) { assertNodePage(t, test.scene.serve(t)(test.query), test.want, test.not) })
	}
}

// onSites adds a domain to the agents' names, and spreads the agents over the sites in turn.
func (s *nodeScene) onSites(sites ...string) *nodeScene {
	for i := range s.status.Nodes {
		n := &s.status.Nodes[i].Node
		n.Name += ".example.net"
		n.Labels = map[string]string{"site": sites[i%len(sites)]}
	}
	s.status.Agent += ".example.net"
	s.status.Leader = s.status.Agent
	s.status.Voters = []string{s.status.Agent}
	return s
}

func TestPaths_sites(t *testing.T) {
	scene := func(agents int) *nodeScene {
		return newNodeScene(agents, page.Day).onSites("nyc", "<b>R&D").measure(map[string]awa.Path{
			"web1.example.net db2.example.net": {Broken: true},
			"db2.example.net web1.example.net": {Reachable: true, RTT: 81 * time.Millisecond, Loss: new(0.0)},
		})
	}
	for name, test := range map[string]struct {
		agents    int
		query     string
		want, not []string
	}{
		"few agents have both matrixes": {4, "view=paths", []string{
			"nyc (2) 0.3 1 broken 0.3", "app2 db2 app1 web1 <b>R&D app2 – 0.3 0.3 0.3 db2 0.3 – 0.3 81 nyc app1",
			"end in .example.net",
		}, []string{"Single paths"}},
		"many agents have the sites": {200, "view=paths", []string{
			"<b>R&D (100) 0.3 0.3 nyc (100) 0.3 1 broken 0.3", "Single paths", "web1.example.net db2.example.net broken",
		}, []string{"slowest"}},
		"a filter opens one site": {60, "view=paths&q=site=nyc", []string{"From/to app1 app3"}, []string{"(30)"}},
	} {
		t.Run(name, func(t *testing.T) { assertNodePage(t, scene(test.agents).serve(t)(test.query), test.want, test.not) })
	}
	withOfflineSite := scene(4)
	for i := range withOfflineSite.status.Nodes {
		if n := &withOfflineSite.status.Nodes[i]; n.Node.Labels["site"] != "nyc" {
			n.Verdict = awa.Offline
		}
	}
	assertNodePage(t, withOfflineSite.serve(t)("view=paths"), []string{"<b>R&D (2) down down nyc (2) down 0.3"}, nil)
	body := string(scene(4).serve(t)("view=paths").Body)
	for _, want := range []string{`<td data-shade="1">0.3`, `<td data-shade="3">81`, `href="?q=site%3Dnyc&amp;view=paths"`} {
		if !strings.Contains(body, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}
