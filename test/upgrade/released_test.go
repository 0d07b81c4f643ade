//go:build system

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// everyCommit runs a test for each of the released commits.
func everyCommit(t *testing.T, test func(t *testing.T, commit string)) {
	forCommits(t, releases.All(), test)
}

// forCommits runs a test for each of the given commits, in parallel.
func forCommits(t *testing.T, commits []string, test func(t *testing.T, commit string)) {
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			test(t, commit)
		})
	}
}

// released returns the programs of a released commit, built from the
// repository's own history. They are kept in the user's cache for later runs.
func released(t testing.TB, commit string) (agent, check string) {
	t.Helper()
	dir, err := buildReleased(commit)
	testaid.NoError(t, err)
	return filepath.Join(dir, "awa-agent"), filepath.Join(dir, "check_awa")
}

// building keeps parallel tests from building the same programs.
var building sync.Mutex

func buildReleased(commit string) (dir string, err error) {
	building.Lock()
	defer building.Unlock()
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "are-we-alive-released")
	dir = filepath.Join(cache, commit+"-"+runtime.Version())
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(cache, "build-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	if err := build(commit, work); err != nil {
		return "", err
	}
	// Several runs may build at once. The first to finish wins.
	if err := os.Rename(filepath.Join(work, "bin"), dir); err != nil {
		if _, missing := os.Stat(dir); missing != nil {
			return "", err
		}
	}
	return dir, nil
}

// build builds a commit's programs into work/bin.
func build(commit, work string) error {
	source, archive := filepath.Join(work, "source"), filepath.Join(work, "source.tar")
	if err := os.Mkdir(source, 0o755); err != nil {
		return err
	}
	// Run git from the root, or it would archive only this directory.
	if err := execute("../..", "git", "archive", "--output", archive, commit); err != nil {
		return fmt.Errorf("the history lacks the released commit %s, "+
			"fetch all of it with `git fetch --unshallow`: %w", commit, err)
	}
	if err := execute(source, "tar", "-xf", archive); err != nil {
		return err
	}
	for out, pkg := range map[string]string{"awa-agent": "./agent", "check_awa": "./check"} {
		err := execute(source, "go", "build", "-trimpath", "-buildvcs=false", "-o", filepath.Join(work, "bin", out), pkg)
		if err != nil {
			return err
		}
	}
	return nil
}

// execute runs a command in a directory. An error includes the command's output.
func execute(dir, name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, args[0], err, strings.TrimSpace(string(out)))
	}
	return nil
}

func TestReleased(t *testing.T) {
	for _, commit := range releases.All() {
		agent, check := released(t, commit)
		for _, program := range []string{agent, check} {
			if _, err := exec.LookPath(program); err != nil {
				t.Errorf("%s: %v", commit, err)
			}
		}
	}
	if _, err := buildReleased("0123456"); err == nil || !strings.Contains(err.Error(), "lacks the released commit 0123456") {
		t.Errorf("a commit that isn't there: %v", err)
	}
}
