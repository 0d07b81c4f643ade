package store

import (
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"

	bolt "go.etcd.io/bbolt"
)

// A write whose sync fails returns an error and leaves the list unchanged.
func TestStore_failed_sync_loses_nothing(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	mendSync := breakSync(t, s)
	for range 2 {
		if _, err := s.Decide(edits(s, createNode(2))); err == nil {
			t.Error("a failed sync gives no error")
		}
		equal(t, "state", s.State(), 1)
		equal(t, "WriteFailed", s.WriteFailed(), true)
	}
	mendSync()
	equal(t, "state afterwards", mustDecide(t, s, createNode(3))[0].Change.ID, 2)
	equal(t, "WriteFailed afterwards", s.WriteFailed(), false)
	reopen(t, s)
}

// The first write to a dead disk fails, and bbolt rolls it back. That must not need pages which have left the page cache.
func TestStore_failed_write_reads_no_other_page(t *testing.T) {
	s := newInitialized(t)
	noError(t, s.SaveNotified("rarely read", make([]byte, 100<<10)))
	mendPage := breakPage(t, s, func(tx *bolt.Tx) int { return int(bucketOf(tx, bucketNotified).Root()) })
	mendSync := breakSync(t, s)
	if _, err := s.Decide(edits(s, createNode(1))); err == nil {
		t.Error("a failed sync gives no error")
	}
	mendPage()
	mendSync()
	mustDecide(t, s, createNode(1))
}

// After a fault in the middle of a commit, bbolt's free pages may be wrong. Writing them would damage the file.
func TestStore_interrupted_commit_is_the_last(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	mendPage := breakPage(t, s, func(tx *bolt.Tx) int {
		for id := 0; ; id++ {
			page, err := tx.Page(id)
			noError(t, err)
			if page.Type == "freelist" {
				return id
			}
		}
	})
	if _, err := s.Decide(edits(s, createNode(2))); err == nil {
		t.Error("a fault gives no error")
	}
	mendPage()
	if _, err := s.Decide(edits(s, createNode(2))); err == nil || !strings.Contains(err.Error(), "restart the agent") {
		t.Errorf("the next write fails with %v, want the advice to restart", err)
	}
	equal(t, "WriteFailed", s.WriteFailed(), true)
	noError(t, s.Close())
	equal(t, "state after a restart", mustOpen(t, s.path).State(), 1)
}

// breakSync makes the store's writes fail at their sync.
func breakSync(t *testing.T, s *Store) (mend func()) {
	t.Helper()
	fd := descriptorOf(t, s.path)
	kept, err := syscall.Dup(fd)
	noError(t, err)
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0) // can be written, can't be synced
	noError(t, err)
	defer null.Close()
	noError(t, syscall.Dup3(int(null.Fd()), fd, 0))
	return func() {
		noError(t, syscall.Dup3(kept, fd, 0))
		noError(t, syscall.Close(kept))
	}
}

// breakPage makes the page that choose returns fault when bbolt reads it.
func breakPage(t *testing.T, s *Store, choose func(*bolt.Tx) int) (mend func()) {
	t.Helper()
	var id int
	noError(t, s.db.View(func(tx *bolt.Tx) error {
		id = choose(tx)
		return nil
	}))
	info := s.db.Info()
	protect := func(access uintptr) {
		page := info.Data + uintptr(id*info.PageSize)
		if _, _, errno := syscall.Syscall(syscall.SYS_MPROTECT, page, uintptr(info.PageSize), access); errno != 0 {
			t.Fatal(errno)
		}
	}
	protect(syscall.PROT_NONE)
	return func() { protect(syscall.PROT_READ) }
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
