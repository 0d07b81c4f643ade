package system

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// MoveAside returns the command that renames a file or directory by adding suffix, and a number if that name is taken.
func MoveAside(path, suffix string) string {
	path = strings.TrimRight(path, "/")
	to := path + suffix
	for n := 2; Exists(to); n++ {
		to = path + suffix + strconv.Itoa(n)
	}
	return "mv " + words.ShellWord(path) + " " + words.ShellWord(to)
}

// MoveDataAside is MoveAside for a data directory. It leaves an empty one if the agent's user may be unable to make it.
// The service makes the default directory itself.
func MoveDataAside(dir, suffix string) string {
	dir = filepath.Clean(dir)
	owner := OwnerOf(dir)
	if dir == awa.DataDir || owner == OwnerOf(filepath.Dir(dir)) {
		return MoveAside(dir, suffix)
	}
	return fmt.Sprintf("%s && install -d -o %d -m 700 %s", MoveAside(dir, suffix), owner, words.ShellWord(dir))
}

// OwnerOf returns the user id of a file's owner, or 0 (root) if it is unknown.
func OwnerOf(path string) int {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return int(info.Sys().(*syscall.Stat_t).Uid)
}
