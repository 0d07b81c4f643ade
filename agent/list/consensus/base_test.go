package consensus

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/goccy/go-json"
	"github.com/hashicorp/raft"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// editPatience is how long an edit may take in a test.
const editPatience = 20 * time.Second

var quiet = slog.New(slog.DiscardHandler)

// appendLog writes consecutive entries to Raft's log.
func appendLog(t *testing.T, st *store.Store, logs ...*raft.Log) {
	t.Helper()
	testaid.NoError(t, raftLog{list: st}.StoreLogs(logs))
}

// appendEdits appends n entries that create a node each, from index first on.
func appendEdits(t *testing.T, st *store.Store, first, n uint64) {
	t.Helper()
	for i := first; i < first+n; i++ {
		appendLog(t, st, entry(t, i, fmt.Sprint("n", i)))
	}
}

// The end of a dropped log holds votes back only within its history, and so does the last vote.
func TestPrepare_switch(t *testing.T) {
	for epoch, want := range map[uint64]place{1: {3, 4}, 2: {}} {
		st := founded(t)
		testaid.NoError(t, errors.Join(prepare(st, quiet), st.SetStable(voteTermKey, []byte("x"))))
		appendEdits(t, st, 3, 2)
		to := awa.Meta{Cluster: st.Meta().Cluster, History: st.Meta().History}
		to.History.Epoch = epoch
		testaid.NoError(t, errors.Join(st.Rebase(0, 0, to, "a test"), prepare(st, quiet)))
		vote, _, _ := st.Stable(voteTermKey)
		if b, end, err := logEnd(st); b.Dropped != want || end.Index != 0 || string(vote) == "x" != (epoch == 1) || err != nil {
			t.Errorf("in epoch %d it has %+v up to %v, and voted in term %q (%v)", epoch, b, end, vote, err)
		}
	}
}

// released is the data directory of a release: a snapshot at entry 5 with the voters a and b, and a log from 4 to 8
// whose entry 7 adds c.
type released struct {
	*store.Store
	t   *testing.T
	dir string
}

func newReleased(t *testing.T, head snapshotHead) released {
	d := released{testlist.New(t, testlist.Changes(t, 2)), t, filepath.Join(t.TempDir(), "raft")}
	files, err := raft.NewFileSnapshotStore(d.dir, 1, io.Discard)
	testaid.NoError(t, err)
	_, trans := raft.NewInmemTransport("")
	to, err := files.Create(1, 5, 3, raft.DecodeConfiguration(configOf(4, "a", "b").Data), 4, trans)
	testaid.NoError(t, err)
	testaid.NoError(t, errors.Join(json.NewEncoder(to).Encode(head), to.Close(), d.SetPlace(6, 3, d.set(7, "a", "b", "c"))))
	appendLog(t, d.Store, configOf(4, "a", "b"), entry(t, 5, "x"), entry(t, 6, "y"),
		configOf(7, "a", "b", "c"), entry(t, 8, "z"))
	return d
}

func (d released) set(index uint64, uids ...string) awa.VoterSet {
	return awa.VoterSet{Index: index, UIDs: uids}
}

func (d released) lose(pattern string) error {
	all, _ := filepath.Glob(filepath.Join(d.dir, "snapshots", pattern))
	return os.RemoveAll(all[0])
}

