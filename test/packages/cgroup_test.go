//go:build system

package packages

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"are-we-alive/test/support/testaid"
)

// ownCgroups creates a cgroup for a machine in each hierarchy that systemd uses: version 1, version
// 2 or both. systemd-nspawn puts a machine into its caller's cgroups (--keep-unit), and two
// machines that shared them would kill each other's services. The cgroups are removed when the test
// ends.
func ownCgroups(t *testing.T, name string) []string {
	t.Helper()
	var all []string
	for _, hierarchy := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified"} {
		if !exists(filepath.Join(hierarchy, "cgroup.procs")) {
			continue
		}
		dir := filepath.Join(hierarchy, "awa-"+strconv.Itoa(os.Getpid())+"-"+name)
		testaid.NoError(t, os.Mkdir(dir, 0o755))
		t.Cleanup(func() {
			if err := removeCgroup(dir); err != nil {
				t.Error(err)
			}
		})
		all = append(all, dir)
	}
	if len(all) == 0 {
		t.Fatal("/sys/fs/cgroup holds no cgroups that systemd could use")
	}
	return all
}

// removeCgroup removes a cgroup and its children, which must have no processes.
func removeCgroup(dir string) error {
	var all []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			all = append(all, path)
		}
		return err
	})
	for _, path := range slices.Backward(all) {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
