package report_test

import (
	"strings"
	"testing"

	"are-we-alive/pkg/report"
)

func TestResponseThresholds(t *testing.T) {
	for settings, want := range map[string]string{
		"node=shop response-warning=2s response-critical=9":     "AWA WARNING - shop responds in 2.085 s…",
		"node=shop response-warning=1 response-critical=2000ms": "AWA CRITICAL - shop responds in 2.085 s…",
		"node=shop response-warning=2100ms rtt-warning=1":       "AWA OK - …",
		"node=n1 response-warning=@0:9":                         "AWA OK - …", // a server has no response time
	} {
		r := judge(t, websites(), settings)
		assertMatch(t, r.Headline(), want)
		if r.Counts.Online != 1 {
			t.Errorf("%s: %d nodes are online, want 1", settings, r.Counts.Online)
		}
	}
}

func TestResponseThresholds_inPerfdata(t *testing.T) {
	r := judge(t, websites(), "node=shop response-warning=2500ms response-critical=9")
	const want = " response_time=2.085000s;2.5;9;0"
	if text := render(t, "nagios", r, report.Options{}); !strings.Contains(text, want) {
		t.Errorf("got %s, want it to have %q", text, want)
	}
}
