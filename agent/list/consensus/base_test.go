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

// editTimeout is how long an edit may take in a test.
const editTimeout = 20 * time.Second

var quiet = slog.New(slog.DiscardHandler)

// appendLog writes consecutive entries to Raft's log.
func appendLog(t *testing.T, st *store.Store, logs ...*raft.Log) {
	t.Helper()
	testaid.NoError(t, raftLog{list: st}.StoreLogs(logs))
}

// appendEdits appends n entries, starting at index first. Each creates a node.
func appendEdits(t *testing.T, st *store.Store, first, n uint64) {
	t.Helper()
	for i := first; i < first+n; i++ {
		appendLog(t, st, createEntry(t, i, fmt.Sprint("n", i)))
	}
}

// The end of a dropped log and the last vote restrict voting only within their own history.
func TestPrepare_switch(t *testing.T) {
	for epoch, want := range map[uint64]place{1: {3, 4}, 2: {}} {
		st := newBootstrapped(t)
		testaid.NoError(t, errors.Join(prepare(st, quiet), st.SetStable(voteTermKey, []byte("x"))))
		appendEdits(t, st, 3, 2)
		to := awa.Meta{Cluster: st.Meta().Cluster, History: st.Meta().History}
		to.History.Epoch = epoch
		testaid.NoError(t, errors.Join(st.Rebase(0, 0, to, "a test"), prepare(st, quiet)))
		vote, _, _ := st.Stable(voteTermKey)
		b, end, err := logEnd(st)
		keptVote := string(vote) == "x"
		if b.Dropped != want || end.Index != 0 || keptVote != (epoch == 1) || err != nil {
			t.Errorf("in epoch %d it has %+v up to %v, and voted in term %q (%v)", epoch, b, end, vote, err)
		}
	}
}

// oldDataDir is a data directory written by an earlier release. It has a snapshot at entry 5 with voters a and b,
// and log entries 4 to 8. Entry 7 adds voter c.
type oldDataDir struct {
	*store.Store
	t   *testing.T
	dir string
}

func newOldDataDir(t *testing.T, head snapshotHead) oldDataDir {
	d := oldDataDir{testlist.New(t, testlist.Changes(t, 2)), t, filepath.Join(t.TempDir(), "raft")}
	files, err := raft.NewFileSnapshotStore(d.dir, 1, io.Discard)
	testaid.NoError(t, err)
	_, trans := raft.NewInmemTransport("")
	to, err := files.Create(1, 5, 3, raft.DecodeConfiguration(configEntry(4, "a", "b").Data), 4, trans)
	testaid.NoError(t, err)
	testaid.NoError(t, errors.Join(json.NewEncoder(to).Encode(head), to.Close(),
		d.SetPlace(6, 3, d.voterSet(7, "a", "b", "c"))))
	appendLog(t, d.Store, configEntry(4, "a", "b"), createEntry(t, 5, "x"), createEntry(t, 6, "y"),
		configEntry(7, "a", "b", "c"), createEntry(t, 8, "z"))
	return d
}

func (d oldDataDir) voterSet(index uint64, uids ...string) awa.VoterSet {
	return awa.VoterSet{Index: index, UIDs: uids}
}

// removeSnapshotFile removes the first path in the snapshot directory that matches pattern.
func (d oldDataDir) removeSnapshotFile(pattern string) error {
	all, _ := filepath.Glob(filepath.Join(d.dir, "snapshots", pattern))
	return os.RemoveAll(all[0])
}

