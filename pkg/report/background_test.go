package report_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/report"
)

func TestFormats_nodesFromTheBackgroundChecks(t *testing.T) {
	known := func(age time.Duration) func(*node) {
		return func(n *node) {
			n.Background = true
			n.Age = age
			n.RTT = 0
		}
	}
	st := cluster(5).with(known(8*time.Second), 3).with(known(2*time.Second), 4)
	r := judge(t, st, "")
	assertMatch(t, r.Headline(), "AWA OK - 5 nodes online, 2 from background checks up to 8 s ago")
	text := render(t, "json", r, report.Options{})
	for _, want := range []string{`"background":{"nodes":2,"age_max_s":8}`, `"background":true,"age_s":2`} {
		if !strings.Contains(text, want) {
			t.Errorf("the JSON lacks %s:\n%s", want, text)
		}
	}
	assertMatch(t, judge(t, st, "node=n4").Headline(), "AWA OK - n4 online, 1 from background checks up to 2 s ago")
}
