package metrics_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"are-we-alive/agent/web/metrics"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the golden files again")

var now = time.Date(2026, 11, 23, 18, 0, 0, 123456789, time.UTC)

// cluster returns the status of n healthy nodes, as seen by n1.
func cluster(n int) awa.ClusterStatus {
	st := awa.ClusterStatus{
		Cluster: "7d0c1fe2a95b4c6d8e3f00112233aabb", Agent: "n1", Leader: "n2", Voters: []string{"n1", "n2", "n3"},
		State: uint64(n), SweptAt: now.Add(-3 * time.Second), Took: 4200 * time.Microsecond,
	}
	for i := range n {
		st.Nodes = append(st.Nodes, awa.NodeStatus{
			Node: awa.Node{ID: uint64(i + 1), Name: fmt.Sprintf("n%d", i+1), Host: fmt.Sprintf("10.0.0.%d", i+1),
				Port: awa.DefaultPort},
			Verdict: awa.Online, RTT: time.Duration(200+i) * time.Microsecond, Since: now.Add(-time.Hour),
			Skew: time.Duration(i) * time.Millisecond, SkewError: time.Duration(100+i) * time.Microsecond,
			Self: &awa.Self{Started: now.Unix() - 3600, Booted: now.Unix() - 86400},
		})
	}
	return st
}

// setVerdict gives node i a verdict other than online.
func setVerdict(st awa.ClusterStatus, i int, verdict awa.Verdict) {
	n := &st.Nodes[i]
	*n = awa.NodeStatus{Node: n.Node, Verdict: verdict, Stage: awa.StageConnect, Error: "connection refused",
		Symptom: awa.CauseRefused, Since: now.Add(-time.Minute)}
}

// setMaintenance puts node i under maintenance until the given time.
func setMaintenance(st awa.ClusterStatus, i int, until time.Time) {
	st.Nodes[i].Node.Maintenance = until.Format(time.RFC3339)
}

// views returns the statuses that have golden files, by file name.
func views() map[string]awa.ClusterStatus {
	all := map[string]awa.ClusterStatus{
		"no_list":  {Agent: "n1"},
		"all_well": cluster(3),
		"no_nodes": {Cluster: "7d0c1fe2a95b4c6d8e3f00112233aabb", Agent: "n1", Leader: "n1", Voters: []string{"n1"},
			State: 1, SweptAt: now, Took: time.Millisecond},
		"no_sweep":   cluster(3),
		"isolated":   cluster(3),
		"new_voter":  cluster(2),
		"no_leader":  cluster(3),
		"one_leader": cluster(1),
	}
	st := cluster(3)
	st.Nodes, st.SweptAt, st.Took = nil, time.Time{}, 0
	all["no_sweep"] = st

	st = cluster(6)
	setVerdict(st, 1, awa.Unreachable)
	setVerdict(st, 2, awa.Mismatch)
	setVerdict(st, 3, awa.Offline)
	setVerdict(st, 4, awa.Offline)
	setMaintenance(st, 4, now.Add(time.Hour))
	setMaintenance(st, 3, now.Add(-time.Hour)) // over
	st.Nodes[5].Behind, st.Nodes[5].Skew, st.Nodes[5].Since = 2, -3600*time.Second, time.Time{}
	setMaintenance(st, 5, now.Add(time.Hour))
	all["all_verdicts"] = st

	st = all["isolated"]
	st.Isolated = true
	setVerdict(st, 1, awa.Offline)
	setVerdict(st, 2, awa.Offline)
	all["isolated"] = st

	st = all["no_leader"]
	st.Leader, st.Nodes[2].SkewError = "", 0
	all["no_leader"] = st

	st = all["one_leader"]
	st.Leader, st.Voters = "n1", []string{"n1"}
	all["one_leader"] = st

	st = cluster(3)
	st.Agent = "a\"b\\c\nd{e=\"f\"} 1"
	st.Nodes[0].Node.Name = st.Agent
	st.Nodes[1].Node.Name = "\xff\xfe\tü漢"
	st.Nodes[2].Node.Name, st.Nodes[2].Verdict = strings.Repeat("n", 300), "mis\nmatch"
	all["hostile"] = st
	all["half_alive"] = halfAlive()
	return all
}

