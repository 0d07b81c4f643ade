package main

import (
	"errors"
	"fmt"
	"syscall"
)

// neededFiles is how many file descriptors a check needs at once: two for Go's network poller, and two for a connection
// or a DNS lookup.
const neededFiles = 4

// enoughFiles returns an error if this process can't open neededFiles files. If Go can't open its two, the process
// exits with 2, which means CRITICAL. So call enoughFiles before any use of the network or of a timer.
func enoughFiles() error {
	var err error
	for range neededFiles {
		fd, failed := syscall.Open("/", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if failed == nil {
			defer syscall.Close(fd)
		}
		err = errors.Join(err, failed)
	}
	if !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) {
		return nil
	}
	return fmt.Errorf("check_awa can open only %d files, too few to ask an agent: raise the limit (ulimit -n)", openLimit())
}

// openLimit returns the open-file limit. The conversion is for FreeBSD, where it is an int64.
func openLimit() uint64 {
	var limit syscall.Rlimit
	syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) // 0 when it fails
	return uint64(limit.Cur)
}
