//go:build system

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/program"
)

// TestInstall installs what a clone of the repository holds for one user, and for a packager. It isn't parallel to others,
// since the programs that it installs are those under test meanwhile.
func TestInstall(t *testing.T) {
	clone, prefix := filepath.Join(t.TempDir(), "clone"), filepath.Join(t.TempDir(), "prefix")
	command := func(name string, args ...string) (string, error) {
		cmd := exec.Command(name, args...)
		cmd.Env = append(program.Environment(), "MAKEFLAGS=", "MAKELEVEL=") // of the make that runs this test
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	mustRun := func(name string, args ...string) {
		t.Helper()
		if out, err := command(name, args...); err != nil {
			t.Fatalf("%s %q: %v\n%s", name, args, err, out)
		}
	}
	holds := func(file, text string) {
		t.Helper()
		if b, err := os.ReadFile(file); err != nil || !strings.Contains(string(b), text) {
			t.Errorf("%s does not hold %q (%v)", file, text, err)
		}
	}
	mustRun("git", "clone", "--quiet", "..", clone)
	mustRun("make", "-C", clone, "install", "PREFIX="+prefix)
	t.Setenv(program.EnvBin, filepath.Join(prefix, "bin"))
	a := newCluster(t, 1).agents[0]
	if r := program.Run(t, "check_awa", "-H", a.Addr()); r.Code != 0 || !strings.HasPrefix(r.Out, "AWA OK - 1 node online") {
		t.Errorf("check_awa says %+v", r)
	}
	holds(prefix+"/lib/systemd/system/awa-agent.service", "ExecStart="+prefix+"/bin/awa-agent run ")
	holds(prefix+"/share/doc/are-we-alive/examples/nagios/commands.cfg", "check_awa")
	mustRun("make", "-C", clone, "uninstall", "PREFIX="+prefix)
	if left, err := os.ReadDir(prefix); err != nil || len(left) > 0 {
		t.Errorf("make uninstall leaves %v (%v)", left, err)
	}

	staged := t.TempDir()
	mustRun("make", "-C", clone, "install", "DESTDIR="+staged, "PREFIX=/usr")
	holds(staged+"/usr/lib/systemd/system/awa-agent.service", "ExecStart=/usr/bin/awa-agent run ")
	holds(staged+"/usr/share/man/man8/check_awa.8", "check_awa")
	mustRun("make", "-C", clone, "uninstall", "DESTDIR="+staged, "PREFIX=/usr")
	if _, err := os.Stat(staged + "/usr/bin"); err != nil {
		t.Errorf("a directory of the system is gone: %v", err)
	}
	if out, err := command("make", "-C", clone, "install", "PREFIX=here"); err == nil ||
		!strings.Contains(out, "PREFIX=here is not an absolute path") {
		t.Errorf("with a relative PREFIX: %v\n%s", err, out)
	}
}
