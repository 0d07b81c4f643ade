//go:build system

package monitoring

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// dashboardVariables replaces variables as Grafana does, for all agents of a cluster.
func dashboardVariables(cluster string) *strings.Replacer {
	return strings.NewReplacer("$cluster", cluster, "$agent", ".+", "$__range", "24h", "$__interval", "5m")
}

// samples has values by their series or labels.
type samples map[string]float64

// TestGrafana_queries has promtool run the first query of panels on the metrics of one agent.
func TestGrafana_queries(t *testing.T) {
	t.Parallel()
	healthy := samples{`awa_voters{}`: 1, `awa_voters_alive{}`: 1, `awa_problem_nodes{}`: 0}
	troubled := samples{
		`awa_voters{}`: 3, `awa_voters_alive{}`: 2, `awa_problem_nodes{}`: 1,
		`awa_check_state{node="up",check="disk"}`:                 2,
		`awa_check_state{node="up",check="load"}`:                 1,
		`awa_check_state{node="up",check="ntp"}`:                  3,
		`awa_check_state{node="kept",check="disk"}`:               2,
		`awa_node_maintenance{node="up"}`:                         0,
		`awa_node_maintenance{node="kept"}`:                       1,
		`awa_health{node="up",code="PACKET_LOSS"}`:                1,
		`awa_broken_path{node="up",peer="web1"}`:                  1,
		`awa_node_packet_loss_ratio{node="up"}`:                   0.25,
		`awa_node_unexpected_reboot_timestamp_seconds{node="up"}`: 7,
		`awa_node_verdict{node="unseen",verdict="unjudged"}`:      1,
	}
	for node, status := range map[string]string{"up": "online", "down": "offline", "kept": "offline", "unseen": "unjudged"} {
		for _, verdict := range []string{"online", "unreachable", "mismatch", "offline"} {
			troubled[fmt.Sprintf(`awa_node_verdict{node=%q,verdict=%q}`, node, verdict)] = 0
		}
		troubled[fmt.Sprintf(`awa_node_verdict{node=%q,verdict=%q}`, node, status)] = 1
	}
	maps.Copy(troubled, samples{
		`awa_node_alive{node="up"}`: 1, `awa_node_alive{node="down"}`: 0, `awa_node_alive{node="kept"}`: 0,
	})
	zero := samples{"{}": 0}
	one := samples{"{}": 1}
	tests := []any{
		panelTest(t, healthy, map[string]samples{
			"Voters down": zero, "Critical checks": zero, "Check warnings": zero, "Losing packets": zero,
			"Unexpected reboots": zero,
		}),
		panelTest(t, samples{
			`awa_problem_nodes{}`: 0, `awa_check_state{node="up",check="load"}`: 1,
			`awa_check_state{node="up",check="raid"}`: 2, `awa_silenced{node="up",check="raid"}`: 1,
			`awa_check_state{node="up",check="apt"}`: 1, `awa_silenced{node="up",check="apt"}`: 1,
		}, map[string]samples{"Critical checks": zero, "Check warnings": one}),
		panelTest(t, samples{}, map[string]samples{"Critical checks": nil, "Unexpected reboots": nil}), // unknown is not 0
		panelTest(t, troubled, map[string]samples{
			"Voters down": one, "Critical checks": one, "Check warnings": {"{}": 2}, "Losing packets": one,
			"Unexpected reboots":     one,
			"Who was down when":      {`{node="up"}`: 0, `{node="down"}`: 3, `{node="unseen"}`: 4, `{node="kept"}`: 5},
			"Broken paths":           {`{node="up",peer="web1"}`: 1},
			"Packet loss":            {`{node="up"}`: 0.25},
			"Last unexpected reboot": {`{node="up"}`: 7000},
			"Local checks": {`{node="up",check="disk"}`: 2, `{node="up",check="load"}`: 1, `{node="up",check="ntp"}`: 3,
				`{node="kept",check="disk"}`: 2},
		}),
	}
	runPanelTests(t, append(tests, downtimeTest(t)))
}

