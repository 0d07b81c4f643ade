package channels

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"syscall"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/admin/jsonedit"
	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
)

// Edit is Channel.AddTo or Channel.RemoveFrom.
type Edit func(config []byte) ([]byte, error)

// Try reports whether an edit would change a server's configuration. It fails if this user can't make it.
func Try(s doctor.Server, edit Edit) (changes bool, err error) {
	const writable = 2
	path, _, changes, err := edited(s, edit)
	if err != nil || !changes {
		return false, err
	}
	if err := syscall.Access(filepath.Dir(path), writable); err != nil {
		return false, fmt.Errorf("%s can't be changed (%w): run this command with sudo", s.ConfigFile, err)
	}
	return true, nil
}

// edited returns the real path of the configuration and its new text.
func edited(s doctor.Server, edit Edit) (path string, text []byte, changes bool, err error) {
	if path, err = filepath.EvalSymlinks(s.ConfigFile); err != nil {
		return "", nil, false, err
	}
	before, err := os.ReadFile(path)
	if err != nil {
		return "", nil, false, err
	}
	if text, err = edit(before); err != nil {
		return "", nil, false, fmt.Errorf("%s: %w", s.ConfigFile, err)
	}
	return path, text, !bytes.Equal(text, before), nil
}

// Apply edits a server's configuration atomically. If hides is set, other users can't read the new file.
func Apply(s doctor.Server, edit Edit, hides bool) error {
	dir, err := os.Open(filepath.Dir(s.ConfigFile))
	if err != nil {
		return err
	}
	defer dir.Close()
	syscall.Flock(int(dir.Fd()), syscall.LOCK_EX) // against a second command; some file systems have no locks

	path, text, changes, err := edited(s, edit)
	if err != nil {
		return err
	}
	access, err := accessOf(path)
	if err != nil {
		return err
	}
	if hides && access.mode&0o004 != 0 {
		if err := publishAddr(s); err != nil {
			return err
		}
		access = access.onlyFor(s)
	} else if !changes {
		return nil
	}
	return conf.ReplaceDurably(path, text, access.set)
}

// access is the owner and the mode of a file.
type access struct {
	uid, gid int
	mode     fs.FileMode
}

func accessOf(path string) (access, error) {
	info, err := os.Stat(path)
	if err != nil {
		return access{}, err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return access{int(owner.Uid), int(owner.Gid), info.Mode().Perm()}, nil
}

// onlyFor returns the access with which only the owner and a server's agent can read a file.
func (a access) onlyFor(s doctor.Server) access {
	if s.User.UID != a.uid {
		return access{a.uid, s.User.GID, 0o640}
	}
	if service, err := user.Lookup(config.ServiceUser); err == nil && s.ConfigFile == awa.ConfigFile { // it has yet to run
		_, gid := system.IDs(service)
		return access{a.uid, gid, 0o640}
	}
	return access{a.uid, a.gid, 0o600}
}

func (a access) set(f *os.File) error { return errors.Join(f.Chown(a.uid, a.gid), f.Chmod(a.mode)) }

// publishAddr writes an unusual address of the agent where the monitoring users can still read it.
func publishAddr(s doctor.Server) error {
	agents := doctor.UnpublishedAgents(awa.CheckConfigFile, s.Addr)
	if s.ConfigFile != awa.ConfigFile || agents == "" || s.Addr == awa.Addr(awa.DefaultAgent, awa.DefaultPort) {
		return nil
	}
	text := []byte("{}\n")
	public, err := accessOf(awa.CheckConfigFile)
	if err != nil {
		public = access{os.Geteuid(), os.Getegid(), 0o644}
	} else if text, err = os.ReadFile(awa.CheckConfigFile); err != nil {
		return err
	}
	return conf.ReplaceDurably(awa.CheckConfigFile, jsonedit.Insert(text, "agents", agents), public.set)
}
