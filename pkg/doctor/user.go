package doctor

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// User is who an agent runs as.
type User struct {
	Name     string
	UID, GID int
}

// credential is that of a process of the user, nil where this process is one, or can't start one.
func (u User) credential() *syscall.Credential {
	if os.Geteuid() != 0 || u.UID == 0 {
		return nil
	}
	return &syscall.Credential{Uid: uint32(u.UID), Gid: uint32(u.GID)}
}

// may reports whether the user can read ("-r") or run ("-x") a file. The system decides, because it
// also knows of directories on the way and of access lists. Where this user can't ask it, the answer is
// yes.
func (u User) may(ctx context.Context, flag, path string) bool {
	if os.Geteuid() != 0 && os.Geteuid() != u.UID {
		return true
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return true
	}
	cmd := exec.CommandContext(ctx, "test", flag, path)
	cmd.Dir = "/" // which every user may enter
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: u.credential()}
	exit, ended := errors.AsType[*exec.ExitError](cmd.Run())
	return !ended || exit.ExitCode() != 1
}