func runPanelTests(t *testing.T, tests []any) {
	t.Helper()
	text, err := json.Marshal(map[string]any{"tests": tests}) // which is YAML too
	testaid.NoError(t, err)
	file := filepath.Join(t.TempDir(), "panels.yml")
	rig.Write(t, file, string(text))
	rig.Must(t, testaid.Tool(t, "promtool"), "test", "rules", file)
}

// TestGrafana_timelinesShowTheWorstState has a step of 5 min, with a sample for each minute. All is well at its end.
func TestGrafana_timelinesShowTheWorstState(t *testing.T) {
	t.Parallel()
	metrics := map[string]string{
		`awa_agent_info{node="web1"}`:               "1 1 1 1 1 1",
		`awa_agent_info{instance="db2",node="db2"}`: "1 1 1 1 1 1",
		`awa_cut_off{instance="web1"}`:              "0 0 0 0 0 0",
		`awa_cut_off{instance="far1"}`:              "0 0 1 0 0 0",
		`awa_node_maintenance{node="kept"}`:         "0 1 1 0 0 0",
		`awa_node_maintenance{node="late"}`:         "0 1 1 0 0 0",
		`awa_check_state{node="up",check="disk"}`:   "0 1 2 3 0 0",
		`awa_check_state{node="up",check="load"}`:   "0 0 1 0 0 0",
		`awa_check_state{node="up",check="ntp"}`:    "0 0 0 0 0 0",
		`awa_health{node="up",code="PACKET_LOSS"}`:  "_ _ 1 stale",
		`awa_broken_path{node="up",peer="web1"}`:    "_ _ 1 stale",
	}
	// A view has a letter for each minute: the first of a status, x for offline, ? for not checked, - for no scrape.
	for series, view := range map[string]string{
		`node="web1"`: "oooooo", `node="kept"`: "ooxooo", `node="late"`: "ooxxxo", `node="new"`: "???ooo",
		`node="db1"`: "o?xuoo", `instance="web2",node="db1"`: "o----o",
		`node="db2"`: "ooxooo", `instance="db2",node="db2"`: "oooooo",
		`node="app1"`: "oxuxoo", `instance="web3",node="app1"`: "oooooo",
		`node="app2"`: "oxxxoo", `instance="web3",node="app2"`: "ouuuoo",
		`node="app3"`: "oxxxoo", `instance="web3",node="app3"`: "o???oo",
		`node="moved"`: "oumooo", `instance="far1",node="nas"`: "ooxooo",
	} {
		for letter, verdict := range map[string]string{"o": "online", "u": "unreachable", "m": "mismatch", "x": "offline"} {
			metrics[fmt.Sprintf(`awa_node_verdict{%s,verdict=%q}`, series, verdict)] = valuesOf(view, letter, "-")
		}
		metrics[fmt.Sprintf(`awa_node_verdict{%s,verdict="unjudged"}`, series)] = valuesOf(view, "?", "-oumx")
		metrics[fmt.Sprintf(`awa_node_alive{%s}`, series)] = valuesOf(view, "ou", "-?")
	}
	metrics[`awa_node_alive{instance="far1",node="nas"}`] = "1 1 stale 1 1 1" // while it is cut off
	wants := map[string]samples{
		"Who was down when": {`{node="web1"}`: 0, `{node="kept"}`: 5, `{node="late"}`: 3, `{node="new"}`: 4,
			`{node="db1"}`: 3, `{node="app1"}`: 0, `{node="moved"}`: 2, `{node="nas"}`: 0,
			`{node="db2"}`: 3, `{node="app2"}`: 1, `{node="app3"}`: 3},
		"Local checks": {`{node="up",check="disk"}`: 2, `{node="up",check="load"}`: 1, `{node="up",check="ntp"}`: 0},
		"Health codes": {`{node="up",code="PACKET_LOSS"}`: 1},
		"Broken paths": {`{node="up",peer="web1"}`: 1},
	}
	for _, p := range readDashboard(t).Panels {
		if p.Type == "state-timeline" && wants[p.Title] == nil {
			t.Errorf("this test doesn't know the timeline %s", p.Title)
		}
	}
	runPanelTests(t, []any{panelTestAt(t, "5m", metrics, wants)})
}

