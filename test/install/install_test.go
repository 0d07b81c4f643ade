//go:build system

package install

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

// TestInstall runs make install in a clone, for one user and for a packager. It isn't parallel, because the installed
// programs temporarily become the programs under test.
func TestInstall(t *testing.T) {
	clone, prefix := filepath.Join(t.TempDir(), "clone"), filepath.Join(t.TempDir(), "prefix")
	runMake := func(args ...string) string {
		return rig.OutputOf(t, makeCommand(clone, args...))
	}
	rig.Must(t, "git", "clone", "--quiet", "../..", clone)
	rig.WantText(t, runMake("install", "PREFIX="+prefix), "exit 0$")
	t.Setenv(program.EnvBin, filepath.Join(prefix, "bin"))
	rig.StartAlone(t).WantOutput("check_awa", "^AWA OK - 1 node online", "exit 0")
	rig.WantText(t, rig.FileText(t, prefix+"/lib/systemd/system/awa-agent.service"),
		"ExecStart="+prefix+"/bin/awa-agent run ",
		`ExecReload=-\+`+prefix+"/bin/awa-agent key refresh")
	rig.WantText(t, rig.FileText(t, prefix+"/share/are-we-alive/nagios/commands.cfg"), "check_awa")
	document := groupOf(t, rig.FileText(t, prefix+"/share/are-we-alive/hosts/awa-hosts"), `See (\S+\.md)`)
	rig.WantText(t, document, "^"+regexp.QuoteMeta(prefix))
	rig.WantText(t, rig.FileText(t, document), "## Hosts from the node list")
	rig.WantText(t, runMake("uninstall", "PREFIX="+prefix), "exit 0$")
	if left, err := os.ReadDir(prefix); err != nil || len(left) > 0 {
		t.Errorf("make uninstall leaves %v (%v)", left, err)
	}

	staged := t.TempDir()
	rig.WantText(t, runMake("install", "DESTDIR="+staged, "PREFIX=/usr"), "exit 0$")
	rig.WantText(t, rig.FileText(t, staged+"/usr/lib/systemd/system/awa-agent.service"),
		"ExecStart=/usr/bin/awa-agent run ")
	rig.WantText(t, rig.FileText(t, staged+"/usr/share/man/man8/check_awa.8"), "check_awa")
	rig.WantText(t, runMake("uninstall", "DESTDIR="+staged, "PREFIX=/usr"), "exit 0$")
	if _, err := os.Stat(staged + "/usr/bin"); err != nil {
		t.Errorf("a directory of the system is gone: %v", err)
	}
	rig.WantText(t, runMake("install", "PREFIX=here"), "PREFIX=here is not an absolute path", "!exit 0$")
}
