package web

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/web/metrics"
	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// scene is one agent's view of a cluster.
type scene struct {
	awa.ClusterStatus
	recent events.Recent
	now    time.Time
}

// newScene returns a cluster of healthy nodes, with perRack nodes in each rack.
func newScene(nodes, perRack int) *scene {
	now := time.Date(2026, 12, 22, 3, 12, 2, 0, time.UTC)
	s := &scene{now: now, recent: events.Recent{Spans: map[uint64][]awa.Span{}, Maintenance: map[uint64][]awa.Span{}}}
	s.ClusterStatus = awa.ClusterStatus{ClusterName: "prod", Cluster: strings.Repeat("7d0c", 8), Agent: "app001",
		Leader: "app001", Voters: []string{"app001", "app002", "app003"}, SweptAt: now.Add(-2 * time.Second), State: uint64(nodes)}
	for i := range nodes {
		id := uint64(i + 1)
		n := awa.Node{ID: id, UID: fmt.Sprintf("%032x", id), Name: fmt.Sprintf("app%03d", id),
			Host: fmt.Sprintf("10.0.%d.%d", id/250, id%250), Port: awa.DefaultPort,
			Labels: map[string]string{"rack": fmt.Sprintf("r%d", i/perRack+1), "role": []string{"web", "db"}[i%2]}}
		s.Nodes = append(s.Nodes, awa.NodeStatus{Node: n, Verdict: awa.Online, RTT: 200 * time.Microsecond,
			Since: now.Add(-72 * time.Hour), Self: &awa.Self{UID: n.UID, Name: n.Name, Version: awa.Version, WebPort: 25484}})
		s.recent.Spans[id] = []awa.Span{{From: now.Add(-page.Day), To: now, Verdict: awa.Online}}
	}
	return s
}

// withVerdict sets the verdict of the nodes with these ids to v. lasts is how long they have had it.
func (s *scene) withVerdict(v awa.Verdict, stage awa.Stage, cause string, lasts time.Duration, ids ...int) *scene {
	for _, id := range ids {
		n := &s.Nodes[id-1]
		n.Verdict, n.Stage, n.Error, n.Since, n.Self, n.RTT, n.Asked = v, stage, cause, s.SweptAt.Add(-lasts), nil, 0, 3
		s.recent.Spans[n.Node.ID] = []awa.Span{{From: s.now.Add(-page.Day), To: n.Since, Verdict: awa.Online},
			{From: n.Since, To: s.now, Verdict: v}}
		s.recent.Latest = append(s.recent.Latest, awa.Event{At: n.Since, Kind: awa.EventKind(v), Verdict: v, NodeID: n.Node.ID,
			Node: n.Node.Name, Before: awa.Online, Lasted: awa.Seconds(72 * time.Hour), Why: string(stage) + ": " + cause})
	}
	return s
}

// withFullDisks makes every agent report a full disk.
func (s *scene) withFullDisks() *scene {
	for _, n := range s.Nodes {
		s.Health = append(s.Health, awa.DiskFull.Condition(n.Node.Name))
	}
	return s
}

func scenes() map[string]*scene {
	const late = "no answer within 1s"
	rack := func(from int) (ids []int) {
		for i := range 12 {
			ids = append(ids, from+i)
		}
		return ids
	}
	cut := newScene(5, 5).withVerdict(awa.Unreachable, awa.StageConnect, late, 10*time.Minute, 4)
	cut.Nodes[3].SeenBy = []string{"app002", "app003", "app005"}
	maintained := newScene(4, 4).withVerdict(awa.Offline, awa.StageConnect, late, 20*time.Minute, 3)
	maintained.Nodes[2].Node.Maintenance, maintained.Nodes[2].Node.Reason = "2026-12-22T05:00:00Z", "new disk"
	maintained.recent.Maintenance[3] = []awa.Span{{From: maintained.now.Add(-time.Hour), To: maintained.now}}
	fresh := newScene(2, 2)
	for i := range fresh.Nodes {
		since := fresh.now.Add(-time.Duration(11-i) * time.Minute)
		fresh.Nodes[i].Since = since
		fresh.recent.Spans[uint64(i+1)] = []awa.Span{{From: since, To: fresh.now, Verdict: awa.Online}}
	}
	three := newScene(300, 25).withVerdict(awa.Offline, awa.StageConnect, awa.Refused, 4*time.Minute, 42).
		withVerdict(awa.Offline, awa.StageConnect, late, 30*time.Minute, 121).
		withVerdict(awa.Offline, awa.StageResolve, "no such host", 5*time.Hour, 234)
	well := newScene(60, 12)
	well.Nodes[1].Self.Version = "0.0.9"
	manyCauses := newScene(30, 10)
	for id := 2; id <= 21; id++ {
		manyCauses.withVerdict(awa.Offline, awa.StageReply, fmt.Sprint("error ", id), time.Minute, id)
	}
	agentless := newScene(4, 4)
	ping, bmc := &agentless.Nodes[2], &agentless.Nodes[3]
	ping.Node.UID, ping.Node.Port, ping.Self = "", 7, nil
	ping.Node = ping.Node.WithPing()
	bmc.Node.UID, bmc.Self, bmc.Age, bmc.ReportedBy = "", nil, 10*time.Second, []string{"app002"}
	bmc.Node = bmc.Node.WithTCP([]awa.Port{443}).WithFrom(map[string]string{"role": "db"})
	return map[string]*scene{
		"agentless":  agentless,
		"all ailing": newScene(300, 25).withFullDisks(), "many causes": manyCauses,
		"one dead":      newScene(5, 5).withVerdict(awa.Offline, awa.StageConnect, awa.Refused, 4*time.Minute, 5),
		"rack of 40":    newScene(40, 12).withVerdict(awa.Offline, awa.StageConnect, late, 6*time.Minute, rack(13)...),
		"3 of 300":      three,
		"rack of 1,000": newScene(1000, 12).withVerdict(awa.Offline, awa.StageConnect, late, 6*time.Minute, rack(121)...),
		"a cut":         cut, "maintenance": maintained, "fresh pair": fresh, "all well": well,
	}
}

