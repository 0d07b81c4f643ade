package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

func TestStore_Found(t *testing.T) {
	t.Run("an empty list", func(t *testing.T) {
		s := mustOpen(t, t.TempDir()+"/awa.db")
		uid := s.Meta().UID
		equal(t, "length of the uid", len(uid), 32)
		noError(t, s.Init(awa.ChangeSet{Cluster: "c1", History: testHistory}))
		s = reopen(t, s)
		equal(t, "meta", s.Meta(), awa.Meta{Cluster: "c1", History: testHistory, UID: uid, Epoch: 1})
		equal(t, "state", s.State(), 0)
		equal(t, "nodes", len(s.Nodes()), 0)
	})
	t.Run("all changes of another agent", func(t *testing.T) {
		a, b := newInitialized(t), mustOpen(t, t.TempDir()+"/awa.db")
		mustDecide(t, a, createNode(1), createNode(2), `DELETE - {"id":1}`)
		changes := changesOf(t, a)
		n := countTransactions(t, b, func() {
			noError(t, b.Init(awa.ChangeSet{Cluster: "c1", History: testHistory, Changes: changes}))
		})
		equal(t, "transactions", n, 1)
		b = reopen(t, b)
		equal(t, "nodes", b.Nodes(), a.Nodes())
		equal(t, "applied", [2]uint64{b.Meta().Index, b.high.index}, [2]uint64{0, 3})
		if a.Meta().UID == b.Meta().UID {
			t.Error("two agents have one uid")
		}
	})
	t.Run("refused", func(t *testing.T) {
		s := newInitialized(t)
		wantError(t, s.Init(awa.ChangeSet{Cluster: "c2", History: testHistory}), awa.ErrOtherCluster, s.path, "c1")
		s = mustOpen(t, t.TempDir()+"/awa.db")
		wantError(t, s.Init(awa.ChangeSet{History: testHistory}), awa.ErrBadInput)
		wantError(t, s.Init(awa.ChangeSet{Cluster: "c1"}), awa.ErrBadInput)
		gap := []awa.Change{{ID: 2, Action: awa.Delete, Data: `{"id":1}`}}
		wantError(t, s.Init(awa.ChangeSet{Cluster: "c1", History: testHistory, Changes: gap}), awa.ErrGap)
		equal(t, "cluster", s.Meta().Cluster, "")
		_, err := s.Decide(edits(s, createNode(1)))
		wantError(t, err, awa.ErrNotJoined, s.path)
		wantError(t, s.Apply(nil), awa.ErrNotJoined, s.path)
	})
}

func TestStore_Wait(t *testing.T) {
	s := newInitialized(t)
	noError(t, s.Wait(t.Context(), 0))
	done := make(chan error, 3)
	for range cap(done) {
		go func() { done <- s.Wait(t.Context(), 2) }()
	}
	mustDecide(t, s, createNode(1))
	select {
	case err := <-done:
		t.Fatalf("Wait returned at change 1: %v", err)
	default:
	}
	mustDecide(t, s, createNode(2))
	for range cap(done) {
		noError(t, <-done)
	}

	ctx, cancel := context.WithCancel(t.Context())
	go func() { done <- s.Wait(ctx, 3) }()
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled Wait gives %v", err)
	}
	go func() { done <- s.Wait(t.Context(), 3) }()
	noError(t, s.Close())
	wantError(t, <-done, awa.ErrStopping)
}

func TestStore_Close(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	noError(t, s.Close())
	noError(t, s.Close())
	equal(t, "state", s.State(), 1)
	_, err := s.Decide(edits(s, createNode(2)))
	wantError(t, err, awa.ErrStopping, s.path)
	_, err = s.Changes(0, 0)
	wantError(t, err, awa.ErrStopping)
	for range 2 {
		wantError(t, s.SetStable("a", nil), awa.ErrStopping)
	}
	_, _, err = s.LogEntry(1)
	wantError(t, err, awa.ErrStopping)
	equal(t, "nodes", len(s.Nodes()), 1)
}

// Room tests the disk with a temporary file, and removes it.
func TestStore_Room(t *testing.T) {
	s := newInitialized(t)
	noError(t, s.Room())
	dir := filepath.Dir(s.path)
	files, err := os.ReadDir(dir)
	noError(t, err)
	equal(t, "files", len(files), 1)
	noError(t, os.Rename(dir, dir+"-away"))
	if err := s.Room(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without its directory: %v", err)
	}
	noError(t, os.Rename(dir+"-away", dir))
}

// Writing reports a write that hangs, and SaveNotified fails at once so that notifications are not delayed.
func TestStore_Writing(t *testing.T) {
	s := newInitialized(t)
	noError(t, s.update(func(*bolt.Tx) error {
		if s.Writing() == 0 {
			t.Error("nothing is said of a write under way")
		}
		s.began.Store(new(time.Now().Add(-time.Minute)))
		if err := s.SaveNotified("", nil); err == nil || !strings.Contains(err.Error(), "a write has taken 1 min") {
			t.Errorf("on a disk that hangs: %v", err)
		}
		return nil
	}))
	equal(t, "time of no write", s.Writing(), 0)
	noError(t, s.SaveNotified("", nil))
}

