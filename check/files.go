package main

import (
	"errors"
	"syscall"
)

// neededFiles is how many file descriptors a check needs at once: two for Go's network poller, and two for a connection
// or a DNS lookup.
const neededFiles = 4

// enoughFiles returns an error if this process can't open neededFiles files. If Go can't open its two, the process
// exits with 2, which means CRITICAL. So call enoughFiles before any use of the network or of a timer.
func enoughFiles() error {
	for range neededFiles {
		fd, err := syscall.Open("/", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		switch err {
		case nil:
			defer syscall.Close(fd)
		case syscall.EMFILE, syscall.ENFILE:
			return errors.New("the open-file limit is too low to ask an agent: raise it (ulimit -n)")
		}
	}
	return nil
}
