package files

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/testaid"
)

// readerACL lets the user 110 read a file, and not the file's group.
var readerACL = []byte{
	2, 0, 0, 0, // version
	0x01, 0, 6, 0, 0xff, 0xff, 0xff, 0xff, // user::rw-
	0x02, 0, 4, 0, 110, 0, 0, 0, // user:110:r--
	0x04, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, // group::---
	0x10, 0, 4, 0, 0xff, 0xff, 0xff, 0xff, // mask::r--
	0x20, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, // other::---
}

func setReaderACL(t *testing.T, path, attribute string) {
	t.Helper()
	if err := unix.Setxattr(path, attribute, readerACL, 0); err != nil {
		t.Skipf("this file system has no ACLs: %v", err)
	}
}

func aclOf(path string) []byte {
	acl := make([]byte, maxAttribute)
	size, _ := unix.Getxattr(path, aclAttribute, acl)
	return acl[:max(size, 0)]
}

// oldFile returns the path of a new file with mode 640.
func oldFile(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config")
	testaid.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
	testaid.NoError(t, os.Chmod(path, 0o640))
	return path
}

func TestRewrite_keepsOwnerModeAndLink(t *testing.T) {
	path := oldFile(t)
	uid, gid := os.Geteuid(), os.Getegid()
	if os.Chown(path, 110, 111) == nil { // only root may
		uid, gid = 110, 111
	}
	link := filepath.Join(t.TempDir(), "link")
	testaid.NoError(t, os.Symlink(path, link))
	testaid.NoError(t, Rewrite(link, []byte("new"), 0o644))

	if text, err := os.ReadFile(path); string(text) != "new" {
		t.Errorf("the link's target has %q (%v), want the new text", text, err)
	}
	info, err := os.Stat(path)
	testaid.NoError(t, err)
	if owner := info.Sys().(*syscall.Stat_t); int(owner.Uid) != uid || int(owner.Gid) != gid || info.Mode() != 0o640 {
		t.Errorf("the file has %d:%d %o, want %d:%d 640", owner.Uid, owner.Gid, info.Mode(), uid, gid)
	}
}

func TestRewrite_keepsACL(t *testing.T) {
	path := oldFile(t)
	setReaderACL(t, path, aclAttribute)
	testaid.NoError(t, Rewrite(path, []byte("new"), 0o644))
	if got := aclOf(path); !bytes.Equal(got, readerACL) {
		t.Errorf("the ACL is %v, want %v", got, readerACL)
	}
}

func TestRewrite_inheritsNoACL(t *testing.T) {
	path := oldFile(t)
	setReaderACL(t, filepath.Dir(path), "system.posix_acl_default")
	testaid.NoError(t, Rewrite(path, []byte("new"), 0o644))
	if got := aclOf(path); len(got) > 0 {
		t.Errorf("the ACL is %v, want none as before", got)
	}
}

// The umask belongs to the process, so this test must not be parallel.
func TestRewrite_createsWithMode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "address")
	defer syscall.Umask(syscall.Umask(0o077))
	testaid.NoError(t, Rewrite(path, []byte("new"), 0o644))
	info, err := os.Stat(path)
	testaid.NoError(t, err)
	if info.Mode() != 0o644 {
		t.Errorf("the mode is %o, want 644", info.Mode())
	}
}

func TestReplaceDurably_errorNamesTheRealFile(t *testing.T) {
	path := oldFile(t)
	err := ReplaceDurably(path, []byte("new"), func(f *os.File) error {
		f.Close()
		return f.Chmod(0o600)
	})
	if !errors.Is(err, fs.ErrClosed) || !strings.HasPrefix(err.Error(), "chmod "+path+": ") ||
		strings.Contains(err.Error(), "\n") {
		t.Errorf("the error is %q, want one line about %s", err, path)
	}
}
