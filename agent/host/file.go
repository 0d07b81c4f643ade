package host

import (
	"fmt"
	"syscall"
)

// inodeOf returns a FileID from a file's inode number, or "" if the file can't be read.
func inodeOf(path string) string {
	var stat syscall.Stat_t
	if err := syscall.Stat(path, &stat); err != nil {
		return ""
	}
	return fmt.Sprint("inode ", stat.Ino)
}
