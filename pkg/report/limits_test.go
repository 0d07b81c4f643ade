package report_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/report"
)

func TestSettings_roundTripsTakeUnits(t *testing.T) {
	for value, want := range map[string]string{
		"100ms": "0.1", "0.1": "0.1", "1.5s": "1.5", "250us": "0.00025", "250µs": "0.00025", "~:20ms": "~:0.02",
		"@10ms:1s": "@0.01:1", "1ms:": "0.001:", "0.01:20ms": "0.01:0.02",
		"ms": "…such as 100ms…", "5min": "…such as 100ms…", "1e3ms": "…such as 100ms…", "5%ms": "…such as 100ms…",
		"2s:100ms": "…its start is above its end",
	} {
		for _, name := range []string{"rtt-warning", "rtt-critical"} {
			var s report.Settings
			s.Set(name, value)
			rules, _, err := s.Parse()
			got := rules.RTT.Warning.String() + rules.RTT.Critical.String()
			if err != nil {
				got = err.Error()
			}
			assertMatch(t, got, want)
		}
	}
}

func TestText_remarksOnRangesWithoutEffect(t *testing.T) {
	const means = " s, which no check can reach: for milliseconds, write "
	const hidden = " never applies, because -c "
	for settings, want := range map[string]string{
		"rtt-warning=100":            ". --rtt-warning 100 means 100" + means + "100ms",
		"rtt-critical=~:20":          ". --rtt-critical 20 means 20" + means + "20ms",
		"response-warning=2000":      ". --response-warning 2000 means 2000" + means + "2000ms",
		"rtt-warning=100ms":          "",
		"rtt-warning=100s":           "",
		"rtt-warning=1":              "",
		"rtt-warning=~:":             "",
		"warning=1":                  ". -w 1" + hidden + "0 alerts first: raise -c",
		"warning=5":                  ". -w 5" + hidden + "0 alerts first: raise -c",
		"warning=50% critical=10%":   ". -w 50%" + hidden + "10% alerts first: raise -c",
		"warning=0 critical=1":       "",
		"warning=0 critical=25%":     "", // it applies once there are four nodes
		"warning=10% critical=2":     "",
		"warning=~:":                 "",
		"warning=5 critical=~:":      "",
		"warning=@2:2 critical=@1:1": "",
	} {
		r := judge(t, cluster(3), settings)
		assertMatch(t, render(t, "nagios", r, report.Options{}), "AWA OK - 3 nodes online"+want+" | …")
		assertMatch(t, render(t, "table", r, report.Options{}), "AWA OK - 3 nodes online"+want+"\n…")
	}
}

func TestText_remarksChangeNothingForPrograms(t *testing.T) {
	st := cluster(3).with(silent, 2).with(rtt(time.Millisecond), 3)
	with := judge(t, st, "rtt-warning=100 warning=1")
	without := judge(t, st, "rtt-warning=100s")
	for _, format := range []string{"json", "influx", "names"} {
		assertMatch(t, render(t, format, with, report.Options{}), render(t, format, without, report.Options{}))
	}
	line := render(t, "nagios", with, report.Options{})
	if with.State != without.State || !strings.HasPrefix(line, without.Headline()) {
		t.Errorf("the line is %q, want it to begin with %q", line, without.Headline())
	}
	assertMatch(t, line, "…never applies…means 100 s… rtt_max=0.001000s;100;…")
}
