package conf

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"are-we-alive/pkg/awa"
)

// UserKeyFile returns the path of a user's own check key, which awa-agent key check --for writes. The file name has the
// uid, because a static binary can't look up every user name.
func UserKeyFile(uid int) string {
	return filepath.Join(filepath.Dir(awa.CheckKeyFile), fmt.Sprintf("check-%d.key", uid))
}

// CheckKeyFiles returns the default check key paths: this user's file, then the system-wide file.
func CheckKeyFiles() []string { return []string{UserKeyFile(os.Geteuid()), awa.CheckKeyFile} }

// GetKey returns advice for a user who wants to query the cluster but can't read any key file.
func GetKey() string {
	name := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	return fmt.Sprintf("run it with sudo, or make a check key for %s: sudo awa-agent key check --for %[1]s", name)
}
