package conf

import (
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"are-we-alive/pkg/awatest/testaid"
)

// TestRead_permission has the service read what root has written with a strict umask.
func TestRead_permission(t *testing.T) {
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can become another user")
	}
	path := filepath.Join(t.TempDir(), "cluster_info.json")
	testaid.NoError(t, os.WriteFile(path, []byte("{}"), 0o600))
	failed := make(chan error)
	go func() {
		runtime.LockOSThread() // for good, so that the thread ends with the goroutine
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