// TestUpgrade keeps the log of a release wherever Raft can continue from it, and believes a set of voters only if the
// log or the snapshot has it.
func TestUpgrade(t *testing.T) {
	good := snapshotHead{Version: 2, Cluster: testlist.Cluster, History: testlist.History, State: 2,
		Digest: awa.DigestOf(testlist.Cluster, testlist.Changes(t, 2))}
	first, ahead, other := good, good, good
	first.Version, first.Digest, ahead.State, other.Digest = 1, awa.Digest{}, 3, awa.FirstDigest("x")
	none := func(released) error { return nil }
	stable := func(key, value string) func(released) error {
		return func(d released) error { return d.SetStable(key, []byte(value)) }
	}
	for name, test := range map[string]struct {
		head   snapshotHead
		change func(released) error
		base   uint64 // 0: the log is dropped; 9: it starts a new one
		voters uint64 // their index
	}{
		"a voter":                     {good, none, 5, 7},
		"a voter of d12ac39":          {first, none, 5, 7},
		"voters that it had heard of": {first, func(d released) error { return d.SetPlace(6, 3, d.set(7, "x")) }, 5, 7},
		"voters beyond its log":       {first, func(d released) error { return d.SetPlace(6, 3, d.set(99, "x")) }, 5, 7},
		"nothing was applied yet":     {good, func(d released) error { return d.SetPlace(0, 0, awa.VoterSet{}) }, 5, 7},
		"its log has later voters":    {good, func(d released) error { return d.SetPlace(6, 3, d.set(4, "a", "b")) }, 5, 4},
		"a log from entry 1": {good, func(d released) error {
			appendLog(d.t, d.Store, configOf(1, "a"), entry(d.t, 2, "v"), entry(d.t, 3, "w"))
			return d.lose("*")
		}, 1, 7},
		"the snapshot is ahead of the list": {ahead, none, 0, 7},
		"it is of another list":             {other, none, 0, 7},
		"it is lost":                        {good, func(d released) error { return d.lose("*") }, 0, 7},
		"it is damaged":                     {good, func(d released) error { return d.lose("*/state.bin") }, 0, 7},
		"the log has a gap":                 {good, func(d released) error { return d.DeleteLog(4, 6) }, 0, 7},
		"it was dropping the log": {good, func(d released) error {
			return errors.Join(stable("awa.dropping", "\x01")(d), stable("awa.retired", `{"index":11,"uids":["a"]}`)(d))
		}, 0, 11},
		"it was being recovered": {good, stable("awa.rebootstrap", fmt.Sprintf(`{"history":%q}`, testlist.History)), 9, 9},
	} {
		t.Run(name, func(t *testing.T) {
			d := newReleased(t, test.head)
			testaid.NoError(t, test.change(d))
			for range 2 {
				testaid.NoError(t, errors.Join(Upgrade(d, filepath.Dir(d.dir)), prepare(d, quiet)))
			}
			b, end, err := logEnd(d)
			m := d.Meta()
			if err != nil || b.At.Index != test.base || m.Voters.Index != test.voters || m.Index > 0 != (test.base > 0) ||
				max(end.Index, b.Dropped.Index) < 8 || d.State() < 2 {
				t.Errorf("it has %+v and %+v up to %v (%v)", m, b, end, err)
			}
			if _, ok, _ := d.LogEntry(1); ok {
				t.Error("a new voter would get the log from entry 1 on")
			}
			if left, _ := filepath.Glob(d.dir + "*"); len(left) > 0 {
				t.Errorf("%v is left", left)
			}
		})
	}
}

// A former voter of a release still knows which votes it must not give.
func TestUpgrade_retired(t *testing.T) {
	d := released{testlist.New(t, nil), t, filepath.Join(t.TempDir(), "raft")}
	testaid.NoError(t, os.Mkdir(d.dir, 0o700))
	testaid.NoError(t, errors.Join(d.SetStable("awa.floor", append(bigEndian(3), bigEndian(8)...)),
		d.SetStable("awa.retired", []byte(`{"index":9,"uids":["a"]}`)), Upgrade(d, filepath.Dir(d.dir)), prepare(d, quiet)))
	if b, _, err := logEnd(d); b.Dropped != (place{3, 8}) || !reflect.DeepEqual(d.Meta().Voters, d.set(9, "a")) || err != nil {
		t.Errorf("it has %+v and %+v (%v)", b, d.Meta().Voters, err)
	}
}

// A directory that can't be read says nothing about the log.
func TestUpgrade_fails(t *testing.T) {
	d := newReleased(t, snapshotHead{})
	testaid.NoError(t, os.Mkdir(filepath.Join(d.dir, "snapshots", "permTest"), 0o700)) // raft's test file
	if err := Upgrade(d, filepath.Dir(d.dir)); err == nil || d.Meta().Index != 6 {
		t.Errorf("it ends with %v and %+v", err, d.Meta())
	}
}

// A crash may come between a snapshot and the end of the log that it replaces, whose entries nobody agreed on.
func TestPrepare_staleLog(t *testing.T) {
	st := testlist.New(t, nil)
	appendEdits(t, st, 3, 2)
	testaid.NoError(t, errors.Join(st.SetPlace(9, 4, awa.VoterSet{}), base{History: testlist.History, At: place{4, 9}}.save(st),
		prepare(st, quiet)))
	if _, last, err := st.LogBounds(); last != 0 || err != nil {
		t.Errorf("its log ends at %d (%v)", last, err)
	}
}
