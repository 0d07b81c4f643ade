package metrics_test

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

// wantSeries fails the test unless the metrics of st contain exactly those texts that map to true.
func wantSeries(t *testing.T, st awa.ClusterStatus, wants map[string]bool) {
	t.Helper()
	text := awaMetrics(t, st)
	for series, want := range wants {
		if strings.Contains(text, series) != want {
			t.Errorf("%s is there: %v, want %v", series, !want, want)
		}
	}
}

func TestText_everySeriesHasTheLabelsOfItsNode(t *testing.T) {
	st := halfAlive()
	setVerdict(st, 4, awa.Offline)
	st.Nodes[3].Checks = []awa.CheckResult{{Name: "disk", State: awa.CheckCritical}}
	for i := range st.Nodes {
		st.Nodes[i].Node.Labels = map[string]string{"team": "of " + st.Nodes[i].Node.Name}
	}
	for line := range strings.Lines(awaMetrics(t, st)) {
		for label, team := range map[string]string{"node": "label_team", "peer": "peer_label_team"} {
			_, rest, _ := strings.Cut(line, label+`="`)
			name, _, _ := strings.Cut(rest, `"`)
			if want := team + `="of ` + name + `"`; name != "" && !strings.Contains(line, want) {
				t.Errorf("%s lacks %s", strings.TrimSpace(line), want)
			}
		}
	}
	wantSeries(t, st, map[string]bool{
		`awa_isolated{label_team="of n1"} 0`: true, `awa_last_sweep_timestamp_seconds{label_team="of n1"}`: true,
		`awa_nodes{verdict="online"}`: true,
	})
}

func TestText_labelsAreTextAndReplaceNothing(t *testing.T) {
	st := cluster(2)
	st.Nodes[1].Node.Labels = map[string]string{"node": `x",job="y`, "instance": `$1 \`, "a.b": "later", "a-b": "007"}
	wantSeries(t, st, map[string]bool{
		`awa_node_online{label_a_b="007",label_instance="$1 \\",label_node="x\",job=\"y",node="n2"} 1`: true,
		`awa_node_online{node="n1"} 1`: true,
	})
}