// halfAlive returns a status with a path that loses packets both ways, a lossy link, a recent and an old crash, a node
// under maintenance with both problems, and two nodes whose loss is not measured.
func halfAlive() awa.ClusterStatus {
	st := cluster(6)
	link := &awa.Loss{Percent: 16.2, Link: &awa.LossyLink{SeenBy: 3, Of: 3}}
	recent := &awa.Crash{Back: now.Unix() - 600}
	st.Nodes[0].Loss = &awa.Loss{Percent: 5, Paths: []awa.LossyPath{{From: "n2", Percent: 20}}}
	st.Nodes[1].Loss = &awa.Loss{Percent: 5, Paths: []awa.LossyPath{{From: "n1", Percent: 12}}}
	st.Nodes[2].Loss = link
	st.Nodes[3].Crash = recent
	st.Nodes[4].Crash = &awa.Crash{Back: now.Unix() - 7200}
	st.Nodes[5].Crash = recent
	st.Nodes[5].Loss = link
	setMaintenance(st, 5, now.Add(time.Hour))
	return st
}

// awaMetrics returns the awa_ metrics for st, without the Go and process metrics.
func awaMetrics(t *testing.T, st awa.ClusterStatus) string {
	t.Helper()
	text, err := metrics.Text(st, now, metrics.Options{Scope: metrics.AllNodes})
	testaid.NoError(t, err)
	var b strings.Builder
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(strings.TrimPrefix(strings.TrimPrefix(line, "# HELP "), "# TYPE "), "awa_") {
			b.WriteString(line)
		}
	}
	return b.String()
}

func TestText_golden(t *testing.T) {
	for name, st := range views() {
		t.Run(name, func(t *testing.T) {
			testaid.Golden(t, filepath.Join("testdata", name+".metrics"), awaMetrics(t, st), *update)
		})
	}
	files, err := os.ReadDir("testdata")
	if err != nil || len(files) != len(views()) {
		t.Errorf("%d golden files (%v), want %d", len(files), err, len(views()))
	}
}

// All metrics pass Prometheus' linter, and the usual Go and process metrics are included.
func TestText_lint(t *testing.T) {
	for name, st := range views() {
		t.Run(name, func(t *testing.T) {
			text, err := metrics.Text(st, now, metrics.Options{Scope: metrics.AllNodes})
			testaid.NoError(t, err)
			problems, err := promlint.New(bytes.NewReader(text)).Lint()
			if err != nil || len(problems) > 0 {
				t.Errorf("Lint: %v, problems %v; want none", err, problems)
			}
			for _, usual := range []string{"\ngo_goroutines ", "\ngo_memstats_heap_alloc_bytes ",
				"\nprocess_resident_memory_bytes ", "\nprocess_open_fds "} {
				if !strings.Contains(string(text), usual) {
					t.Errorf("%q is missing", strings.TrimSpace(usual))
				}
			}
		})
	}
}

// A list never has two nodes with the same name. If a status does, the whole scrape fails with an error.
func TestText_twice(t *testing.T) {
	st := cluster(2)
	st.Nodes[1].Node.Name = "n1"
	if text, err := metrics.Text(st, now, metrics.Options{Scope: metrics.AllNodes}); err == nil {
		t.Errorf("no error, but\n%s", text)
	}
}

func BenchmarkText(b *testing.B) {
	st := cluster(1000)
	b.ReportAllocs()
	size := 0
	for b.Loop() {
		text, err := metrics.Text(st, now, metrics.Options{Scope: metrics.AllNodes})
		testaid.NoError(b, err)
		size = len(text)
	}
	b.ReportMetric(float64(size), "bytes/scrape")
}

// An agent can export per-node metrics for all nodes, its own node, or none. It always exports the cluster's metrics.
func TestText_of(t *testing.T) {
	for of, want := range map[metrics.Scope]int{metrics.AllNodes: 3, metrics.OwnNode: 1, metrics.NoNodes: 0} {
		st := cluster(3)
		text, err := metrics.Text(st, now, metrics.Options{Scope: of})
		testaid.NoError(t, err)
		if n := bytes.Count(text, []byte("\nawa_node_online{")); n != want {
			t.Errorf("%s: %d nodes\n%s", of, n, text)
		}
		if of == metrics.OwnNode && !bytes.Contains(text, []byte(`awa_node_online{node="n1"} 1`)) {
			t.Errorf("not its own:\n%s", text)
		}
		if !bytes.Contains(text, []byte("awa_nodes 3")) && !bytes.Contains(text, []byte(`awa_nodes{`)) {
			t.Errorf("%s: not those of the cluster:\n%.2000s", of, text)
		}
	}
}