// The page alone shows what is wrong, since when, and what to do. If AWA_TEST_SCENES names a directory, the test
// writes the pages there.
func TestPageData(t *testing.T) {
	wants := map[string][]string{
		"one dead": {"<h1>app005 is offline</h1>", "agent not running", "for 4 min", ">03:08</time>",
			"On app005, run <code>", "<code>systemctl start awa-agent</code></p>"},
		"rack of 40": {"<h1>All 12 nodes of rack=r2 are offline</h1>", "<p>no answer, confirmed by 3 other agents</p>",
			"app013-app024 · for 6 min", "<em>12 offline</em>", "Check what they share"},
		"3 of 300": {"<h1>3 of 300 nodes are offline</h1>", "<h2>app042 is offline</h2><p>server up, agent not running",
			"<h2>app121 is offline</h2><p>no answer", "<h2>app234 is offline</h2><p>name unknown",
			"for 5 h, since <time datetime=\"2026-12-21T22:12:00Z\">22:12</time>"},
		"rack of 1,000": {"<h1>All 12 nodes of rack=r11 are offline</h1>", "<em>12 offline</em>"},
		"a cut": {"<h1>app001 cannot reach app004</h1>", "3 other agents reach it", "for 10 min",
			"Check routes and firewalls between app001 and app004"},
		"maintenance": {"<h1>3 nodes online, 1 in maintenance</h1>", "Maintenance", `<rect class=mnt`,
			"<small>until 05:00: new disk, no answer</small>"},
		"fresh pair": {"<h1>Both nodes are online</h1>", "of 11 min"},
		"all well": {"<h1>All 60 nodes are online</h1>", "No node has a problem", "list all 60",
			"<dt>Version 0.0.9<dd>app002<"},
	}
	wants["all ailing"] = []string{"<h1>Disks of app001-app300 are full</h1>", "DISK_FULL", "Free disk space."}
	wants["agentless"] = []string{"<h1>All 4 nodes are online</h1>", "<td class=a>10.0.0.3<td",
		"<small>seen by app002, watched from role=db, probed 12 s ago</small>"}
	wants["many causes"] = []string{"<h2>app013 is offline</h2>", "<p>and 9 more: "}
	dir := os.Getenv("AWA_TEST_SCENES")
	for name, s := range scenes() {
		t.Run(name, func(t *testing.T) {
			d := pageData(s.ClusterStatus, s.recent, s.now, false)
			d.Agent, d.Refresh = s.Agent, pageRefresh
			b, err := page.Render(d)
			testaid.NoError(t, err)
			for _, want := range wants[name] {
				if !strings.Contains(string(b), want) {
					t.Errorf("it doesn't have %s:\n%s", want, b[strings.Index(string(b), "</head>"):])
				}
			}
			if dir != "" {
				testaid.NoError(t, os.WriteFile(filepath.Join(dir, strings.ReplaceAll(name, " ", "-")+".html"), b, 0o644))
			}
		})
	}
}

// BenchmarkPages makes the page and the metrics of 10,000 nodes that each have a health code.
func BenchmarkPages(b *testing.B) {
	s := newScene(10_000, 40).withFullDisks()
	b.Run("page", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, err := page.Render(pageData(s.ClusterStatus, s.recent, s.now, false))
			testaid.NoError(b, err)
		}
	})
	b.Run("metrics", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, err := metrics.Text(s.ClusterStatus, s.now, metrics.AllNodes)
			testaid.NoError(b, err)
		}
	})
}
