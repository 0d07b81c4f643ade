// Package debian installs Debian systems into directories, from this machine's mirror. That takes root and minutes, so
// each system is installed only once.
package debian

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Store is a directory of installed systems. Several processes can use it at once.
type Store string

// Cache returns the store in the user's cache directory.
func Cache() (Store, error) {
	cache, err := os.UserCacheDir()
	return Store(filepath.Join(cache, "are-we-alive", "debian")), err
}

// Bootstrap returns the directory of a minimal Debian with extra packages. An empty codename means this machine's release.
func (s Store) Bootstrap(codename string, packages ...string) (tree string, err error) {
	mirror, own, err := findMirror()
	if err != nil {
		return "", err
	}
	if codename == "" {
		codename = own
	}
	include := "--include=" + strings.Join(packages, ",")
	return s.Install(mirror+" "+codename+"\n"+include, func(tree string) error {
		_, err := run("", "debootstrap", "--variant=minbase", include, codename, tree, mirror)
		return err
	})
}

// Unpack returns a directory with the files of a package for this machine's release, without its dependencies. It is for
// a package that conflicts with an installed one.
func (s Store) Unpack(name string) (tree string, err error) {
	mirror, codename, err := findMirror()
	if err != nil {
		return "", err
	}
	return s.Install(mirror+" "+codename+"\nunpack "+name, func(tree string) error {
		_, err := run(filepath.Dir(tree), "sh", "-c", `apt-get download "$0" && dpkg-deb --extract ./*.deb "$1"`, name, tree)
		return err
	})
}

// findMirror returns the codename of this machine's release, and the mirror that apt uses for it.
func findMirror() (mirror, codename string, err error) {
	targets, err := run("", "apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME)", "Created-By: Packages")
	if err != nil {
		return "", "", err
	}
	codename, err = run("", "sh", "-c", `. /etc/os-release && printf %s "$VERSION_CODENAME"`)
	if err != nil {
		return "", "", err
	}
	for line := range strings.Lines(targets) {
		if mirror, ok := strings.CutSuffix(strings.TrimSpace(line), " "+codename); ok {
			return mirror, codename, nil
		}
	}
	return "", "", fmt.Errorf("apt names no mirror for %q:\n%s", codename, targets)
}

// removeDownloads is a script that removes apt's package lists and archives from a tree. A machine without a network
// can't use them, but they double the size of each copy, and apt would read the lists for seconds at every call.
const removeDownloads = "rm -f var/lib/apt/lists/*_* var/cache/apt/*.bin var/cache/apt/archives/*.deb"

// Install returns the directory that install has filled for a recipe, now or in an earlier run.
func (s Store) Install(recipe string, install func(tree string) error) (tree string, err error) {
	tree = filepath.Join(string(s), fmt.Sprintf("%.8x", sha256.Sum256([]byte(recipe+removeDownloads))))
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return "", err
	}
	lock, err := os.Create(tree + ".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", tree, err)
	}
	if _, err := os.Stat(tree); err == nil {
		return tree, nil
	}
	unfinished, err := os.MkdirTemp(string(s), "unfinished-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(unfinished)
	root := filepath.Join(unfinished, "root")
	if err := install(root); err != nil {
		return "", err
	}
	if _, err := run(root, "sh", "-c", removeDownloads); err != nil {
		return "", err
	}
	return tree, os.Rename(root, tree)
}

// run runs a program in a directory and returns its stdout. An error includes all its output.
func run(dir, name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Stderr = &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), nil
}
