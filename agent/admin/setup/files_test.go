package setup

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// The umask belongs to the process, so this test must not be parallel.
func TestMakePublicDir_ignoresUmask(t *testing.T) {
	top := t.TempDir()
	testaid.NoError(t, os.Chmod(top, 0o700))
	defer syscall.Umask(syscall.Umask(0o077))
	testaid.NoError(t, makePublicDir(filepath.Join(top, "a", "b")))
	for dir, want := range map[string]os.FileMode{".": 0o700, "a": 0o755, "a/b": 0o755} {
		info, err := os.Stat(filepath.Join(top, dir))
		testaid.NoError(t, err)
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has mode %o, want %o", dir, got, want)
		}
	}
}
