//go:build system

package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

// unpackArchive unpacks a source archive of the current commit in dir, and returns the directory of the source.
func unpackArchive(t *testing.T, dir string) string {
	t.Helper()
	archive := filepath.Join(t.TempDir(), "source.tar")
	rig.Must(t, "git", "-C", "../..", "archive", "--prefix=source/", "--output", archive, "HEAD")
	rig.Must(t, "tar", "-xf", archive, "-C", dir)
	return filepath.Join(dir, "source")
}

// makeCommand returns a make command that inherits no flags from the make that runs the tests.
func makeCommand(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command("make", append([]string{"-C", dir}, args...)...)
	cmd.Env = program.Environment("MAKEFLAGS=", "MAKELEVEL=", "GOFLAGS=")
	return cmd
}

// TestArchive builds from a source archive inside another project's repository, whose commit and tag must not count.
func TestArchive(t *testing.T) {
	t.Parallel()
	other := t.TempDir()
	rig.Must(t, "git", "init", "--quiet", other)
	rig.Must(t, "git", "-C", other, "-c", "user.name=Other", "-c", "user.email=other@example.org", "-c", "commit.gpgSign=false",
		"commit", "--quiet", "--allow-empty", "--message", "Another project")
	rig.Must(t, "git", "-C", other, "update-ref", "refs/tags/v"+awa.Version, "HEAD")
	source := unpackArchive(t, other)

	staged := t.TempDir()
	rig.WantText(t, rig.OutputOf(t, makeCommand(source, "install", "DESTDIR="+staged)), "exit 0$")
	rig.WantText(t, rig.Must(t, staged+"/usr/local/bin/awa-agent", "-V"), rig.Exactly("awa-agent "+awa.Version+"\n"))

	rig.WantText(t, rig.OutputOf(t, makeCommand(source, "package", "PACKAGE_ARCHS=amd64")), "exit 0$")
	deb := source + "/dist/are-we-alive_" + packageVersion(t) + "-1_amd64.deb"
	if _, err := os.Stat(deb); err != nil {
		t.Errorf("%v: dist has\n%s", err, rig.Must(t, "ls", source+"/dist"))
	}

	// These tests read all source files, and must ignore what the builds have left.
	rig.Write(t, source+"/dist/unlinked.md", "# Not a source file\n")
	documents := makeCommand(source, "test-all", "DIRS=-short ./test/documents")
	documents.Env = append(documents.Env, program.EnvBin+"="+source+"/bin")
	rig.WantText(t, rig.OutputOf(t, documents), `ok\s+are-we-alive/test/documents`, "exit 0$")
}

// packageVersion returns the version of the current commit's packages.
func packageVersion(t *testing.T) string {
	t.Helper()
	if strings.Contains(rig.Must(t, "git", "tag", "--points-at", "HEAD"), "v"+awa.Version+"\n") {
		return awa.Version
	}
	commit := strings.Fields(rig.Must(t, "env", "TZ=UTC", "git", "log", "-1", "--date=format-local:%Y%m%d%H%M%S",
		"--format=%cd %H"))
	return awa.Version + "~git" + commit[0] + "." + commit[1][:7]
}
