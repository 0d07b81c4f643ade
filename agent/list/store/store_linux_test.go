package store

import (
	"os"
	"strconv"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"

	bolt "go.etcd.io/bbolt"
)

// A write whose sync fails returns an error and leaves the list unchanged.
func TestStore_failed_sync_loses_nothing(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	fd := descriptorOf(t, s.path)
	kept, err := syscall.Dup(fd)
	noError(t, err)
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0) // can be written, can't be synced
	noError(t, err)
	defer null.Close()
	noError(t, syscall.Dup3(int(null.Fd()), fd, 0))
	for range 2 {
		if _, err := s.Decide(edits(s, createNode(2))); err == nil {
			t.Error("a failed sync gives no error")
		}
		equal(t, "state", s.State(), 1)
		equal(t, "WriteFailed", s.WriteFailed(), true)
	}
	noError(t, syscall.Dup3(kept, fd, 0))
	noError(t, syscall.Close(kept))
	equal(t, "state afterwards", mustDecide(t, s, createNode(3))[0].Change.ID, 2)
	equal(t, "WriteFailed afterwards", s.WriteFailed(), false)
	reopen(t, s)
}

// descriptorOf returns the file descriptor with which this process has path open.
func descriptorOf(t *testing.T, path string) int {
	t.Helper()
	all, err := os.ReadDir("/proc/self/fd")
	noError(t, err)
	for _, e := range all {
		if target, err := os.Readlink("/proc/self/fd/" + e.Name()); err == nil && target == path {
			fd, err := strconv.Atoi(e.Name())
			noError(t, err)
			return fd
		}
	}
	testaid.Skip(t, "which files are open: this system does not show them in /proc")
	return 0
}

// The file owns more disk blocks than it uses, however it grows, so a disk that fills up still takes some changes.
func TestStore_keeps_spare_blocks(t *testing.T) {
	s := newInitialized(t)
	for i := range 12 {
		noError(t, s.SaveNotified(strconv.Itoa(i), make([]byte, 100<<10)))
		var stat syscall.Stat_t
		noError(t, syscall.Stat(s.path, &stat))
		var used int64
		noError(t, s.view(func(tx *bolt.Tx) error {
			used = tx.Size()
			return nil
		}))
		if spare := stat.Blocks*512 - used; spare < spareBytes/2 {
			t.Fatalf("a file of %d bytes has %d to spare, want at least %d", used, spare, spareBytes/2)
		}
	}
	reopen(t, s)
}
