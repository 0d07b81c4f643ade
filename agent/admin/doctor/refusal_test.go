package doctor

import (
	"context"
	"slices"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestLook_refusedReload(t *testing.T) {
	typo := Fault("notify has a mistake", "Correct it", "vi FILE")
	for name, test := range map[string]struct {
		mistakes []Finding
		refused  bool
		want     string
	}{
		"no reload yet": {typo, false, "notify has a mistake ✗ Correct it: vi FILE\n"},
		"the mistake is in the file": {typo, true, "notify has a mistake ✗ Correct it, then repeat the reload that the " +
			"agent refused: vi FILE; systemctl reload awa-agent\n"},
		"the file was corrected": {nil, true, "web1 refused a reload (NOT_RELOADED): FILE has a mistake in notify ✗ " +
			"Correct the file if you haven't yet, then reload the agent: systemctl reload awa-agent\n"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(1)
			s := w.server(t)
			s.Mistakes = test.mistakes
			s.Broken = test.mistakes != nil
			s.Run = func(context.Context, string, ...string) string { return "LoadState=loaded\n" }
			if test.refused {
				w.health = []awa.Condition{awa.NotReloadedCondition("web1", "FILE has a mistake in notify")}
				s.Ask = notifier{w, awa.Self{Health: []awa.HealthCode{awa.NotReloaded}}}
			}
			found := run(t.Context(), s, []inspection{{"reload", mistakes}, {"node list", nodeList}}, Within)
			faults := slices.DeleteFunc(found, func(f Finding) bool { return !f.Fault })
			if got := print(faults); got != test.want {
				t.Errorf("it says\n%swant\n%s", got, test.want)
			}
		})
	}
}
