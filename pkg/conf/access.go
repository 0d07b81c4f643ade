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

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
)

// UserKeyFile returns the path of a user's own check key, which awa-agent key new-check --for writes. The file name
// has the uid, because a static binary can't look up every user name.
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
		file, _, err := files.Open(path, MaxSize)
		file.Close() // does nothing for nil
		switch dir := closedDir(path); {
		case dir == filepath.Dir(awa.ConfigFile): // a new key in it would not help
			denied = cmp.Or(denied, fmt.Errorf("this user can't read the configuration and the keys in %s: %w: "+
				"run sudo chmod 755 %[1]s", dir, fs.ErrPermission))
		case errors.Is(err, fs.ErrPermission):
			denied = cmp.Or(denied, fmt.Errorf("key file %s: %w: run it with sudo, or make a check key for %[3]s: "+
				"sudo awa-agent key new-check --for %[3]s", path, fs.ErrPermission, ownName()))
		case !errors.Is(err, fs.ErrNotExist):
			return path, nil // the caller reads it, and reports what else is wrong
		}
	}
	return "", denied
}

// ownName returns this user's name, or its uid.
func ownName() string {
	uid := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return uid
}
