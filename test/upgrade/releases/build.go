package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
)

// building keeps parallel tests from building the same programs.
var building sync.Mutex

// Build returns a directory with the awa-agent and check_awa of an earlier commit. It builds them from the history of
// the repository that contains the working directory, and keeps them in the user's cache for later runs.
func Build(commit string) (dir string, err error) {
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
	source := filepath.Join(work, "source")
	archive := filepath.Join(work, "source.tar")
	if err := os.Mkdir(source, 0o755); err != nil {
		return err
	}
	// Run git from the root, or it would archive only the working directory.
	root, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return fmt.Errorf("find the git repository: %w", err)
	}
	if err := execute(strings.TrimSpace(string(root)), "git", "archive", "--output", archive, commit); err != nil {
		return fmt.Errorf("the history lacks the commit %s, "+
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
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "GOGC=400") // GOGC speeds up the compiler
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, args[0], err, strings.TrimSpace(string(out)))
	}
	return nil
}
