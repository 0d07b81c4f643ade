package conf

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"are-we-alive/pkg/awa"
)

// UserKeyFile returns the path of a user's own check key, which awa-agent key check --for writes. The file name has the
// uid, because a static binary can't look up every user name.
func UserKeyFile(uid int) string {
	return filepath.Join(filepath.Dir(awa.CheckKeyFile), fmt.Sprintf("check-%d.key", uid))
}

// CheckKeyFiles returns the default check key paths: this user's file, then the system-wide file.
func CheckKeyFiles() []string { return []string{UserKeyFile(os.Geteuid()), awa.CheckKeyFile} }

// FindKey returns *named if that is set, and otherwise the first default key file that exists. It returns "" for no key.
// It skips a file that this user may not read, because a monitoring host that is also a server has both kinds of key.
// If no other file is left it fails, because agents with a key only answer clients with a key.
func FindKey(named *string, defaults ...string) (path string, denied error) {
	if named != nil {
		return *named, nil
	}
	for _, path := range defaults {
		file, _, err := awa.OpenFile(path, MaxSize)
		file.Close() // does nothing for nil
		switch dir := closedDir(path); {
		case dir == filepath.Dir(awa.ConfigFile): // a new key in it would not help
			denied = cmp.Or(denied, fmt.Errorf("this user can't read the configuration and the keys in %s: %w: "+
				"run sudo chmod 755 %[1]s", dir, fs.ErrPermission))
		case errors.Is(err, fs.ErrPermission):
			denied = cmp.Or(denied, fmt.Errorf("key file %s: %w: %s", path, fs.ErrPermission,
				keyRemedy(path, isOnlyForRoot(path), ownName(), ownGroup())))
		case !errors.Is(err, fs.ErrNotExist):
			return path, nil // the caller reads it, and reports what else is wrong
		}
	}
	return "", denied
}

// keyRemedy says how the user with this name and primary group gets a key, if it can't read the one at path. It hands
// over only the shared check key, only if no other user would lose it, and only to a group of the user's own.
func keyRemedy(path string, onlyForRoot bool, name, group string) string {
	if path == awa.CheckKeyFile && onlyForRoot && group == name && name != "nobody" {
		// A plugin line can't have an ampersand.
		return fmt.Sprintf("as root, run chown root:%s %s, then chmod 640 %[2]s", group, path)
	}
	return fmt.Sprintf("run it with sudo, or make a check key for %s: sudo awa-agent key check --for %[1]s", name)
}

// isOnlyForRoot reports whether neither the owner nor the group of the file at path lets anyone but root read it.
func isOnlyForRoot(path string) bool {
	file, err := os.Stat(path)
	if err != nil {
		return false
	}
	owner := file.Sys().(*syscall.Stat_t)
	return owner.Uid == 0 && (owner.Gid == 0 || file.Mode().Perm()&0o040 == 0)
}

// ownGroup returns the name of this process's primary group, or "".
func ownGroup() string {
	if g, err := user.LookupGroupId(strconv.Itoa(os.Getegid())); err == nil {
		return g.Name
	}
	return ""
}

// ownName returns this user's name, or its uid.
func ownName() string {
	uid := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return uid
}
