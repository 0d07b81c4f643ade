package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// Disk distinguishes a full, read-only or failed disk from other failures, and notices when writes succeed again.
func TestDisk(t *testing.T) {
	var log testaid.Log
	room := error(syscall.ENOSPC)
	d := newDisk(func() error { return room }, func() time.Duration { return 0 }, slog.New(slog.NewTextHandler(&log, nil)))
	if d.Failed(nil) || d.Failed(syscall.EBADF) || d.Condition().Code != "" || d.probe() {
		t.Errorf("an error that room does not mend became %+v", d.Condition())
	}
	for _, test := range []struct {
		err  error
		code awa.HealthCode
		text string
	}{
		{syscall.ENOSPC, awa.DiskFull, "the disk is full, so the agent misses changes"},
		{fmt.Errorf("write: %w", syscall.EDQUOT), awa.DiskFull, "disk quota exceeded"},
		{syscall.EROFS, awa.DiskReadOnly, "is not writable"},
		{syscall.EIO, awa.DiskReadOnly, "input/output error"},
	} {
		if may := d.Failed(test.err); !may {
			t.Errorf("%v does not pass", test.err)
		}
		if c := d.Condition(); c.Code != test.code || !strings.Contains(c.Detail, test.text) || c.Do == "" {
			t.Errorf("%v became %+v", test.err, c)
		}
	}
	if d.probe() {
		t.Error("there is room on a full disk")
	}
	room = nil
	if !d.probe() || d.Condition().Code != "" || d.probe() {
		t.Errorf("with room again it says %+v", d.Condition())
	}
	if s := log.String(); strings.Count(s, "level=ERROR") != 1 || strings.Count(s, "the disk is writable again") != 1 {
		t.Errorf("it logged\n%s", s)
	}
}

// fullList is a list whose SetStable fails while full is set.
type fullList struct {
	*store.Store
	full  atomic.Bool
	tried chan struct{} // capacity 1: a write has failed
}

func (l *fullList) SetStable(key string, value []byte) error {
	if l.full.Load() {
		select {
		case l.tried <- struct{}{}:
		default:
		}
		return syscall.ENOSPC
	}
	return l.Store.SetStable(key, value)
}

// An agent that starts on a full disk still answers pings. Each ping calls IsLeader and Last, so they must not
// block.
func TestStart_FullDisk(t *testing.T) {
	st := newBootstrapped(t)
	c := newTestConsensus(t, st)
	start(t, c)
	stop(t, c)
	disk := &fullList{Store: st, tried: make(chan struct{}, 1)}
	disk.full.Store(true)
	c.list = disk
	started, answered := make(chan error, 1), make(chan struct{})
	go func() { started <- c.Start() }()
	<-disk.tried
	go func() {
		c.IsLeader()
		c.Last()
		close(answered)
	}()
	select {
	case <-answered:
	case <-time.After(5 * time.Second):
		t.Error("an agent whose disk is full answers no ping while it starts")
	}
	disk.full.Store(false)
	if err := <-started; err != nil {
		t.Error(err)
	}
	stop(t, c)
}

// badDisk is a list on which exactly one call fails.
type badDisk struct {
	*store.Store
	left int // calls that succeed before the failure
}

var errDisk = errors.New("input/output error")

func (b *badDisk) try(call func() error) error {
	b.left--
	if b.left == -1 {
		return errDisk
	}
	return call()
}

func (b *badDisk) LogBounds() (first, last uint64, err error) {
	err = b.try(func() error { first, last, err = b.Store.LogBounds(); return err })
	return first, last, err
}

func (b *badDisk) LogEntry(index uint64) (entry []byte, ok bool, err error) {
	err = b.try(func() error { entry, ok, err = b.Store.LogEntry(index); return err })
	return entry, ok, err
}

func (b *badDisk) Stable(key string) (value []byte, ok bool, err error) {
	err = b.try(func() error { value, ok, err = b.Store.Stable(key); return err })
	return value, ok, err
}

func (b *badDisk) Changes(since uint64, limit int) (all []awa.Change, err error) {
	err = b.try(func() error { all, err = b.Store.Changes(since, limit); return err })
	return all, err
}

