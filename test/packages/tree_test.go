//go:build system

package packages

import (
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/debian"
	"are-we-alive/test/support/testaid"
)

// minimalDebian returns a minimal Debian, including Debian's default firewall. scratch is a temporary directory.
func minimalDebian(scratch string) (tree string, err error) {
	// The machines have no network, so they need what the package recommends from the start.
	return treeStore(scratch).Bootstrap("", "systemd", "systemd-sysv", "dbus", "nftables", "ca-certificates")
}

// treeStore returns the user's cache. The tests for a release use scratch instead, to get Debian's latest packages.
func treeStore(scratch string) debian.Store {
	if cache, err := debian.Cache(); err == nil && !testaid.Release() {
		return cache
	}
	return debian.Store(scratch)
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
	tree, err := treeStore(theStage.dir).Install(theStage.tree+name+script, func(tree string) error {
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
