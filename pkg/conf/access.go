package conf

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"are-we-alive/pkg/awa"
)

// UserKeyFile is where a user has a check key of its own, which awa-agent key check --for writes. It has the uid in its
// name, because a static program does not find all names.
func UserKeyFile(uid int) string {
	return filepath.Join(filepath.Dir(awa.CheckKeyFile), fmt.Sprintf("check-%d.key", uid))
}

// CheckKeyFiles are the usual places of a check key: that of this user, and that of the machine.
func CheckKeyFiles() []string { return []string{UserKeyFile(os.Geteuid()), awa.CheckKeyFile} }

// GetKey says what to do for a user who can't read any key file and asks how the cluster is.
func GetKey() string {
	name := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	return fmt.Sprintf("run it with sudo, or make a check key for %s: sudo awa-agent key check --for %[1]s", name)
}
