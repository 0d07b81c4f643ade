package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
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

func writeNew(f *os.File) error {
	_, err := f.WriteString("new")
	return err
}

// contents returns the names and the texts of the files in dir.
func contents(t *testing.T, dir string) string {
	entries, err := os.ReadDir(dir)
	testaid.NoError(t, err)
	var all []string
	for _, entry := range entries {
		text, _ := os.ReadFile(filepath.Join(dir, entry.Name())) // a dangling link has none
		all = append(all, entry.Name()+"="+string(text))
	}
	return strings.Join(all, " ")
}

func TestWrite(t *testing.T) {
	fillsDisk := func(f *os.File) error { return errors.Join(writeNew(f), syscall.ENOSPC) }
	for name, test := range map[string]struct {
		file  string
		flags Flags
		fill  func(*os.File) error
		err   error
		want  string
	}{
		"a link is replaced":          {"link", 0, writeNew, nil, "a=old b.new=left link=new"},
		"a full disk changes nothing": {"a", OnlyWriter, fillsDisk, syscall.ENOSPC, "a=old b.new=left link="},
		"Exclusive creates":           {"b", Exclusive, writeNew, nil, "a=old b=new b.new=left link="},
		"Exclusive keeps a file":      {"a", Exclusive, writeNew, fs.ErrExist, "a=old b.new=left link="},
		"Exclusive keeps a link":      {"link", Exclusive, writeNew, fs.ErrExist, "a=old b.new=left link="},
		"OnlyWriter cleans up":        {"b", OnlyWriter, writeNew, nil, "a=old b=new link="},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			testaid.NoError(t, os.WriteFile("a", []byte("old"), 0o600))
			testaid.NoError(t, os.WriteFile("b.new", []byte("left"), 0o600))
			testaid.NoError(t, os.Symlink("nowhere", "link"))
			err := Write(test.file, test.flags, test.fill)
			if got := contents(t, "."); !errors.Is(err, test.err) || got != test.want {
				t.Errorf("got %q and %v, want %q and %v", got, err, test.want, test.err)
			}
		})
	}
}

func TestWrite_parentOfLink(t *testing.T) {
	t.Chdir(t.TempDir())
	testaid.NoError(t, os.MkdirAll("a/b", 0o700))
	testaid.NoError(t, os.Symlink("a/b", "link"))
	testaid.NoError(t, Write("link/../file", 0, writeNew))
	if got, want := contents(t, "a"), "b= file=new"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSyncDir(t *testing.T) {
	dir := t.TempDir()
	testaid.NoError(t, SyncDir(dir))
	if err := SyncDir(filepath.Join(dir, "none")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing directory gives %v", err)
	}
}

func TestWrite_refusesAPathThatEndsInASlash(t *testing.T) {
	dir := t.TempDir()
	err := Replace(dir+"/", []byte("new"))
	if left, _ := os.ReadDir(dir); !errors.Is(err, syscall.EISDIR) || len(left) > 0 {
		t.Errorf("got %v and the files %v, want a refusal and none", err, left)
	}
}