// valuesOf returns the samples of a view: 1 for some letters, none for others, and 0 for the rest.
func valuesOf(view, ones, omitted string) string {
	var values []string
	for _, seen := range view {
		switch {
		case strings.ContainsRune(omitted, seen):
			values = append(values, "stale")
		case strings.ContainsRune(ones, seen):
			values = append(values, "1")
		default:
			values = append(values, "0")
		}
	}
	return strings.Join(values, " ")
}

// downtimeTest returns a test in which db1 reaches only itself, and web1 can't reach app1, which other agents do.
func downtimeTest(t *testing.T) map[string]any {
	metrics := samples{
		`awa_agent_info{instance="db1",node="db1"}`: 1, `awa_agent_info{node="web1"}`: 1, `awa_cut_off{instance="far1"}`: 1,
		`awa_node_alive{instance="db1",node="db1"}`: 1, `awa_node_alive{node="db1"}`: 0, `awa_node_alive{node="web1"}`: 1,
		`awa_node_alive{node="app1"}`: 1, `awa_node_alive{node="kept"}`: 0, `awa_node_maintenance{node="kept"}`: 1,
	}
	for series, status := range map[string]string{
		`instance="db1",node="db1"`: "online", `node="db1"`: "offline", `node="web1"`: "online", `node="app1"`: "unreachable",
		`instance="far1",node="web1"`: "offline", `instance="far1",node="nas"`: "offline", `node="kept"`: "offline",
	} {
		for _, verdict := range []string{"online", "unreachable", "mismatch", "offline"} {
			metrics[fmt.Sprintf(`awa_node_verdict{%s,verdict=%q}`, series, verdict)] = 0
		}
		metrics[fmt.Sprintf(`awa_node_verdict{%s,verdict=%q}`, series, status)] = 1
	}
	return panelTest(t, metrics, map[string]samples{
		"Who was down when": {`{node="db1"}`: 3, `{node="web1"}`: 0, `{node="app1"}`: 1, `{node="kept"}`: 5},
		"Availability":      {`{node="db1"}`: 0, `{node="web1"}`: 1, `{node="app1"}`: 1},
	})
}

// panelTest returns a unit test for promtool. wants has the results by the panels' titles. The default instance is web1.
func panelTest(t *testing.T, metrics samples, wants map[string]samples) map[string]any {
	t.Helper()
	values := map[string]string{}
	for name, value := range metrics {
		values[name] = fmt.Sprint(value)
	}
	return panelTestAt(t, "0m", values, wants)
}

// panelTestAt is like panelTest, for a time after the first sample. Each series has a value for each minute.
func panelTestAt(t *testing.T, at string, metrics map[string]string, wants map[string]samples) map[string]any {
	t.Helper()
	var series, queries []map[string]any
	for name, values := range metrics {
		if !strings.Contains(name, "instance=") {
			name = strings.Replace(name, "{", `{instance="web1",`, 1)
		}
		name = strings.Replace(name, "{", `{awa_cluster="c",`, 1)
		series = append(series, map[string]any{"series": name, "values": values})
	}
	for _, p := range readDashboard(t).Panels {
		want, ok := wants[p.Title]
		if !ok {
			continue
		}
		var results []map[string]any
		for labels, value := range want {
			results = append(results, map[string]any{"labels": labels, "value": value})
		}
		expr := dashboardVariables("c").Replace(p.Targets[0].Expr)
		queries = append(queries, map[string]any{"expr": expr, "eval_time": at, "exp_samples": results})
	}
	if len(queries) != len(wants) {
		t.Errorf("the dashboard has only %d of the panels %v", len(queries), wants)
	}
	return map[string]any{"interval": "1m", "input_series": series, "promql_expr_test": queries}
}
