package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// Rewrite durably replaces the text of a file that an administrator may have set up. It follows a link, and keeps the
// owner, the group, the mode and the ACL. A file that doesn't exist yet gets newMode, whatever the umask is.
func Rewrite(path string, text []byte, newMode fs.FileMode) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return ReplaceDurably(path, text, func(f *os.File) error {
		old, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			return f.Chmod(newMode)
		}
		if err != nil {
			return err
		}
		owner := old.Sys().(*syscall.Stat_t)
		if err := f.Chown(int(owner.Uid), int(owner.Gid)); err != nil {
			return err
		}
		if err := copyACL(f, path); err != nil {
			return &fs.PathError{Op: "keep the ACL of", Path: path, Err: err}
		}
		return f.Chmod(old.Mode().Perm())
	})
}

const (
	// aclAttribute is the extended attribute in which Linux keeps the entries of setfacl(1).
	aclAttribute = "system.posix_acl_access"
	// maxAttribute is Linux's limit for the size of an extended attribute.
	maxAttribute = 64 << 10
)

// copyACL copies the ACL of the file at path to a new file. If there is none, the new file loses the ACL that it may have
// inherited from its directory.
func copyACL(to *os.File, path string) error {
	acl := make([]byte, maxAttribute)
	size, err := unix.Getxattr(path, aclAttribute, acl)
	if err != nil { // the file has no ACL, or the system has none
		unix.Fremovexattr(int(to.Fd()), aclAttribute) // fails for the same reasons
		return nil
	}
	return unix.Fsetxattr(int(to.Fd()), aclAttribute, acl[:size], 0)
}
