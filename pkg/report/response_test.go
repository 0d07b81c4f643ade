package report_test

import (
	"regexp"
	"strings"
	"testing"

	"are-we-alive/pkg/report"
)

func TestTable_responseTimeBesideTheRoundTrip(t *testing.T) {
	text := render(t, "table", judge(t, websites(), "node=shop"), report.Options{Width: 80})
	if !regexp.MustCompile(`RTT +Response .*\nshop .* 0\.2 ms +2\.1 s `).MatchString(text) {
		t.Errorf("the table lacks one of the two times:\n%s", text)
	}
}

func TestNagios_responseTimeOfOneWebsite(t *testing.T) {
	for _, test := range []struct {
		selection string
		figures   report.Figures
		want      bool
	}{
		{"node=shop", report.KnownFigures, true},
		{"node=shop", report.AllFigures, false},
		{"node=shop node=api", report.KnownFigures, false},
		{"node=n1", report.KnownFigures, false},
	} {
		line := render(t, "nagios", judge(t, websites(), test.selection), report.Options{Figures: test.figures})
		if strings.Contains(line, " response_time=") != test.want || test.want && !strings.Contains(line, "=2.085000s;") {
			t.Errorf("%+v: got %s", test, line)
		}
	}
}
