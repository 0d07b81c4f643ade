package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestReplace(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	wantOnlyFile := func(text string, mode fs.FileMode) {
		t.Helper()
		got, err := os.ReadFile(path)
		testaid.NoError(t, err)
		info, err := os.Stat(path)
		testaid.NoError(t, err)
		entries, err := os.ReadDir(dir)
		testaid.NoError(t, err)
		if string(got) != text || info.Mode() != mode || len(entries) != 1 {
			t.Errorf("got %q with mode %v among %v, want only %q with mode %v", got, info.Mode(), entries, text, mode)
		}
	}
	testaid.NoError(t, Replace(path, []byte("first")))
	wantOnlyFile("first", 0o600)

	testaid.NoError(t, ReplaceDurably(path, []byte("second"), func(f *os.File) error { return f.Chmod(0o644) }))
	wantOnlyFile("second", 0o644)

	err := ReplaceDurably(path, []byte("third"), func(*os.File) error { return fs.ErrPermission })
	if !errors.Is(err, fs.ErrPermission) {
		t.Errorf("got %v, want the error of setAccess", err)
	}
	wantOnlyFile("second", 0o644)
}
