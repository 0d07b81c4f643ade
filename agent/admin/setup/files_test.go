package setup

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"are-we-alive/pkg/conf"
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

func TestWriteConfig_hidesOnlyANewFile(t *testing.T) {
	for name, test := range map[string]struct {
		isPrivate  bool
		oldMode    os.FileMode // 0 for no file
		wantPublic bool
		wantAddr   string
	}{
		"new":            {wantAddr: "127.0.0.1:7"},
		"new for --here": {isPrivate: true},
		"hidden":         {oldMode: 0o640, wantAddr: "127.0.0.1:7"},
		"public":         {oldMode: 0o644, wantPublic: true},
	} {
		s := Server{ConfigFile: filepath.Join(t.TempDir(), "config.json"), isPrivate: test.isPrivate}
		if test.oldMode != 0 {
			testaid.NoError(t, os.WriteFile(s.ConfigFile, []byte("{}"), 0o600))
			testaid.NoError(t, os.Chmod(s.ConfigFile, test.oldMode))
		}
		testaid.NoError(t, s.writeConfig([]byte(`{"my_port": 7}`)))
		info, err := os.Stat(s.ConfigFile)
		testaid.NoError(t, err)
		if isPublic := info.Mode()&0o004 != 0; isPublic != test.wantPublic {
			t.Errorf("%s: the mode is %o, want all users to read it: %t", name, info.Mode(), test.wantPublic)
		}
		if got := conf.PublishedAddr(s.ConfigFile); got != test.wantAddr {
			t.Errorf("%s: other users get the address %q, want %q", name, got, test.wantAddr)
		}
	}
}