func TestStore_SetVoters(t *testing.T) {
	s := newInitialized(t)
	set := func(index uint64, uids ...string) awa.VoterSet {
		return awa.VoterSet{Index: index, Term: index + 100, UIDs: uids}
	}
	noError(t, s.SetVoters(set(5, "a", "b")))
	noError(t, s.SetVoters(set(4, "x")))
	noError(t, s.SetVoters(awa.VoterSet{Index: 9, Since: 2, UIDs: []string{"rolled back, and has lengthened its log"}}))
	equal(t, "voters", s.Meta().Voters, set(5, "a", "b"))
	newer := set(6, "c")
	noError(t, s.SetVoters(newer))
	newer.UIDs[0] = "modified by the caller"
	equal(t, "voters", s.Meta().Voters, set(6, "c"))
	equal(t, "voters after a restart", reopen(t, s).Meta().Voters, set(6, "c"))
}

func TestStore_Log(t *testing.T) {
	s := newInitialized(t)
	bounds := func(first, last uint64) {
		t.Helper()
		f, l, err := s.LogBounds()
		noError(t, err)
		equal(t, "bounds", [2]uint64{f, l}, [2]uint64{first, last})
	}
	bounds(0, 0)
	noError(t, s.AppendLog(7, nil))
	bounds(0, 0)
	var entries [][]byte
	for i := range 1000 {
		entries = append(entries, fmt.Appendf(nil, "entry %d", i+10))
	}
	equal(t, "transactions", countTransactions(t, s, func() { noError(t, s.AppendLog(10, entries)) }), 1)
	bounds(10, 1009)
	noError(t, s.AppendLog(1009, [][]byte{[]byte("replaced"), nil}))
	bounds(10, 1010)
	noError(t, s.DeleteLog(0, 500))
	bounds(501, 1010)
	noError(t, s.DeleteLog(900, 1<<64-1))
	bounds(501, 899)
	s = reopen(t, s)
	for index := range uint64(1100) {
		b, found, err := s.LogEntry(index)
		noError(t, err)
		equal(t, fmt.Sprintf("entry %d is there", index), found, index > 500 && index < 900)
		if found {
			equal(t, "entry", string(b), fmt.Sprintf("entry %d", index))
		}
	}
	noError(t, s.AppendLog(900, [][]byte{nil}))
	if b, found, err := s.LogEntry(900); err != nil || !found || len(b) != 0 {
		t.Errorf("an empty entry reads as %q, %t, %v", b, found, err)
	}

	noError(t, s.SetStable("vote", []byte("n1")))
	noError(t, s.DeleteLog(0, 1<<64-1))
	bounds(0, 0)
	s = reopen(t, s)
	v, found, err := s.Stable("vote")
	equal(t, "the vote after ClearLog", fmt.Sprintf("%s %t %v", v, found, err), "n1 true <nil>")
	_, found, err = s.Stable("term")
	equal(t, "an absent value", fmt.Sprint(found, err), "false <nil>")
	if s.SetStable("", nil) == nil {
		t.Error("a value without a key is taken")
	}
}

// bbolt flattens some system errors to text. withErrno restores them, so that callers can recognize a full disk.
func TestWithNumber(t *testing.T) {
	for _, number := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS} {
		text := "file resize error: " + number.Error()
		if err := withErrno(errors.New(text)); !errors.Is(err, number) || err.Error() != text {
			t.Errorf("%q became %q", text, err)
		}
	}
	if err := errors.New("file resize error: invalid argument"); withErrno(err) != err {
		t.Errorf("%q was changed", err)
	}
}

// Repeated calls of Page return all changes, and each page respects the limits on bytes and count.
func TestStore_Page(t *testing.T) {
	s := newInitialized(t)
	var all []awa.Change
	large, text := strings.Repeat("x", awa.MaxData-200), strings.Repeat("x", 60)
	for id := uint64(1); id <= 300; id++ {
		label := ""
		if id > 290 {
			label = large
		}
		all = append(all, awa.Change{ID: id, Action: awa.Create, Key: fmt.Sprint(text, id), Asked: text,
			Data: fmt.Sprintf(`{"id":%d,"name":"n%d","host":"h","port":"1","x":%q}`, id, id, label)})
	}
	noError(t, s.Apply(all))
	for _, limit := range []int{1, 7, 1000} {
		at := uint64(0)
		for {
			page, err := s.Page(at, limit)
			noError(t, err)
			if len(page) == 0 {
				break
			}
			bytes := 0
			for i, c := range page {
				if i < len(page)-1 {
					bytes += len(c.Data) + len(c.Key) + len(c.Asked)
				}
				equal(t, "change", c, all[at])
				at++
			}
			if bytes >= pageBytes || len(page) > limit {
				t.Fatalf("after change %d, limit %d: %d changes, %d bytes without the last", at, limit, len(page), bytes)
			}
			if at < 290 && len(page) < limit && bytes < pageBytes/2 {
				t.Errorf("after change %d, limit %d: a page of %d changes is too small", at, limit, len(page))
			}
		}
		equal(t, "number of changes", at, 300)
	}
	page, err := s.Page(1<<64-1, 5)
	noError(t, err)
	equal(t, "a page after the last id", len(page), 0)
}

func TestStore_NodeSet(t *testing.T) {
	s := newInitialized(t)
	noError(t, s.Apply([]awa.Change{{ID: 1, Action: awa.Create, Data: `{"id":1,"name":"n1","host":"h","port":"1"}`}}))
	set := s.NodeSet()
	equal(t, "set", set, awa.NodeSet{Cluster: "c1", History: testHistory, State: 1, Nodes: s.Nodes()})
}
