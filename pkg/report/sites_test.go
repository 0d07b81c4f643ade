package report_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

// onSites returns agents that take turns in belonging to the sites, so that their alphabetical order mixes the sites.
func onSites(agents int, sites ...string) status {
	st := allSeeing(site("app%d.example.net", agents))
	for i := range st.Nodes {
		st.Nodes[i].Node.Labels = nil
		if name := sites[i%len(sites)]; name != "" {
			st.Nodes[i].Node.Labels = map[string]string{"site": name}
		}
	}
	return st
}

// linePaths returns the argument of judgeMesh in which all paths from one site to another are like path.
func linePaths(st status, fromSite, toSite string, path awa.Path) map[string]awa.Path {
	paths := map[string]awa.Path{}
	for _, from := range st.Nodes {
		for _, to := range st.Nodes {
			if from.Node.Labels["site"] == fromSite && to.Node.Labels["site"] == toSite {
				paths[from.Node.Name+" "+to.Node.Name] = path
			}
		}
	}
	return paths
}

// withOffline returns st with all agents of a site offline.
func withOffline(st status, siteName string) status {
	st.Nodes = slices.Clone(st.Nodes)
	for _, n := range st.Nodes {
		if n.Node.Labels["site"] == siteName {
			st = st.with(silent, n.Node.ID)
		}
	}
	return st
}

var lossyPath = awa.Path{Reachable: true, RTT: 78 * time.Millisecond, Loss: new(6.0)}

func TestSites_terminal(t *testing.T) {
	const title = "Median round trip in ms, and packet loss, between sites\n"
	const advice = "For single paths, select fewer agents, as with --label site=NAME\n"
	const nodeAdvice = "For single paths, select one agent, as with --node "
	many := onSites(200, "nyc", "fra", "ams")
	some := onSites(25, "nyc", "fra", "")
	for name, c := range map[string]struct {
		r    report.Result
		want string
	}{
		"agents are ordered by site, without their domain": {judgeMesh(t, onSites(4, "nyc", "fra"), "",
			map[string]awa.Path{"app1.example.net app2.example.net": {Broken: true}}),
			"Round trip in ms, and packet loss (names end in .example.net)\n" +
				"         fra           nyc\n" +
				"From/to  app2    app4  app1  app3\n" +
				"fra:\n" +
				"app2     -       0.2   0.2   0.2\n" +
				"app4     0.2     -     0.2   0.2\n" +
				"nyc:\n" +
				"app1     broken  0.2   -     0.2\n" +
				"app3     0.2     0.2   0.2   -\n"},
		"12 full names fit": {judgeMesh(t, onSites(12, "nyc", "fra", "ams"), "", nil), "…\n12 app10  0.2 …"},
		"a cut line": {judgeMesh(t, many, "", linePaths(many, "fra", "nyc", awa.Path{Broken: true})), title +
			"From/to   ams  fra  nyc\n" +
			"ams (66)  0.2  0.2  0.2\n" +
			"fra (67)  0.2  0.2  broken\n" +
			"nyc (67)  0.2  0.2  0.2\n" + nodeAdvice + "…"},
		"a lossy line, and agents without a site": {judgeMesh(t, some, "", linePaths(some, "", "nyc", lossyPath)), title +
			"From/to      fra  nyc      no site\n" +
			"fra (8)      0.2  0.2      0.2\n" +
			"nyc (9)      0.2  0.2      0.2\n" +
			"no site (8)  0.2  78 (6%)  0.2\n" + nodeAdvice + "…"},
		"a cell hides no path": {judgeMesh(t, many, "", map[string]awa.Path{
			"app1.example.net app2.example.net": {Broken: true}, "app3.example.net app6.example.net": lossyPath}), title +
			"From/to   ams           fra            nyc\n" +
			"ams (66)  0.2, 1 lossy  0.2            0.2\n" +
			"fra (67)  0.2           0.2            0.2\n" +
			"nyc (67)  0.2           0.2, 1 broken  0.2\n" +
			"Single paths with a problem\n" +
			"From              To                Round trip  Loss\n" +
			"app1.example.net  app2.example.net  broken\n" +
			"app3.example.net  app6.example.net  78 ms       6%\n" + nodeAdvice + "app1.example.net\n"},
		"an offline site is down": {judgeMesh(t, withOffline(onSites(4, "nyc", "fra"), "nyc"), "", nil),
			"…\napp4     0.2   -\nnyc: down, 2 offline\n…"},
		"an offline site is down among many agents": {judgeMesh(t, withOffline(many, "fra"), "", nil), title +
			"From/to   ams   fra   nyc\n" +
			"ams (66)  0.2   down  0.2\n" +
			"fra (67)  down  down  down\n" +
			"nyc (67)  0.2   down  0.2\n" + advice + "…"},
		"one of two servers is offline": {judgeMesh(t, withOffline(onSites(2, "nyc", "fra"), "fra"), "", nil), title +
			"From/to  fra   nyc\n" +
			"fra (1)  down  down\n" +
			"nyc (1)  down  -\n…"},
		"an offline site that is not selected": {judgeMesh(t, withOffline(onSites(4, "nyc", "fra"), "fra"),
			"label=site=nyc", nil), "Round trip…\nFrom/to  app1  app3\napp1     -     0.2\napp3     0.2   -\n"},
		"a site with a survivor": {judgeMesh(t, onSites(3, "nyc", "fra").with(silent, 3), "", nil),
			"…\nnyc:\napp1     0.2   -\nLeft out because offline: app3.example.net\n"},
		"a label opens one site": {judgeMesh(t, some, "label=site=fra", nil), "Round trip in ms…\nFrom/to  app2  app5 …"},
		"one site is a list":     {judgeMesh(t, onSites(60, "fra"), "", nil), "The broken, lossy and slowest of 3540 paths\n…"},
		"one agent is a list":    {judgeMesh(t, some, "node=app1.example.net", nil), "The broken, lossy and slowest of 48 …"},
	} {
		t.Run(name, func(t *testing.T) { assertMatch(t, pathsText(t, c.r, 80), c.want) })
	}
}

