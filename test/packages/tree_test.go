//go:build system

package packages

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// minimalDebian returns a minimal Debian from this machine's mirror, including Debian's default firewall. scratch is a
// temporary directory.
func minimalDebian(scratch string) (tree string, err error) {
	targets, err := command("", "apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME)", "Created-By: Packages")
	if err != nil {
		return "", err
	}
	release, err := command("", "sh", "-c", ". /etc/os-release && echo $VERSION_CODENAME")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(targets) {
		mirror, codename, _ := strings.Cut(strings.TrimSpace(line), " ")
		if codename != strings.TrimSpace(release) {
			continue
		}
		// The machines have no network, so they need what the package recommends from the start.
		const include = "--include=systemd,systemd-sysv,dbus,nftables,ca-certificates"
		return installOnce(scratch, line+include, func(tree string) error {
			_, err := command("", "debootstrap", "--variant=minbase", include, codename, tree, mirror)
			return err
		})
	}
	return "", fmt.Errorf("apt names no mirror for %q:\n%s", release, targets)
}

// removeDownloads is a script that removes apt's package lists and archives from a tree. A machine without a network
// can't use them, but they double the size of each copy, and apt would read the lists for seconds at every call.
const removeDownloads = "rm -f var/lib/apt/lists/*_* var/cache/apt/*.bin var/cache/apt/archives/*.deb"

// installOnce returns the directory that install has filled for a recipe, now or in an earlier run. Installing takes
// minutes, so the directory is in the user's cache. The tests for a release use scratch, to get Debian's latest packages.
func installOnce(scratch, recipe string, install func(tree string) error) (tree string, err error) {
	home := scratch
	if cache, err := os.UserCacheDir(); err == nil && !testaid.Release() {
		home = filepath.Join(cache, "are-we-alive", "debian")
	}
	tree = filepath.Join(home, fmt.Sprintf("%.8x", sha256.Sum256([]byte(recipe+removeDownloads))))
	if isDir(tree) {
		return tree, nil
	}
	if err := os.MkdirAll(home, 0o700); err != nil {
		return "", err
	}
	unfinished, err := os.MkdirTemp(home, "unfinished-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(unfinished)
	root := filepath.Join(unfinished, "root")
	if err := install(root); err != nil {
		return "", err
	}
	if _, err := command(root, "sh", "-c", removeDownloads); err != nil {
		return "", err
	}
	if err := os.Rename(root, tree); err != nil && !isDir(tree) { // another run may have been quicker
		return "", err
	}
	return tree, nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// copyTree returns the test's own copy of a minimal Debian.
func copyTree(t *testing.T, name string) string {
	t.Helper()
	return copyOf(t, theStage.tree, name)
}

func copyOf(t *testing.T, tree, name string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), name)
	must(t, "cp", "-a", tree, dir)
	return dir
}

// treeWith is like copyTree, with extra Debian packages from this machine's mirror.
func treeWith(t *testing.T, name string, packages ...string) string {
	t.Helper()
	script := "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends " +
		strings.Join(packages, " ")
	tree, err := installOnce(theStage.dir, theStage.tree+name+script, func(tree string) error {
		if _, err := command("", "cp", "-a", theStage.tree, tree); err != nil {
			return err
		}
		_, err := command("", "systemd-nspawn", "--quiet", "--pipe", "--register=no", "--keep-unit", "--suppress-sync=yes",
			"--machine="+name, "--directory="+tree, "sh", "-c", script)
		return err
	})
	testaid.NoError(t, err)
	return copyOf(t, tree, name)
}
