package host

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// FileID returns a text that tells a file from its copies, or "" if it can't. It survives a rename, a change of owner
// and a reboot. It is the file's birth time if the file system has one, because inode numbers are reused at once.
func FileID(path string) string {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &stat)
	if err != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return inodeOf(path)
	}
	return fmt.Sprintf("born %d.%09d", stat.Btime.Sec, stat.Btime.Nsec)
}
