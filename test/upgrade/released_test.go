//go:build system

package upgrade

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// everyCommit runs a test for each of the commits whose data must open.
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

// released returns the programs of an earlier commit.
func released(t testing.TB, commit string) (agent, check string) {
	t.Helper()
	dir, err := releases.Build(commit)
	testaid.NoError(t, err)
	return filepath.Join(dir, "awa-agent"), filepath.Join(dir, "check_awa")
}

func TestReleased(t *testing.T) {
	for _, commit := range releases.All() {
		agent, check := released(t, commit)
		for _, program := range []string{agent, check} {
			if _, err := exec.LookPath(program); err != nil {
				t.Errorf("looking for a program of %s: %v, want it built", commit, err)
			}
		}
	}
	_, err := releases.Build("0123456")
	if err == nil || !strings.Contains(err.Error(), "lacks the commit 0123456") {
		t.Errorf("a commit that isn't there: %v", err)
	}
}

func TestReleased_documented(t *testing.T) {
	var documented []string
	row := regexp.MustCompile(`(?m)^\| ([0-9a-f]{7,}) \|`)
	for _, found := range row.FindAllStringSubmatch(readFile(t, "../../docs/dev/releases.md"), -1) {
		documented = append(documented, found[1])
	}
	if !slices.Equal(documented, releases.All()) {
		t.Errorf("docs/dev/releases.md lists %v, want %v", documented, releases.All())
	}
}
