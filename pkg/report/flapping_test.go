package report_test

import (
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

func TestEvaluate_flappingCheckIsCapped(t *testing.T) {
	st := web(3).with(flappingCheck, 2)
	assertMatch(t, judge(t, st, "checks=warning health=FLAPPING=critical").State.String(), "WARNING")
}

func flappingCheck(n *node) {
	n.Checks = []awa.CheckResult{{Name: "raid", State: awa.CheckOK, Flapping: 6}}
}

func TestEvaluate_flapping(t *testing.T) {
	for name, c := range map[string]struct {
		change         func(*node)
		ignorePast     bool
		setting, value string
		want           report.State
	}{
		"stable":             {registered, false, "health", "FLAPPING=critical", report.OK},
		"node":               {flapping, false, "", "", report.Warning},
		"check":              {flappingCheck, false, "", "", report.Warning},
		"node, in the past":  {flapping, true, "", "", report.OK},
		"check, in the past": {flappingCheck, true, "", "", report.OK},
		"node, raised":       {flapping, true, "health", "flapping=critical", report.Critical},
		"check, lowered":     {flappingCheck, false, "health", "FLAPPING=ok", report.OK},
		"checks ignored":     {flappingCheck, false, "checks", "ok", report.OK},
		"maintenance":        {both(flapping, maintained), false, "", "", report.OK},
		"offline now":        {both(flapping, silent), true, "health", "FLAPPING=ok", report.Critical},
	} {
		settings := report.Settings{IgnorePast: c.ignorePast}
		settings.Set(c.setting, c.value)
		rules, selection, err := settings.Parse()
		if err != nil {
			t.Fatalf("%s: Parse() = %v, want no error", name, err)
		}
		r := report.Evaluate(awa.ClusterStatus(web(3).with(c.change, 2)), selection, rules, now)
		if r.State != c.want {
			t.Errorf("%s: Evaluate() = %q, want %v", name, r.Headline(), c.want)
		}
		if rows := r.Rows(report.DefaultOrder(), true); (len(rows) == 0) != (c.want == report.OK) {
			t.Errorf("%s: Rows() has %d problems, want that to agree with %v", name, len(rows), c.want)
		}
	}
}
