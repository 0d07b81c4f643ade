package doctor

import (
	"context"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// An agent keeps running if its file gets a syntax error, and may then be at another address than the default one.
func TestLook_unreadableConfiguration(t *testing.T) {
	const unknown, stopped = "No agent answers on port", "The agent is not running"
	for systemd, want := range map[string]string{
		"LoadState=not-found":                  unknown,
		"LoadState=loaded\nActiveState=active": unknown,
		"LoadState=loaded\nActiveState=failed": stopped,
	} {
		s := newWorld(1).server(t)
		s.Broken = true
		s.Settings = nil
		s.Ask = nil
		s.Addr = testaid.FreeAddr(t)
		s.Run = func(context.Context, string, ...string) string { return systemd }
		if got := print(run(t.Context(), s, []inspection{{"agent", agentHere}}, Within)); !strings.HasPrefix(got, want) {
			t.Errorf("with %q, it says\n%swant %q", systemd, got, want)
		}
	}
}

func TestLook_refusedReload(t *testing.T) {
	typo := Fault("notify has a mistake", "Correct it", "vi FILE")
	for name, test := range map[string]struct {
		mistakes []Finding
		refused  bool
		want     string
	}{
		"no reload yet": {typo, false, "notify has a mistake ✗ Correct it: vi FILE\n"},
		"the mistake is in the file": {typo, true, "notify has a mistake ✗ Correct it, then reload the " +
			"agent: vi FILE; systemctl reload awa-agent\n"},
		"the file was corrected": {nil, true, say.Of(awa.NotReloaded).Headline("web1") + " (NOT_RELOADED): " +
			"FILE has a mistake in notify ✗ " +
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
