//go:build system

package screens

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"are-we-alive/agent/events"
	"are-we-alive/agent/server"
	"are-we-alive/agent/web"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestPage_sites runs the checkers on the paths between sites, one of which has a long name with markup.
func TestPage_sites(t *testing.T) {
	t.Parallel()
	axe := rig.FileText(t, npmFile(t, "axe-core/axe.min.js"))
	b := openBrowser(t)
	var files []string
	for _, agents := range []int{12, 200} {
		s := newThreeSites(agents, "lossy")
		nodes := s.status.Nodes
		nodes[0].Node.Labels = nil
		nodes[3].Node.Labels[awa.SiteLabel] = strings.Repeat(evil, 3)
		nodes[1].BrokenPaths = []awa.BrokenPath{{Peer: nodes[4].Node.Name}}
		address := s.savePage(t)
		files = append(files, strings.TrimPrefix(address, "file://"))
		b.gallery(fmt.Sprint("sites-odd-", agents), address)
		b.do(chromedp.Navigate(address))
		b.checkEveryWidth()
		for _, scheme := range []string{"light", "dark"} {
			b.emulate(1280, scheme)
			b.checkAccessible(axe)
		}
	}
	checkValidHTML(t, files...)
}

// screenshotSites shows the paths between three sites. The gallery gets each size and fault, also as text.
func screenshotSites(t *testing.T) {
	b := openCamera(t)
	const width = 680 // the matrix fills it, and a README shows it unscaled
	b.emulate(width, "light")
	b.do(chromedp.Navigate(newThreeSites(12, "lossy").savePage(t)))
	end := evaluate[int64](b, `Math.round(document.querySelector("section").getBoundingClientRect().bottom)`)
	b.do(chromedp.EmulateViewport(width, end+20))
	b.window("sites.png")
	if *galleryDir == "" {
		return
	}
	for _, agents := range []int{12, 25, 200} {
		for _, fault := range []string{"healthy", "cut", "lossy"} {
			s := newThreeSites(agents, fault)
			name := fmt.Sprintf("sites-%d-%s", agents, fault)
			b.gallery(name, s.savePage(t))
			testaid.NoError(t, os.WriteFile(filepath.Join(*galleryDir, name+".txt"), []byte(s.terminal(t)), 0o644))
		}
	}
}

// threeSites is a made-up cluster, because real agents on one server have no distance between them.
type threeSites struct {
	status awa.ClusterStatus
	mesh   awa.Mesh
}

// newThreeSites returns agents in ams, fra and nyc. The line between fra and nyc is "healthy", "cut" or "lossy".
func newThreeSites(agents int, fault string) *threeSites {
	name := func(i int) string { return fmt.Sprintf("app%02d.%s.example.net", i/3+1, siteOfAgent(i)) }
	return newNamedSites(agents, fault, name)
}

func siteOfAgent(i int) string { return []string{"ams", "fra", "nyc"}[i%3] }

// newNamedSites is like newThreeSites, with the name of each agent.
func newNamedSites(agents int, fault string, name func(i int) string) *threeSites {
	var nodes []awa.Node
	for i := range agents {
		nodes = append(nodes, awa.Node{ID: uint64(i + 1), UID: fmt.Sprintf("%032x", i+1), Port: awa.DefaultPort,
			Name: name(i), Host: fmt.Sprint("127.10.1.", i+1),
			Labels: map[string]string{awa.SiteLabel: siteOfAgent(i)}})
	}
	asked := nodes[0].Name
	now := time.Now()
	s := &threeSites{status: awa.ClusterStatus{ClusterName: "prod", Agent: asked, Leader: asked, Voters: []string{asked},
		SweptAt: now}}
	for _, n := range nodes {
		status := awa.NodeStatus{Node: n, Verdict: awa.Online, Since: now.Add(-time.Hour), Loss: &awa.Loss{},
			Self: &awa.Self{UID: n.UID, Name: n.Name, Sees: []uint64{}}}
		var paths []awa.Path
		for _, peer := range nodes {
			path := pathBetween(n, peer, fault)
			paths = append(paths, path)
			switch {
			case path.Broken:
				status.BrokenPaths = append(status.BrokenPaths, awa.BrokenPath{Peer: peer.Name})
			case *path.Loss > 0 && len(status.Loss.Paths) < awa.MaxLossyPaths:
				status.Loss.Paths = append(status.Loss.Paths, awa.LossyPath{From: peer.Name, Percent: *path.Loss})
			}
		}
		s.status.Nodes = append(s.status.Nodes, status)
		s.mesh = append(s.mesh, awa.NewMeshRow(n, paths, nodes))
	}
	return s
}

func pathBetween(from, to awa.Node, fault string) awa.Path {
	a, b := awa.SiteOf(&from), awa.SiteOf(&to)
	line := min(a, b) + "-" + max(a, b)
	milliseconds := map[string]time.Duration{"ams-fra": 8, "ams-nyc": 76, "fra-nyc": 81}[line]
	spread := (from.ID + to.ID) % 5
	rtt := milliseconds*time.Millisecond + time.Duration(200+50*spread)*time.Microsecond
	path := awa.Path{To: to.Name, Reachable: true, RTT: rtt, Loss: new(0.0)}
	switch {
	case line != "fra-nyc":
	case fault == "cut":
		path = awa.Path{To: to.Name, Broken: true}
	case fault == "lossy":
		path.Loss = new(float64(8 + spread))
	}
	return path
}

// History implements web.Events.
func (*threeSites) History([]awa.NodeStatus, events.Query) (events.History, error) {
	return events.History{}, nil
}

// emptyList is a web.List without changes.
type emptyList struct{}

func (emptyList) Meta() awa.Meta                            { return awa.Meta{} }
func (emptyList) State() uint64                             { return 0 }
func (emptyList) ClusterName() string                       { return "" }
func (emptyList) Nodes() []awa.Node                         { return nil }
func (emptyList) Changes(uint64, int) ([]awa.Change, error) { return nil, nil }

// savePage saves the page of paths, and returns its address.
func (s *threeSites) savePage(t *testing.T) string {
	t.Helper()
	return s.saveView(t, server.Param{Name: "view", Value: "paths"})
}

// saveView saves the page that a parameter selects, and returns its address.
func (s *threeSites) saveView(t *testing.T, view server.Param) string {
	t.Helper()
	index := web.New(web.Config{
		Name: func() string { return s.status.Agent }, Ready: func() error { return nil }, Clock: time.Now, Events: s,
		Last: func() awa.ClusterStatus { return s.status }, Mesh: func() awa.Mesh { return s.mesh },
		List: emptyList{},
	})["/"]
	page, err := index([]server.Param{view, {Name: "refresh", Value: "off"}})
	testaid.NoError(t, err)
	file := filepath.Join(t.TempDir(), "paths.html")
	rig.Write(t, file, string(page.Body))
	return "file://" + file
}

// terminal returns the output of check_awa --mesh in 80 columns.
func (s *threeSites) terminal(t *testing.T) string {
	t.Helper()
	rules, selection, err := report.Settings{}.Parse()
	testaid.NoError(t, err)
	result := report.Evaluate(s.status, selection, rules, time.Now())
	result.Mesh = s.mesh
	format, err := report.ParseFormat("nagios")
	testaid.NoError(t, err)
	var text strings.Builder
	testaid.NoError(t, format.Write(&text, result, report.Options{Mesh: true, Width: 80}))
	return text.String()
}
