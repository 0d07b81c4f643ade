package doctor

import (
	"context"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/checks"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// withCheck is a world whose agents report one check, disk.
type withCheck struct {
	*world
	state awa.CheckState
}

func (w withCheck) Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error) {
	self, err := w.world.Ping(ctx, addr, fresh)
	self.Checks = []awa.CheckResult{{Name: "disk", State: w.state, Text: "reported"}}
	return self, err
}

// The findings that need a real sandbox are tested in test/packages.
func TestLook_localChecks(t *testing.T) {
	for name, test := range map[string]struct {
		reported          awa.CheckState
		script            string
		noService, broken bool
		want              string // the start of the only finding
	}{
		"both are OK": {reported: awa.CheckOK, script: "exit 0", want: "The check disk is ok\n"},
		"both fail": {reported: awa.CheckCritical, script: "exit 2",
			want: "The check disk is critical: reported ✗ Fix "},
		"fails only in a shell": {reported: awa.CheckOK, script: "exit 2",
			want: "The check disk is ok in the service, but critical in a shell ✗ Fix "},
		"fails only in the service": {reported: awa.CheckCritical, script: "exit 0",
			want: "The check disk is critical in the service, but ok in a shell ! The agent takes "},
		"pending and failing": {reported: awa.CheckPending, script: "exit 1",
			want: "The check disk is pending in the service, but warning in a shell ✗ "},
		"pending and OK": {reported: awa.CheckPending, script: "exit 0", want: "The check disk is pending\n"},
		"slow": {reported: awa.CheckOK, script: "sleep 60",
			want: "The check disk is ok in the service (too slow to compare with a shell)\n"},
		"no service": {reported: awa.CheckOK, script: "exit 2", noService: true, want: "The check disk is ok\n"},
		"a refused configuration runs nothing": {reported: awa.CheckOK, script: "exit 2", broken: true,
			want: "The check disk is ok\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(1)
			s := w.server(t)
			s.Ask, s.Broken = withCheck{w, test.reported}, test.broken
			s.Checks = []checks.Check{{Name: "disk", Args: []string{"sh", "-c", test.script}, Timeout: time.Minute}}
			if !test.noService {
				s.Run = func(context.Context, string, ...string) string { return "LoadState=loaded\nActiveState=active\n" }
			}
			got := print(run(t.Context(), s, []inspection{{"checks", localChecks}}, testaid.Stretch(2*time.Second)))
			if !strings.HasPrefix(got, test.want) || strings.Count(got, "\n") != 1 {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}
