package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// accessRemedy says how this user gets a database that it can write. A directory without one may be another service's.
func accessRemedy(path string) string {
	dir := filepath.Dir(path)
	if _, err := os.Stat(path); dir == awa.DataDir || (err == nil && !IsSharedDir(dir, os.Geteuid())) {
		return fmt.Sprintf("run chown -R %d %s", os.Geteuid(), words.ShellWord(dir))
	}
	return fmt.Sprintf("give the agent a directory of its own as data_dir: mkdir -m 700 DIR && chown %d DIR", os.Geteuid())
}

// IsSharedDir reports whether the data directory of an agent with the user uid may also have the files of others, so that
// no advice must move it or change its owner. An agent creates only files, and only root may have run it too.
func IsSharedDir(dir string, uid int) bool {
	if filepath.Clean(dir) == awa.DataDir {
		return false
	}
	isForeign := func(info fs.FileInfo, err error) bool {
		if err != nil {
			return false
		}
		owner := int(info.Sys().(*syscall.Stat_t).Uid)
		return (owner != 0 && owner != uid) || info.Mode()&fs.ModeSticky != 0
	}
	entries, err := os.ReadDir(dir)
	return errors.Is(err, fs.ErrPermission) || isForeign(os.Stat(dir)) ||
		slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() || isForeign(e.Info()) })
}