func TestSites_hintLeadsToBrokenPaths(t *testing.T) {
	st := onSites(200, "nyc", "fra", "ams")
	for name, broken := range map[string]map[string]awa.Path{
		"a line":              linePaths(st, "fra", "nyc", awa.Path{Broken: true}),
		"a path on a line":    {"app8.example.net app9.example.net": {Broken: true}},
		"a path within sites": {"app8.example.net app11.example.net": {Broken: true}},
	} {
		t.Run(name, func(t *testing.T) {
			_, hint, _ := strings.Cut(pathsText(t, judgeMesh(t, st, "", broken), 120), "as with --")
			setting := strings.Join(strings.Fields(hint), "=")
			assertMatch(t, pathsText(t, judgeMesh(t, st, setting, broken), 120), "….example.net  broken\n…")
		})
	}
}

func TestSites_tooManyForTheTerminalAreAList(t *testing.T) {
	var names []string
	for i := range 30 {
		names = append(names, fmt.Sprint("shop", i))
	}
	assertMatch(t, pathsText(t, judgeMesh(t, onSites(60, names...), "", nil), 80), "The broken, lossy and slowest…")
}

func TestSites_namesStayText(t *testing.T) {
	odd := []string{"New York, 5th | <b>", "\x1b[31mred", strings.Repeat("東京", 40)}
	for _, agents := range []int{3, 60} {
		r := judgeMesh(t, onSites(agents, odd...), "", nil)
		text := pathsText(t, r, 80)
		for line := range strings.Lines(text) {
			if strings.ContainsAny(line, "\x1b|<") || words.Width(strings.TrimSuffix(line, "\n")) > 80 {
				t.Errorf("%d agents: the line %q is unsafe or too wide", agents, line)
			}
		}
		assertMatch(t, text, "…New York, 5th…")
	}
}

func TestSites_forPrograms(t *testing.T) {
	many := onSites(60, "New York", "fra", "")
	lossy := judgeMesh(t, many, "", linePaths(many, "fra", "New York", lossyPath))
	cut := judgeMesh(t, many, "", linePaths(many, "fra", "", awa.Path{Broken: true}))
	withDeadSite := judgeMesh(t, onSites(3, "fra", "fra", "nyc").with(silent, 3), "", nil)
	for _, c := range []struct {
		r            report.Result
		format, want string
	}{
		{lossy, "influx", `,from_site=fra,to_site=New\ York agent="app1.example.net",` +
			`paths=400i,reachable=400i,broken=0i,rtt=0.078,loss_percent=6 `},
		{lossy, "influx", `,from_site=fra,to_site=fra agent="app1.example.net",` +
			`paths=380i,reachable=380i,broken=0i,rtt=0.0002,loss_percent=0 `},
		{cut, "influx", `,from_site=fra agent="app1.example.net",paths=400i,reachable=0i,broken=400i `},
		{withDeadSite, "influx", `,from_site=fra,to_site=nyc agent="app1.example.net",paths=2i,reachable=0i,broken=0i `},
		{lossy, "json", `{"from_site":"fra","to_site":"New York","paths":400,"reachable":400,"broken":0,` +
			`"rtt_s":0.078,"loss_percent":6}`},
		{cut, "json", `{"from_site":"fra","to_site":"","paths":400,"reachable":0,"broken":400}`},
	} {
		assertMatch(t, render(t, c.format, c.r, report.Options{Mesh: true}), "…"+c.want+"…")
	}
	text := render(t, "influx", judgeMesh(t, onSites(3, ""), "", nil), report.Options{})
	if strings.Contains(text, "awa_line") {
		t.Errorf("agents without sites have lines:\n%s", text)
	}
}

func TestSites_leaveTheMatrixAsItIs(t *testing.T) {
	with := judgeMesh(t, onSites(6, "nyc", "fra"), "", nil).Matrix()
	without := judgeMesh(t, onSites(6, ""), "", nil).Matrix()
	isSamePair := func(a, b report.MatrixPath) bool { return a.From == b.From && a.To == b.To }
	if !slices.Equal(with.Agents, without.Agents) || !slices.EqualFunc(with.Paths, without.Paths, isSamePair) {
		t.Errorf("with sites, the matrix is %v, want %v", with, without)
	}
}
