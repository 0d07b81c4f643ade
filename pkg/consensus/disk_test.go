package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

// TestDisk knows a disk that takes no writes from one that failed, and when there is room again.
func TestDisk(t *testing.T) {
	var log testaid.Log
	room := error(syscall.ENOSPC)
	d := newDisk(func() error { return room }, func() time.Duration { return 0 }, slog.New(slog.NewTextHandler(&log, nil)))
	if d.Failed(nil) || d.Failed(syscall.EIO) || d.Condition() != (awa.Condition{}) || d.probe() {
		t.Errorf("an error that room does not mend became %+v", d.Condition())
	}
	for _, test := range []struct {
		err  error
		code awa.HealthCode
		text string
	}{
		{syscall.ENOSPC, awa.DiskFull, "the disk is full, so the agent misses changes"},
		{fmt.Errorf("write: %w", syscall.EDQUOT), awa.DiskFull, "disk quota exceeded"},
		{syscall.EROFS, awa.DiskReadOnly, "takes no writes"},
	} {
		if may := d.Failed(test.err); !may {
			t.Errorf("%v does not pass", test.err)
		}
		if c := d.Condition(); c.Code != test.code || !strings.Contains(c.Text, test.text) {
			t.Errorf("%v became %+v", test.err, c)
		}
	}
	if d.probe() {
		t.Error("there is room on a full disk")
	}
	room = nil
	if !d.probe() || d.Condition() != (awa.Condition{}) || d.probe() {
		t.Errorf("with room again it says %+v", d.Condition())
	}
	if s := log.String(); strings.Count(s, "level=ERROR") != 1 || strings.Count(s, "the disk takes writes again") != 1 {
		t.Errorf("it logged\n%s", s)
	}
}

// fullList is a list that keeps no vote while its disk is full.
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

