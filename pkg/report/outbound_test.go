package report_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// withOutboundOnly returns a status in which n2 and n3 are outbound-only, and have reported 3 s ago.
func withOutboundOnly() status {
	st := cluster(3).with(registered, 1, 2, 3).with(func(n *node) {
		n.Node = n.Node.WithOutboundOnly(true)
		n.RTT = 0
		n.Age = 3 * time.Second
	}, 2, 3)
	st.Voters = []string{"n1"}
	return st
}

func TestFormats_outboundOnlyHasAnAgeAndNoRoundTrip(t *testing.T) {
	r := judge(t, withOutboundOnly(), "node=n2")
	for format, want := range map[string][]string{
		"nagios": {"AWA OK - n2 online, outbound-only, reported 3 s ago"},
		"table":  {"3 s ago  outbound-only"},
		"json":   {`"outbound_only":true`, `"age_s":3`},
		"influx": {"result_age=3"},
	} {
		text := render(t, format, r, report.Options{Verbose: 2, Width: 80})
		for _, part := range want {
			if !strings.Contains(text, part) {
				t.Errorf("%s lacks %q:\n%s", format, part, text)
			}
		}
		if strings.Contains(strings.ToLower(text), "rtt") {
			t.Errorf("%s has a round trip:\n%s", format, text)
		}
	}
}

func TestNotes_explainAReport(t *testing.T) {
	st := withOutboundOnly()
	st.Nodes[1].Why = &awa.Explanation{Rule: "checks_in", Evidence: []awa.Evidence{
		{Kind: awa.EvidenceProbe, By: "n1", Outcome: "answered", Age: 3 * time.Second},
	}}
	const want = `
n2 is online, because it is outbound-only and has reported recently:
  n1  report from its agent  3 s ago
`
	var got strings.Builder
	if err := report.Notes(&got, judge(t, st, "node=n2"), report.Options{}); err != nil || got.String() != want {
		t.Errorf("Notes() = %v, and wrote %s\nwant %s", err, &got, want)
	}
}

// The wait for a third voter would never end.
func TestReady_outboundOnlyNeedsANewReportAndNoVote(t *testing.T) {
	for waited, want := range map[time.Duration]string{
		time.Second:     "n2 has not reported since the wait began",
		4 * time.Second: "Ready for the next server",
	} {
		sel := report.Selection{Names: []string{"n2"}}
		r := report.Ready(awa.ClusterStatus(withOutboundOnly()), sel, report.Rules{}, now.Add(-waited), now)
		if !strings.Contains(r.Text(), want) {
			t.Errorf("after %s, Ready says %q, want %q", waited, r.Text(), want)
		}
	}
}
