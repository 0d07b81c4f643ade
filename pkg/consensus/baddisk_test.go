package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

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
		if err := st.SetPlace(3, 2); err != nil { // as Raft does with its snapshot
			t.Fatal(err)
		}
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