// Upgrade keeps an earlier release's log if Raft can continue from it. It trusts the stored voters only if the log
// or the snapshot has them.
func TestUpgrade(t *testing.T) {
	good := snapshotHead{Version: 2, Cluster: testlist.Cluster, History: testlist.History, State: 2,
		Digest: awa.DigestOf(testlist.Cluster, testlist.Changes(t, 2))}
	first, ahead, other := good, good, good
	first.Version, first.Digest = 1, awa.Digest{}
	ahead.State = 3
	other.Digest = awa.FirstDigest("x")
	none := func(oldDataDir) error { return nil }
	stable := func(key, value string) func(oldDataDir) error {
		return func(d oldDataDir) error { return d.SetStable(key, []byte(value)) }
	}
	storeVoters := func(index uint64, uids ...string) func(oldDataDir) error {
		return func(d oldDataDir) error { return d.SetPlace(6, 3, d.voterSet(index, uids...)) }
	}
	remove := func(pattern string) func(oldDataDir) error {
		return func(d oldDataDir) error { return d.removeSnapshotFile(pattern) }
	}
	for name, test := range map[string]struct {
		head   snapshotHead
		change func(oldDataDir) error
		base   uint64 // index of the base: 0 if the log is dropped, 9 if a new log is started
		voters uint64 // index of the voter set
	}{
		"a voter":                     {good, none, 5, 7},
		"a voter of format 1":         {first, none, 5, 7},
		"voters that it had heard of": {first, storeVoters(7, "x"), 5, 7},
		"voters beyond its log":       {first, storeVoters(99, "x"), 5, 7},
		"nothing was applied yet":     {good, func(d oldDataDir) error { return d.SetPlace(0, 0, awa.VoterSet{}) }, 5, 7},
		"its log has later voters":    {good, storeVoters(4, "a", "b"), 5, 4},
		"a log from entry 1": {good, func(d oldDataDir) error {
			appendLog(d.t, d.Store, configEntry(1, "a"), createEntry(d.t, 2, "v"), createEntry(d.t, 3, "w"))
			return d.removeSnapshotFile("*")
		}, 1, 7},
		"the snapshot is ahead of the list": {ahead, none, 0, 7},
		"the snapshot is of another list":   {other, none, 0, 7},
		"the snapshot is lost":              {good, remove("*"), 0, 7},
		"the snapshot is damaged":           {good, remove("*/state.bin"), 0, 7},
		"the log has a gap":                 {good, func(d oldDataDir) error { return d.DeleteLog(4, 6) }, 0, 7},
		"it was dropping the log": {good, func(d oldDataDir) error {
			return errors.Join(stable("awa.dropping", "\x01")(d), stable("awa.retired", `{"index":11,"uids":["a"]}`)(d))
		}, 0, 11},
		"it was being recovered": {good, stable("awa.rebootstrap", fmt.Sprintf(`{"history":%q}`, testlist.History)), 9, 9},
	} {
		t.Run(name, func(t *testing.T) {
			d := newOldDataDir(t, test.head)
			testaid.NoError(t, test.change(d))
			for range 2 {
				testaid.NoError(t, errors.Join(Upgrade(d, filepath.Dir(d.dir)), prepare(d, quiet)))
			}
			b, end, err := logEnd(d)
			m := d.Meta()
			if err != nil || b.At.Index != test.base || m.Voters.Index != test.voters || (m.Index > 0) != (test.base > 0) ||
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

// After an upgrade, a former voter still knows which candidates it must refuse.
func TestUpgrade_retired(t *testing.T) {
	d := oldDataDir{testlist.New(t, nil), t, filepath.Join(t.TempDir(), "raft")}
	testaid.NoError(t, os.Mkdir(d.dir, 0o700))
	testaid.NoError(t, errors.Join(d.SetStable("awa.floor", append(bigEndian(3), bigEndian(8)...)),
		d.SetStable("awa.retired", []byte(`{"index":9,"uids":["a"]}`)), Upgrade(d, filepath.Dir(d.dir)), prepare(d, quiet)))
	b, _, err := logEnd(d)
	if b.Dropped != (place{3, 8}) || !reflect.DeepEqual(d.Meta().Voters, d.voterSet(9, "a")) || err != nil {
		t.Errorf("it has %+v and %+v (%v)", b, d.Meta().Voters, err)
	}
}

// If the snapshot directory can't be read, Upgrade fails and keeps the applied index.
func TestUpgrade_fails(t *testing.T) {
	d := newOldDataDir(t, snapshotHead{})
	testaid.NoError(t, os.Mkdir(filepath.Join(d.dir, "snapshots", "permTest"), 0o700)) // raft's test file
	if err := Upgrade(d, filepath.Dir(d.dir)); err == nil || d.Meta().Index != 6 {
		t.Errorf("it ends with %v and %+v", err, d.Meta())
	}
}

// A crash can happen after a snapshot is stored but before the old log is deleted. The next start deletes that
// log, because its entries may be uncommitted.
func TestPrepare_staleLog(t *testing.T) {
	st := testlist.New(t, nil)
	appendEdits(t, st, 3, 2)
	testaid.NoError(t, errors.Join(st.SetPlace(9, 4, awa.VoterSet{}), base{History: testlist.History, At: place{4, 9}}.save(st),
		prepare(st, quiet)))
	if _, last, err := st.LogBounds(); last != 0 || err != nil {
		t.Errorf("its log ends at %d (%v)", last, err)
	}
}
