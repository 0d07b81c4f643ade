package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// BecomeOwner permanently switches a root process to the user who controls the path dataDir, usually
// the service user that owns the directory. The process then can't touch anything that this user
// couldn't, even if the user swaps a part of the path, and new files belong to the user. Missing
// directories are created. BecomeOwner does nothing unless the process runs as root.
func BecomeOwner(dataDir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	path := dataDir
	if !filepath.IsAbs(path) {
		wd, err := os.Getwd()
		if err != nil {
			return fmt.Errorf("make the data directory: %w", err)
		}
		path = wd + "/" + path // not cleaned: ".." after a symlink is the parent of the link's target
	}
	uid, gid, err := controllingUser(path)
	if err != nil || uid == 0 {
		return err
	}
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		if own, err := strconv.Atoi(u.Gid); err == nil {
			gid = own // the directory may have inherited its parent's group
		}
	}
	err = syscall.Setgroups([]int{gid})
	if err == nil {
		err = syscall.Setgid(gid)
	}
	if err == nil {
		err = syscall.Setuid(uid)
	}
	if err != nil {
		return fmt.Errorf("continue as the owner of %s (uid %d): %w: run it as that user", dataDir, uid, err)
	}
	return nil
}

// maxLinks limits the symbolic links in a path, as in Linux.
const maxLinks = 40

// controllingUser returns the owner and group of the first directory or symbolic link in an absolute path that
// root does not own. That user controls where the path leads. Only root can change the earlier
// components, so the result can't go stale. controllingUser creates missing directories. If root owns the
// whole path, a directory whose entries other users can replace is an error.
func controllingUser(path string) (uid, gid int, err error) {
	at := "/"
	links := 0
	unsafeDir := "" // the first root-owned directory that other users can change
	names := splitPath(path)
	for len(names) > 0 {
		next := filepath.Join(at, names[0]) // at has no symlinks, so ".." is its parent
		names = names[1:]
		info, err := os.Lstat(next)
		if errors.Is(err, fs.ErrNotExist) {
			if err := os.Mkdir(next, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
				return 0, 0, fmt.Errorf("make the data directory: %w", err)
			}
			info, err = os.Lstat(next) // another process may have created it first
		}
		if err != nil {
			return 0, 0, fmt.Errorf("make the data directory: %w", err)
		}
		stat := info.Sys().(*syscall.Stat_t)
		switch {
		case stat.Uid != 0:
			return int(stat.Uid), int(stat.Gid), nil
		case info.Mode()&fs.ModeSymlink != 0:
			to, err := os.Readlink(next)
			links++
			if err == nil && links > maxLinks {
				err = &fs.PathError{Op: "open", Path: path, Err: syscall.ELOOP}
			}
			if err != nil {
				return 0, 0, fmt.Errorf("make the data directory: %w", err)
			}
			if filepath.IsAbs(to) {
				at = "/"
			}
			names = slices.Concat(splitPath(to), names)
		case !info.IsDir():
			return 0, 0, fmt.Errorf("make the data directory: %w", &fs.PathError{Op: "mkdir", Path: next, Err: syscall.ENOTDIR})
		default:
			at = next
			if unsafeDir == "" && othersCanReplace(info, stat, len(names) == 0) {
				unsafeDir = next
			}
		}
	}
	if unsafeDir != "" {
		return 0, 0, fmt.Errorf("other users can replace files in %s, which is unsafe for root: run this as the "+
			"agent's user", unsafeDir)
	}
	return 0, 0, nil
}

// othersCanReplace reports whether other users can replace entries in a root-owned directory. The sticky bit
// protects root's entries but still allows new entries, so it does not make the last directory safe.
func othersCanReplace(info fs.FileInfo, stat *syscall.Stat_t, last bool) bool {
	mode := info.Mode()
	if mode&fs.ModeSticky != 0 && !last {
		return false
	}
	worldWritable := mode.Perm()&0o002 != 0
	groupWritable := mode.Perm()&0o020 != 0 && stat.Gid != 0
	return worldWritable || groupWritable
}

func splitPath(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(s string) bool { return s == "" || s == "." })
}
