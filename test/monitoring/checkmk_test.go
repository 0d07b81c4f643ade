//go:build system

package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestCheckmk runs the shipped local check as Checkmk's agent does, and checks its output against
// the documented format (docs.checkmk.com/latest/en/localchecks.html). Debian doesn't package
// Checkmk itself.
func TestCheckmk(t *testing.T) {
	t.Parallel()
	c := rig.NewCluster(t, 3)
	path := os.Getenv(program.EnvBin) + ":" + os.Getenv("PATH")
	asked := "-w 0 -c 50% --rtt-warning 3 --exclude test* -v --perfdata nodes -H " + c.Agents[0].Addr()
	// The state, the service, the metrics as value;warn;crit;min;max without units or else -, and the text.
	const line = `^%d "are-we-alive" online=%d;;;0;3\|offline=%[1]d;0;1\.5;0;3\|unreachable=0;0;;0;3\|mismatch=0;0;1\.5;0;3\|` +
		`maintenance=0;;;0\|health=0;;;0\|behind=\d+;;;0\|rtt_max=0\.\d+;3;;0\|skew_max=0\.\d+;5;;0\|time=\d\.\d+;;;0\|` +
		`state=%[1]d;;;0;3(?:\|loss_max=[\d.]+;;;0;100)? %[3]s\n$`
	const unknown = `^3 "are-we-alive" - AWA UNKNOWN - `
	dead := "AWA WARNING - " + say.AgentDown.Plugin("a3") + ` \(2 of 3 online\)`
	rig.WantText(t, runCheckmk(t, path, asked), fmt.Sprintf(line, 0, 3, "AWA OK - 3 nodes online"))
	c.Agents[2].Kill()
	rig.WantText(t, runCheckmk(t, path, asked), fmt.Sprintf(line, 1, 2, dead))
	rig.WantText(t, runCheckmk(t, path, "-H"), unknown+`.*\n$`)

	// Hide check_awa, even if our package is installed.
	path = t.TempDir()
	for _, name := range []string{"head", "sed"} {
		testaid.NoError(t, os.Symlink(testaid.Tool(t, name), filepath.Join(path, name)))
	}
	rig.WantText(t, runCheckmk(t, path, ""), unknown+`check_awa did not run \(exit code 127\): is it in PATH\?\n$`)
}

// runCheckmk runs the local check in a directory with a file that matches a glob in the options.
func runCheckmk(t *testing.T, path, options string) string {
	t.Helper()
	script, err := filepath.Abs("../../packaging/checkmk/are_we_alive")
	testaid.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), script)
	cmd.Dir = t.TempDir()
	rig.Write(t, filepath.Join(cmd.Dir, "test1"), "")
	rig.Write(t, filepath.Join(cmd.Dir, "test2"), "")
	cmd.Env = program.Environment("PATH="+path, "AWA_OPTIONS="+options)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v, want success: %s", cmd, err, out)
	}
	return string(out)
}
