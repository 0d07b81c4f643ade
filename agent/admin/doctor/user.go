package doctor

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// User is the user that an agent runs as.
type User struct {
	Name     string
	UID, GID int
}

// canRunAs reports whether this process can run a program as u.
func (u User) canRunAs() bool { return os.Geteuid() == 0 || os.Geteuid() == u.UID }

// credential returns the credential for running a process as u, or nil if switching users is unnecessary or impossible.
func (u User) credential() *syscall.Credential {
	if os.Geteuid() != 0 || u.UID == 0 {
		return nil
	}
	return &syscall.Credential{Uid: uint32(u.UID), Gid: uint32(u.GID), Groups: u.groups()}
}

// groups returns the ids of u's groups, or nil if they are unknown.
func (u User) groups() (ids []uint32) {
	account := user.User{Username: u.Name, Gid: strconv.Itoa(u.GID)}
	all, _ := account.GroupIds() // empty on error
	for _, text := range all {
		id, err := strconv.ParseUint(text, 10, 32)
		if err == nil {
			ids = append(ids, uint32(id))
		}
	}
	return ids
}

// NewGroups returns the groups that the agent's user has joined since the agent started. Only root can see them.
func (s Server) NewGroups() []string {
	if s.User.credential() == nil {
		return nil
	}
	_, pid := s.PortUser(s.Addr)
	status, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status") // empty if no agent runs
	return s.User.groupsMissingIn(string(status), s.User.groups())
}

// groupsMissingIn returns the names of the groups that a process of u lacks, given the text of its /proc/PID/status.
func (u User) groupsMissingIn(status string, groups []uint32) (names []string) {
	_, rest, found := strings.Cut(status, "\nGroups:")
	if !found {
		return nil
	}
	line, _, _ := strings.Cut(rest, "\n")
	present := append(strings.Fields(line), strconv.Itoa(u.GID))
	for _, gid := range groups {
		group, err := user.LookupGroupId(strconv.Itoa(int(gid)))
		if err == nil && !slices.Contains(present, group.Gid) {
			names = append(names, group.Name)
		}
	}
	return names
}

// mayReach reports whether u can enter the directory of a file. A directory that is closed to the current user counts
// as closed to u, and a missing one as open.
func (u User) mayReach(ctx context.Context, path string) bool {
	_, err := os.Stat(path)
	if err != nil {
		return !errors.Is(err, fs.ErrPermission)
	}
	return u.may(ctx, "-x", filepath.Dir(path))
}

// CanRead reports whether u can read a file, or that is unknown.
func (u User) CanRead(ctx context.Context, path string) bool { return u.may(ctx, "-r", path) }

// may reports whether u can read ("-r") or run ("-x") a file. It runs test(1) as u, so that parent directories and ACLs
// count too. If it can't do that, it returns true.
func (u User) may(ctx context.Context, flag, path string) bool {
	if !u.canRunAs() {
		return true
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return true
	}
	cmd := exec.CommandContext(ctx, "test", flag, path)
	cmd.Dir = "/" // every user can enter it
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: u.credential()}
	exit, ended := errors.AsType[*exec.ExitError](cmd.Run())
	return !ended || exit.ExitCode() != 1
}
