// Package system has what set-up, doctor and the other commands all need on this server: whether systemd runs, the ids
// of a user, a client for the keys that they have found, and the process of an agent that runs in the working directory.
package system

import (
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// HasSystemd reports whether systemd runs, as sd_booted(3) does.
func HasSystemd() bool { return Exists("/run/systemd/system") }

// HasService reports whether systemd runs and has the agent's unit.
func HasService() bool {
	return HasSystemd() && slices.ContainsFunc([]string{"/etc", "/usr/local/lib", "/lib", "/usr/lib"}, func(dir string) bool {
		return Exists(dir + "/systemd/system/awa-agent.service")
	})
}

// RemovePackage returns the command that removes the installed package, or "" if no package has installed the agent.
func RemovePackage() string {
	switch {
	case exec.Command("dpkg-query", "--status", "are-we-alive").Run() == nil:
		return "apt purge are-we-alive"
	case Exists("/usr/bin/dnf") && Exists("/usr/lib/systemd/system/awa-agent.service"):
		return "dnf remove are-we-alive"
	}
	return ""
}

// Exists reports whether this user can see a file at path.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// IDs returns the ids of a user, which are numeric on all supported systems.
func IDs(u *user.User) (uid, gid int) {
	uid, _ = strconv.Atoi(u.Uid)
	gid, _ = strconv.Atoi(u.Gid)
	return uid, gid
}

// NewClient returns a client with the given role and keys. If keys is nil, the client uses plain HTTP.
func NewClient(keys []trust.Key, role awa.Role) (*api.Client, error) {
	if keys == nil {
		return api.NewClient(api.ClientConfig{}), nil
	}
	ring, err := trust.NewClient(keys, role)
	if err != nil {
		return nil, err
	}
	return api.NewClient(api.ClientConfig{Secure: ring.Secure}), nil
}