// An agent that is started on a full disk answers meanwhile: each ping asks for what is below.
func TestStart_FullDisk(t *testing.T) {
	st, dir := founded(t)
	c := newTestConsensus(t, st, dir)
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

// badDisk is a list of whose calls one fails.
type badDisk struct {
	*store.Store
	left int // calls until then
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

func (b *badDisk) DigestAt(state uint64) (d awa.Digest, held bool, err error) {
	err = b.try(func() error { d, held, err = b.Store.DigestAt(state); return err })
	return d, held, err
}

func (b *badDisk) Changes(since uint64, limit int) (all []awa.Change, err error) {
	err = b.try(func() error { all, err = b.Store.Changes(since, limit); return err })
	return all, err
}

func (b *badDisk) Decide(entries []awa.Entry) (all []awa.Outcome, err error) {
	err = b.try(func() error { all, err = b.Store.Decide(entries); return err })
	return all, err
}

func (b *badDisk) Rebase(from, state uint64, cluster string, h awa.History, fork awa.Position) error {
	return b.try(func() error { return b.Store.Rebase(from, state, cluster, h, fork) })
}

func (b *badDisk) SetStable(key string, value []byte) error {
	return b.try(func() error { return b.Store.SetStable(key, value) })
}

func (b *badDisk) Init(set awa.ChangeSet) error {
	return b.try(func() error { return b.Store.Init(set) })
}
func (b *badDisk) ClearLog() error { return b.try(b.Store.ClearLog) }

func (b *badDisk) SetPlace(index, term uint64) error {
	return b.try(func() error { return b.Store.SetPlace(index, term) })
}

func (b *badDisk) ResetVoters(v awa.VoterSet) error {
	return b.try(func() error { return b.Store.ResetVoters(v) })
}

// TestDiskFails_AtAnyStep has the disk fail at each step of what must not be left half done. The error is
// returned, and the next try comes to the same end as one without errors.
func TestDiskFails_AtAnyStep(t *testing.T) {
	later := awa.History{Epoch: 2, ID: "0123456789abcdef"}
	// found leaves a list with a change of Raft's, and two more in its log alone.
	found := func(t *testing.T, st *store.Store, dir string) {
		set := awa.ChangeSet{Cluster: testlist.Cluster, History: testlist.History, Changes: testlist.Changes(t, 1)}
		testaid.NoError(t, BootstrapFrom(st, dir, set))
		testaid.NoError(t, st.SetVoters(awa.VoterSet{Index: 3, UIDs: []string{st.Meta().UID}}))
		testaid.NoError(t, st.SetPlace(3, 2)) // as Raft does with its snapshot
		appendEdits(t, st, 4, 2)
	}
	adopt := func(other bool) func(*Consensus) error {
		return func(c *Consensus) error {
			if err := c.Finish(); err != nil || c.list.Meta().History == later {
				return err
			}
			done, err := c.Adopt(Adoption{From: 1, Cluster: testlist.Cluster, History: later, Switch: other})
			if err == nil && !done {
				err = errors.New("it was not done")
			}
			return err
		}
	}
	prepare := func(c *Consensus) error {
		if err := c.Finish(); err != nil {
			return err
		}
		_, _, err := c.prepare()
		return err
	}
	for name, test := range map[string]struct {
		before func(t *testing.T, st *store.Store, dir string)
		do     func(*Consensus) error
		state  uint64
		leads  bool
	}{
		"found a cluster": {
			before: func(*testing.T, *store.Store, string) {},
			do: func(c *Consensus) error {
				return BootstrapFrom(c.list, c.cfg.Dir, awa.ChangeSet{Cluster: "c", History: later, Changes: testlist.Changes(t, 2)})
			},
			state: 2, leads: true,
		},
		"follow another history": {before: found, do: adopt(true)},
		"follow the same one":    {before: found, do: adopt(false)},
		"start an only voter without a snapshot": {
			before: func(t *testing.T, st *store.Store, dir string) {
				found(t, st, dir)
				testaid.NoError(t, os.RemoveAll(filepath.Join(dir, "snapshots")))
			},
			do: prepare, state: 3, leads: true,
		},
		"start an agent without a log": {
			before: func(t *testing.T, st *store.Store, _ string) {
				set := awa.ChangeSet{Cluster: testlist.Cluster, History: testlist.History, Changes: testlist.Changes(t, 1)}
				testaid.NoError(t, st.Init(set))
			},
			do: prepare, state: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			begin := t.TempDir()
			st, err := store.Open(filepath.Join(begin, "awa.db"))
			testaid.NoError(t, err)
			test.before(t, st, filepath.Join(begin, "raft"))
			testaid.NoError(t, st.Close())
			for step := 0; ; step++ {
				at := t.TempDir()
				testaid.NoError(t, os.CopyFS(at, os.DirFS(begin)))
				st, err := store.Open(filepath.Join(at, "awa.db"))
				testaid.NoError(t, err)
				defer st.Close()
				dir := filepath.Join(at, "raft")
				c := newTestConsensus(t, st, dir)
				bad := &badDisk{st, step}
				c.list = bad
				err = test.do(c)
				if bad.left < 0 && !errors.Is(err, errDisk) {
					t.Errorf("step %d failed, and the error is %v", step, err)
				}
				again := newTestConsensus(t, st, dir)
				if bad.left < 0 {
					err = test.do(again)
				}
				if err != nil {
					t.Fatalf("step %d: %v", step, err)
				}
				config, err := again.configIndex()
				if st.State() != test.state || config > 0 != test.leads {
					t.Errorf("step %d: the list is at change %d, the voters are those of entry %d (%v)", step, st.State(), config, err)
				}
				if bad.left >= 0 {
					return
				}
			}
		})
	}
}

// A vote that can't be kept must not be given: the goroutine that asked for it
// ends, and the agent stops.
func TestRaftLog_DiskFails(t *testing.T) {
	st := testlist.Open(t)
	failed := make(chan error, 1)
	l := raftLog{disk: st, fail: func(err error) { failed <- err }}
	testaid.NoError(t, st.Close())
	var all sync.WaitGroup
	all.Go(func() { t.Error("it went on:", l.Set([]byte("CurrentTerm"), bigEndian(1))) })
	if all.Wait(); len(failed) == 0 {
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
