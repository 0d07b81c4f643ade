//go:build system

// Package packages builds the packages and tests them with real tools: dpkg and systemd in a Debian
// container, rpm, lintian and rpmlint.
//
// It needs root and the programs that `make package-test` installs. It works in a temporary
// directory, and keeps the Debian systems that it installs in the user's cache directory.
package packages

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"are-we-alive/test/support/testaid"
)

// envNoSkip is the environment variable that forbids skipping tests, as in CI.
const envNoSkip = "AWA_TEST_NO_SKIP"

// newVersion is the version of the second build, which the tests upgrade to.
const newVersion = "99.0"

// stage holds the read-only fixtures that all tests share.
type stage struct {
	dir   string
	tree  string // a minimal Debian
	first string // package directories: the current source,
	again string // the same, built in a different environment (releases only),
	newer string // and with newVersion
}

var theStage stage

func TestMain(m *testing.M) {
	if name := os.Getenv(envAhead); name != "" {
		os.Exit(runAhead(name))
	}
	os.Exit(runTests(m))
}

func runTests(m *testing.M) int {
	if why := skipReason(); why != "" {
		fmt.Fprintln(os.Stderr, "*** NOT TESTED, no package at all: "+why)
		if os.Getenv(envNoSkip) != "" {
			return 1
		}
		return 0
	}
	dir, err := os.MkdirTemp("", "awa-packages-")
	if err == nil {
		defer os.RemoveAll(dir)
		theStage, err = prepare(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// skipReason returns the reason that the tests can't run, or "".
func skipReason() string {
	if os.Getuid() != 0 {
		return "that takes root"
	}
	for _, name := range []string{"debootstrap", "systemd-nspawn", "lintian", "rpm", "rpmlint", "cpio", "ss",
		"shellcheck", "dpkg", "git"} {
		if _, err := exec.LookPath(name); err != nil {
			return name + " is missing: make package-test installs it"
		}
	}
	return ""
}

// prepare builds the packages in two differently named directories, and bootstraps a minimal Debian
// in parallel.
func prepare(dir string) (stage, error) {
	s := stage{dir: dir, newer: filepath.Join(dir, "newer")}
	var group errgroup.Group
	group.Go(func() (err error) {
		s.tree, err = minimalDebian(dir)
		return err
	})
	group.Go(func() error {
		var err error
		if !testaid.Release() {
			s.first, err = build("package", filepath.Join(dir, "here"), "022", "PACKAGE_ARCHS=amd64",
				"TARBALL_TARGETS=linux/amd64")
		} else if s.first, err = build("release", filepath.Join(dir, "here"), "022"); err == nil {
			s.again, err = build("release", filepath.Join(dir, "in", "another", "folder"), "077", "TZ=Pacific/Auckland",
				"LC_ALL=C.UTF-8")
		}
		if err != nil {
			return err
		}
		built, err := build("package", filepath.Join(dir, "third"), "022", "PACKAGE_VERSION="+newVersion, "PACKAGE_ARCHS=amd64")
		s.newer = built
		return err
	})
	err := group.Wait()
	return s, err
}

// build copies the source into a directory under the given umask, and runs a make target there.
func build(target, folder, umask string, env ...string) (dist string, err error) {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return "", err
	}
	if _, err := command("../..", "sh", "-c",
		`umask "$1"; tar -c --exclude=./dist --exclude=./bin . | tar -x --no-same-permissions -C "$0"`, folder,
		umask); err != nil {
		return "", err
	}
	// git refuses to read a directory that another user owns.
	if _, err := command(folder, "chown", "-R", "0:0", "."); err != nil {
		return "", err
	}
	_, err = command(folder, "env", append(env, "GOGC=400", "sh", "-c", "umask "+umask+"; make "+target)...)
	return filepath.Join(folder, "dist"), err
}

// command runs a program and returns its stdout. An error includes its stderr.
func command(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%s %s: %w\n%s%s", name, strings.Join(args, " "), err, &out, &errs)
	}
	return out.String(), nil
}

// must runs a program that must succeed.
func must(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := command("", name, args...)
	testaid.NoError(t, err)
	return out
}

// file returns the only package in a directory with the given suffix.
func file(t *testing.T, dist, suffix string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dist, "*"+suffix))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s holds %q instead of one package %s (%v)", dist, found, suffix, err)
	}
	return found[0]
}

// exists reports whether a path exists, usable or not.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
