package command

import (
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

const (
	// copyDir is where copies of programs go. It is not in PATH, so that a copy hides no other program.
	copyDir = "/usr/local/lib/are-we-alive"
	// useCopy is the remedy for a file that a person or another service needs as it is.
	useCopy = "use a copy that the agent can read, in a directory that only root can change, such as " + copyDir
)

// NeedsCopy returns the fault of a program that user uid can't use where it is. Only root and that user's group can read
// the advised copy, because a script can have a password. There is no command for a file that may be a key, or if the
// copy would replace another.
func NeedsCopy(cause, program string, uid int) *Fault {
	to := filepath.Join(copyDir, filepath.Base(program))
	if _, err := os.Lstat(to); err == nil || !IsProgram(program) {
		return &Fault{Cause: cause, Remedy: useCopy}
	}
	install := "install -D -m 750 -g " + words.ShellWord(groupOf(uid)) + " -t " + copyDir
	return &Fault{Cause: cause, Remedy: install, On: program, Copy: to}
}

// groupOf returns the name or the id of a user's main group.
func groupOf(uid int) string {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return strconv.Itoa(uid)
	}
	if group, err := user.LookupGroupId(account.Gid); err == nil {
		return group.Name
	}
	return account.Gid
}

// NotExecutable returns the fault for a file that user uid may not run. It advises chmod only if that gives no user
// anything new to read, and takes neither a setuid bit nor a team's access away.
func NotExecutable(cause, file string, uid int) *Fault {
	info, err := os.Stat(file)
	if err != nil || !IsProgram(file) {
		return &Fault{Cause: cause, Remedy: "check that it is a program or starts with #!, and that the agent can read it"}
	}
	owner := ownerOf(info)
	isPublic := info.Mode()&0o004 != 0 && info.Mode()&(fs.ModeSetuid|fs.ModeSetgid) == 0
	switch {
	case isPublic && (owner == 0 || owner == uid) && !isForTeam(info):
		return &Fault{Cause: cause, Remedy: "chmod 755", On: file}
	case owner == uid:
		return &Fault{Cause: cause, Remedy: "chmod u+x", On: file}
	}
	return NeedsCopy(cause, file, uid)
}

// ownedByOtherUser returns the fault of a path that belongs to another user. Taking a home away would end its SSH logins.
func ownedByOtherUser(path string, info fs.FileInfo) *Fault {
	cause := fmt.Sprintf("%s belongs to another user (uid %d), who could change it", path, ownerOf(info))
	if isConfiguration(path) && info.Mode()&fs.ModeSymlink == 0 { // chown would take a link's target
		return &Fault{Cause: cause, Remedy: "chown root", On: path}
	}
	return &Fault{Cause: cause, Remedy: useCopy}
}

// writableByOthers returns the fault of a path of root or the agent's user that others can write to. If root has opened a
// directory to others, or a file to a team, they probably need it.
func writableByOthers(path string, info fs.FileInfo) *Fault {
	cause := fmt.Sprintf("other users can change %s (mode %04o)", path, info.Mode().Perm())
	if (info.IsDir() || isForTeam(info)) && ownerOf(info) == 0 && !isConfiguration(path) {
		return &Fault{Cause: cause, Remedy: useCopy}
	}
	return &Fault{Cause: cause, Remedy: "chmod go-w", On: path}
}

// isForTeam reports whether root lets a group other than its own write to a file.
func isForTeam(info fs.FileInfo) bool {
	return ownerOf(info) == 0 && info.Sys().(*syscall.Stat_t).Gid != 0 && info.Mode()&0o020 != 0
}

// isConfiguration reports whether path is the agent's directory in /etc, or is in it.
func isConfiguration(path string) bool {
	return strings.HasPrefix(path+"/", filepath.Dir(awa.ConfigFile)+"/")
}

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
