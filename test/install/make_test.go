//go:build system

package install

import (
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

func TestMake_withoutGo(t *testing.T) {
	t.Parallel()
	source, staged := unpackArchive(t, t.TempDir()), t.TempDir()
	runMake := func(target string) string {
		return rig.OutputOf(t, makeCommand(source, target, "GO=no-such-go", "DESTDIR="+staged))
	}
	for _, target := range []string{"demo", "build", "install", "test", "lint", "package", "release"} {
		rig.WantText(t, runMake(target), `needs Go 1\.[0-9.]+ or later, but the command no-such-go is missing`,
			"https://go.dev/dl/", "exit 2$")
	}

	// After make build, root needs no Go.
	rig.Write(t, source+"/bin/awa-agent", "built")
	rig.Write(t, source+"/bin/check_awa", "built")
	for _, target := range []string{"help", "build", "install", "uninstall", "clean"} {
		rig.WantText(t, runMake(target), "!no-such-go", "exit 0$")
	}
}

func TestMake_installWithStrictUmask(t *testing.T) {
	t.Parallel()
	source, staged := unpackArchive(t, t.TempDir()), t.TempDir()
	rig.Write(t, source+"/bin/awa-agent", "built")
	rig.Write(t, source+"/bin/check_awa", "built")
	rig.Must(t, "chmod", "-R", "go=", source)
	rig.Must(t, "sh", "-c", `umask 077; MAKEFLAGS= make -C "$0" install GO=no-such-go DESTDIR="$1"`, source, staged)
	hidden := rig.Must(t, "find", staged+"/usr", "!", "-perm", "-o=r", "-o", "-perm", "-u=x", "!", "-perm", "-o=x")
	if hidden != "" {
		t.Errorf("other users can't use:\n%s", hidden)
	}
}

func TestMake_oldGo(t *testing.T) {
	t.Parallel()
	source, newer := unpackArchive(t, t.TempDir()), t.TempDir()
	rig.Write(t, source+"/go.mod", "module are-we-alive\n\ngo 1.100.2\n")
	needGo := func(args ...string) string {
		return rig.OutputOf(t, makeCommand(source, append(args, "need-go")...))
	}
	const refusal = `needs Go 1\.100\.2 or later, but /\S+/go is Go 1\.\d\d\b`
	rig.WantText(t, needGo("GOTOOLCHAIN=local"), refusal, "https://go.dev/dl/", "exit 2$")

	// With GOTOOLCHAIN=path, Go switches as it does by default, but downloads nothing.
	switching := []string{"GOTOOLCHAIN=path", "PATH=" + newer + ":" + os.Getenv("PATH")}
	rig.WantText(t, needGo(switching...), refusal, "exit 2$")
	script := "#!/bin/sh\necho go version go1.100.2 linux/amd64\n"
	testaid.NoError(t, testaid.WriteProgram(filepath.Join(newer, "go1.100.2"), []byte(script), 0o755))
	rig.WantText(t, needGo(switching...), "exit 0$")
}
