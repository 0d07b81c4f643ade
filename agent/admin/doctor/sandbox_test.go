package doctor

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// examWithSystemctl returns an exam whose systemctl always prints output.
func examWithSystemctl(t *testing.T, output string) *exam {
	s := newWorld(1).server(t)
	s.Run = func(context.Context, string, ...string) string { return output }
	return newExam(t.Context(), s)
}

// Doctor knows every setting of the shipped sandbox, so that it can both copy it and turn it off.
func TestSandboxKeys_shippedUnit(t *testing.T) {
	unit, err := os.ReadFile("../../../packaging/systemd/awa-agent.service")
	testaid.NoError(t, err)
	known := examWithSystemctl(t, string(unit)).unitSettings(t.Context(), sandboxKeys())
	_, sandbox, found := strings.Cut(string(unit), "\nAmbientCapabilities=CAP_NET_RAW\n")
	if !found {
		t.Fatal("the unit's sandbox doesn't start with AmbientCapabilities")
	}
	sandbox, _, _ = strings.Cut(sandbox, "[Install]")
	for line := range strings.SplitSeq(sandbox, "\n") {
		affectsChecks := line != "" && line[0] != '#' && line != "RemoveIPC=yes"
		if affectsChecks && !slices.Contains(known, line) {
			t.Errorf("doctor doesn't know %s", line)
		}
	}
}

// Doctor names a setuid program even if it can't run the check.
func TestNotCompared_setuid(t *testing.T) {
	program := filepath.Join(t.TempDir(), "sudo")
	testaid.NoError(t, os.WriteFile(program, nil, 0o700))
	testaid.NoError(t, os.Chmod(program, 0o700|os.ModeSetuid))
	reported := awa.CheckResult{Name: "raid", State: awa.CheckWarning}
	for properties, wantBlame := range map[string]bool{"NoNewPrivileges=yes\n": true, "NoNewPrivileges=no\n": false} {
		got := print(examWithSystemctl(t, properties).notCompared(t.Context(), reported, program, "slow"))
		if strings.Contains(got, "zz-sandbox-off.conf") != wantBlame {
			t.Errorf("with %sgot %s", properties, got)
		}
	}
}
