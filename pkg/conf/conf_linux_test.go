package conf

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// The service can't read a file that root wrote with a strict umask. The error says how to fix that.
func TestRead_permission(t *testing.T) {
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can become another user")
	}
	path := filepath.Join(t.TempDir(), "cluster_info.json")
	testaid.NoError(t, os.WriteFile(path, []byte("{}"), 0o600))
	failed := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
		err := syscall.Setfsuid(65534)
		if err == nil {
			_, err = Read(path, "")
		}
		failed <- err
	}()
	want := "the configuration can't be read: open " + path + ": permission denied: let all users read it (chmod 644)"
	if err := <-failed; err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}

// FindKey is run as a user who can read only some of the key files.
func TestFindKey(t *testing.T) {
	dir := t.TempDir()
	testaid.NoError(t, errors.Join(os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755)))
	file := func(name string, mode os.FileMode) string {
		path := filepath.Join(dir, name)
		testaid.NoError(t, errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, mode)))
		return path
	}
	first, second, denied, none := file("first", 0o644), file("second", 0o644), file("denied", 0), dir+"/none"
	runtime.LockOSThread()  // never unlocked, so that the thread ends with the test
	syscall.Setfsuid(65534) // root can read every file
	defer syscall.Setfsuid(os.Geteuid())
	for name, test := range map[string]struct {
		named *string
		usual []string
		want  string
	}{
		"the first":                         {nil, []string{first, second}, first},
		"the second":                        {nil, []string{none, second}, second},
		"none":                              {nil, []string{none, none}, ""},
		"the named one":                     {&none, []string{first}, none},
		"an empty name":                     {new(string), []string{first}, ""},
		"a bad one is not ignored":          {nil, []string{dir, second}, dir},
		"one that can't be read is ignored": {nil, []string{denied, second}, second},
	} {
		if got, err := FindKey(test.named, test.usual...); err != nil || got != test.want {
			t.Errorf("%s: %q, %v, want %q", name, got, err, test.want)
		}
	}
	want := "key file " + denied + ": permission denied: run it with sudo, or make a check key for " + ownName() +
		": sudo awa-agent key new-check --for " + ownName()
	if got, err := FindKey(nil, none, denied); got != "" || err == nil || err.Error() != want {
		t.Errorf("%q, %v, want %s", got, err, want)
	}
}