func (b *badDisk) Decide(entries []awa.Entry) (all []awa.Outcome, err error) {
	err = b.try(func() error { all, err = b.Store.Decide(entries); return err })
	return all, err
}

func (b *badDisk) SetStable(key string, value []byte) error {
	return b.try(func() error { return b.Store.SetStable(key, value) })
}

func (b *badDisk) DeleteLog(min, max uint64) error {
	return b.try(func() error { return b.Store.DeleteLog(min, max) })
}

func (b *badDisk) SetPlace(index, term uint64, voters awa.VoterSet) error {
	return b.try(func() error { return b.Store.SetPlace(index, term, voters) })
}

// The disk fails at each step of prepare in turn. prepare returns the error, and the next attempt has the same
// result as an uninterrupted one.
func TestPrepare_interrupted(t *testing.T) {
	others := awa.VoterSet{Index: 9, UIDs: []string{"other"}}
	for name, test := range map[string]struct {
		before  func(*store.Store) error // runs on a sole voter with two edits that are only in its log
		state   uint64
		votes   bool
		dropped place // lower bound of base.Dropped
	}{
		"it goes on":           {func(*store.Store) error { return nil }, 0, true, place{}},
		"it was held":          {func(st *store.Store) error { return Leave(st) }, 2, true, place{3, 4}},
		"it has lost its base": {func(st *store.Store) error { return st.SetStable(baseKey, []byte("{}")) }, 2, true, place{3, 4}},
		"it has lost its vote": {func(st *store.Store) error { return st.SetPlace(0, 0, others) }, 0, false, place{3, 4}},
		"it was recovered":     {func(st *store.Store) error { _, err := Recover(st, 2); return err }, 2, true, place{}},
	} {
		for step, failed := 0, true; failed; step++ {
			st := newBootstrapped(t)
			testaid.NoError(t, prepare(st, quiet))
			appendEdits(t, st, 3, 2)
			testaid.NoError(t, test.before(st))
			bad := &badDisk{st, step}
			err := prepare(bad, quiet)
			failed = bad.left < 0
			if failed != errors.Is(err, errDisk) {
				t.Errorf("%s: at step %d the error is %v", name, step, err)
			}
			testaid.NoError(t, prepare(st, quiet))
			b, end, err := logEnd(st)
			m := st.Meta()
			roleOK := (m.Index > 0) == test.votes && m.OnlyVoter() == test.votes && (end.Index > 0) == test.votes
			logFollowsDropped := !test.votes || end.after(b.Dropped)
			if err != nil || st.State() != test.state || !roleOK || test.dropped.after(b.Dropped) || !logFollowsDropped {
				t.Errorf("%s: after step %d it has %+v and %+v up to %v (%v)", name, step, m, b, end, err)
			}
		}
	}
}

// A vote that can't be stored must not be granted: the calling goroutine exits, and the agent stops.
func TestRaftLog_DiskFails(t *testing.T) {
	st := testlist.Open(t)
	l := raftLog{st, newDisk(nil, nil, nil)}
	testaid.NoError(t, st.Close())
	var all sync.WaitGroup
	all.Go(func() { t.Error("it went on:", l.Set([]byte("CurrentTerm"), bigEndian(1))) })
	all.Wait()
	if len(l.disk.fatal) == 0 {
		t.Error("the agent was not told to stop")
	}
}

func FuzzDecodeLog(f *testing.F) {
	f.Add([]byte{})
	f.Add(encodeLog(&raft.Log{Term: 3, Type: raft.LogCommand, Data: []byte("data")}))
	f.Add(encodeLog(&raft.Log{Term: 3, Extensions: []byte("more"), Data: []byte("data")}))
	f.Add(bytes.Repeat([]byte{255}, 40))
	f.Fuzz(func(t *testing.T, b []byte) {
		var l raft.Log
		if err := decodeLog(5, b, &l); err != nil {
			return
		}
		if !bytes.Equal(encodeLog(&l), b) {
			t.Errorf("%x became %+v", b, l)
		}
	})
}
