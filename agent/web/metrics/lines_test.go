package metrics_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/web/metrics"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestText_lines(t *testing.T) {
	st := cluster(7)
	options := metrics.Options{Scope: metrics.NoNodes, Paths: []awa.Path{
		{From: "n1", To: "n2", Reachable: true, RTT: 78 * time.Millisecond, Loss: new(6.0)},
		{From: "n1", To: "n3", Reachable: true, RTT: 78 * time.Millisecond, Loss: new(0.5)},
		{From: "n1", To: "n4", Broken: true},
		{From: "n1", To: "n5", Broken: true},
		{From: "n1", To: "n6"},
		{From: "n1", To: "n7", Reachable: true, RTT: time.Millisecond},
	}}
	scrape := func() string {
		text, err := metrics.Text(st, now, options)
		testaid.NoError(t, err)
		return string(text)
	}
	if text := scrape(); strings.Contains(text, "awa_line_") {
		t.Errorf("agents without sites have lines:\n%s", text)
	}
	for i, site := range []string{"fra", `"N", Y`, `"N", Y`, `"N", Y`, `"N", Y`, "ams"} {
		st.Nodes[i].Node.Labels = map[string]string{"site": site}
	}
	setMaintenance(st, 4, now.Add(time.Hour))
	setVerdict(st, 5, awa.Offline)
	text := scrape()
	for series, want := range map[string]bool{
		`awa_line_rtt_seconds{from_site="fra",to_site="\"N\", Y"} 0.078`:        true,
		`awa_line_packet_loss_ratio{from_site="fra",to_site="\"N\", Y"} 0.0325`: true,
		`awa_line_broken_paths{from_site="fra",to_site="\"N\", Y"} 1`:           true,
		`awa_line_reachable_paths{from_site="fra",to_site="\"N\", Y"} 2`:        true,
		`awa_line_reachable_paths{from_site="fra",to_site="ams"} 0`:             true,
		`awa_line_rtt_seconds{from_site="fra",to_site="ams"}`:                   false,
		`awa_line_broken_paths{from_site="fra",to_site=""} 0`:                   true,
		`awa_line_packet_loss_ratio{from_site="fra",to_site=""}`:                false,
	} {
		if strings.Contains(text, series) != want {
			t.Errorf("%s is there: %v, want %v", series, !want, want)
		}
	}
}
