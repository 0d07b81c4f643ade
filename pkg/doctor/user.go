package doctor

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// User is the user that an agent runs as.
type User struct {
	Name     string
	UID, GID int
}

// credential returns the credential for running a process as u, or nil if switching users is unnecessary or impossible.
func (u User) credential() *syscall.Credential {
	if os.Geteuid() != 0 || u.UID == 0 {
		return nil
	}
	return &syscall.Credential{Uid: uint32(u.UID), Gid: uint32(u.GID)}
}

// may reports whether u can read ("-r") or run ("-x") a file. It runs test(1) as u, so that parent directories and ACLs
// count too. If it can't do that, it returns true.
func (u User) may(ctx context.Context, flag, path string) bool {
	if os.Geteuid() != 0 && os.Geteuid() != u.UID {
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
