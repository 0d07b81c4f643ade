package report_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// column returns the values of a field in the points of a measurement, with "-" for a point without it.
func column(t *testing.T, r report.Result, measurement, field string) string {
	t.Helper()
	pattern := regexp.MustCompile(`,` + field + `=([^, ]+)`)
	var values []string
	for line := range strings.Lines(render(t, "influx", r, report.Options{})) {
		if !strings.HasPrefix(line, measurement+",") {
			continue
		}
		value := "-"
		_, fields, _ := strings.Cut(line, " ")
		if found := pattern.FindStringSubmatch(fields); found != nil {
			value = strings.Trim(found[1], `i"`)
		}
		values = append(values, value)
	}
	return strings.Join(values, " ")
}

func TestRoundTrip_hasAnswerTimeAndMeasurer(t *testing.T) {
	busy := func(n *node) { n.AnswerTime = 138 * time.Millisecond }
	relayed := func(n *node) { n.ReportedBy = []string{"n2"} }
	r := judge(t, cluster(4).with(busy, 2).with(relayed, 3).with(silent, 4), "")
	assertMatch(t, column(t, r, "awa_node", "rtt"), "0.0002 0.000201 0.000202 -")
	assertMatch(t, column(t, r, "awa_node", "rtt_by"), "n1 n1 n2 -")
	assertMatch(t, column(t, r, "awa_node", "answer_time"), "- 0.138 - -")
	assertMatch(t, render(t, "json", r, report.Options{}),
		`…"rtt_s":0.000201,"rtt_by":"n1","answer_time_s":0.138,…"rtt_s":0.000202,"rtt_by":"n2","behind"…`)
}

func TestBrokenPaths_areCountedAtBothEnds(t *testing.T) {
	breaks := func(peers ...string) func(*node) {
		return func(n *node) {
			for _, peer := range peers {
				n.BrokenPaths = append(n.BrokenPaths, awa.BrokenPath{Peer: peer, Since: now.Unix() - 60})
			}
		}
	}
	broken := cluster(4).with(registered, 1, 2, 3, 4).with(breaks("n3", "n4"), 2).with(breaks("n2"), 3)
	for name, test := range map[string]struct {
		st                      status
		settings, cluster, node string
	}{
		"none":                      {cluster(2), "", "0", "0 0"},
		"both directions are one":   {broken, "", "2", "0 2 1 1"},
		"one end is selected":       {broken, "node=n4", "1", "1"},
		"no end is selected":        {broken, "node=n1", "0", "0"},
		"an end has died":           {broken.with(silent, 4), "", "1", "0 1 1 0"},
		"an end is in maintenance":  {broken.with(maintained, 2), "", "0", "0 0 0 0"},
		"its health code is set OK": {broken, "health=PATH_BROKEN=ok", "2", "0 2 1 1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := judge(t, test.st, test.settings)
			assertMatch(t, column(t, r, "awa_cluster", "broken_paths"), test.cluster)
			assertMatch(t, column(t, r, "awa_node", "broken_paths"), test.node)
		})
	}
	assertMatch(t, render(t, "json", judge(t, broken, ""), report.Options{}),
		`…"name":"n2"…"broken_paths":[{"peer":"n3","since":"2026-11-23T17:59:00Z"},{"peer":"n4",…`+
			`"name":"n4"…"broken_paths":[{"peer":"n2",…`)
}

// A label that was a tag before a field got its name keeps that tag, so that its series continue.
func TestLabelTag_survivesNewFields(t *testing.T) {
	const reserved = "cluster cluster_name host node agent online verdict since health maintenance port rtt behind " +
		"skew skew_error error result_age loss_percent time"
	for key := range strings.FieldsSeq(reserved) {
		assertMatch(t, report.LabelTag(key), "label_"+key)
	}
	for key := range strings.FieldsSeq("rtt_by answer_time broken_paths alive alive_rank") {
		assertMatch(t, report.LabelTag(key), key)
	}
}