// Two unlisted agents cause the same health code with different texts. They yield one series.
func TestText_one_code_twice(t *testing.T) {
	st := cluster(3)
	st.Health = []awa.Condition{
		{Code: awa.Unlisted, Text: "n8 at 10.0.0.8:25483 is not on the list"},
		{Code: awa.Unlisted, Text: "n9 at 10.0.0.9:25483 is not on the list"},
	}
	b, err := metrics.Text(st, now, metrics.Options{Scope: metrics.AllNodes})
	if err != nil || strings.Count(string(b), `awa_health{code="UNLISTED",node=""} 1`) != 1 {
		t.Errorf("Text: %v, want UNLISTED exactly once in\n%.300s", err, b)
	}
}

func TestText_nodesWithoutAnAgent(t *testing.T) {
	st := cluster(5)
	st.Nodes[3] = awa.NodeStatus{Node: awa.Node{Name: "nas"}.WithTCP([]awa.Port{22}), Verdict: awa.Online}
	st.Nodes[3].Age = 9 * time.Second
	st.Nodes[4] = awa.NodeStatus{Node: awa.Node{Name: "ups"}.WithPing(), Verdict: awa.Unjudged, Symptom: awa.CauseCantPing}
	text := awaMetrics(t, st)
	for series, want := range map[string]bool{
		`awa_node_result_age_seconds{node="nas"} 12`: true, `awa_node_result_age_seconds{node="n1"}`: false,
		`awa_node_verdict{node="ups",verdict="unjudged"} 1`: true, `awa_node_online{node="ups"}`: false,
		`awa_nodes{verdict="unjudged"} 1`: true,
	} {
		if strings.Contains(text, series) != want {
			t.Errorf("%s is there: %v, want %v", series, !want, want)
		}
	}
}

func TestText_deadNodeInEveryScope(t *testing.T) {
	st := cluster(4)
	setVerdict(st, 3, awa.Offline)
	for _, scope := range []metrics.Scope{metrics.OwnNode, metrics.NoNodes} {
		got, err := metrics.Text(st, now, metrics.Options{Scope: scope})
		testaid.NoError(t, err)
		if !bytes.Contains(got, []byte(`awa_node_online{node="n4"} 0`)) || bytes.Contains(got, []byte(`node="n2"`)) {
			t.Errorf("Text(%s) = %s, want the dead n4 and not the healthy n2", scope, got)
		}
	}
}

func TestText_plannedStop(t *testing.T) {
	for name, test := range map[string]struct {
		ephemeral string
		why       awa.StopReason
		ago       time.Duration
		isPlanned bool
	}{
		"reboot":                       {"", awa.StopReboot, time.Minute, true},
		"overdue reboot":               {"", awa.StopReboot, time.Hour, false},
		"shutdown":                     {"", awa.StopShutdown, time.Minute, false},
		"shutdown of a temporary node": {"72h", awa.StopShutdown, time.Hour, true},
	} {
		st := cluster(4)
		setVerdict(st, 3, awa.Offline)
		st.Nodes[3].Node.Ephemeral = test.ephemeral
		st.Nodes[3].Goodbye = &awa.Goodbye{At: now.Add(-test.ago), Reason: test.why}
		got, err := metrics.Text(st, now, metrics.Options{Scope: metrics.OwnNode})
		testaid.NoError(t, err)
		if bytes.Contains(got, []byte(`awa_node_planned_stop{node="n4"} 1`)) != test.isPlanned {
			t.Errorf("%s: Text = %s, want a planned stop: %v", name, got, test.isPlanned)
		}
	}
}

func TestText_outboundOnly(t *testing.T) {
	st := cluster(4)
	st.Nodes[3] = awa.NodeStatus{Node: awa.Node{Name: "nat1", UID: "u"}.WithOutboundOnly(true), Verdict: awa.Online}
	st.Nodes[3].Age = 2 * time.Second
	text := awaMetrics(t, st)
	for series, want := range map[string]bool{
		`awa_node_outbound_only{node="nat1"} 1`: true, `awa_node_outbound_only{node="n1"}`: false,
		`awa_node_result_age_seconds{node="nat1"} 5`: true, `awa_node_rtt_seconds{node="nat1"}`: false,
	} {
		if strings.Contains(text, series) != want {
			t.Errorf("%s is there: %v, want %v", series, !want, want)
		}
	}
}
