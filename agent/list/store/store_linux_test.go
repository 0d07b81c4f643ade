package store

import (
	"os"
	"strconv"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// The disk takes the writes and fails to sync them.
func TestStore_failed_sync_loses_nothing(t *testing.T) {
	s := founded(t)
	decide(t, s, createNode(1))
	fd := descriptor(t, s.path)
	kept, err := syscall.Dup(fd)
	ok(t, err)
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0) // can be written, can't be synced
	ok(t, err)
	defer null.Close()
	ok(t, syscall.Dup3(int(null.Fd()), fd, 0))
	for range 2 {
		if _, err := s.Decide(edits(s, createNode(2))); err == nil {
			t.Error("a failed sync gives no error")
		}
		equal(t, "state", s.State(), 1)
	}
	ok(t, syscall.Dup3(kept, fd, 0))
	ok(t, syscall.Close(kept))
	equal(t, "state afterwards", decide(t, s, createNode(3))[0].Change.ID, 2)
	reopen(t, s)
}

// descriptor finds the file descriptor by which a file is open.
func descriptor(t *testing.T, path string) int {
	t.Helper()
	all, err := os.ReadDir("/proc/self/fd")
	ok(t, err)
	for _, e := range all {
		if target, err := os.Readlink("/proc/self/fd/" + e.Name()); err == nil && target == path {
			fd, err := strconv.Atoi(e.Name())
			ok(t, err)
			return fd
		}
	}
	testaid.Skip(t, "which files are open: this system does not show them in /proc")
	return 0
}
