package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-json"
	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

// newTestFSM makes a state machine on a list that holds changes already.
func newTestFSM(t *testing.T, held []awa.Change) (*fsm, *store.Store) {
	t.Helper()
	st := testlist.New(t, held)
	if n := len(held); n > 0 {
		testaid.NoError(t, st.SetPlace(held[n-1].Index, held[n-1].Term))
	}
	return &fsm{
		list: st, fail: func(err error) { t.Error(err) }, voters: func(awa.VoterSet) {},
		opened: func() *raft.SnapshotMeta { return &raft.SnapshotMeta{} },
	}, st
}

// entry returns an entry of the voters' log.
func entry(t *testing.T, index uint64, e awa.Edit) *raft.Log {
	t.Helper()
	b, err := encodeCommand(e)
	testaid.NoError(t, err)
	return &raft.Log{Index: index, Term: 3, Type: raft.LogCommand, Data: b}
}

func TestFSM_DiskFails(t *testing.T) {
	m, st := newTestFSM(t, nil)
	var reason error
	m.fail = func(err error) { reason = err }
	testaid.NoError(t, st.Close())
	for range 2 {
		o := m.Apply(entry(t, 5, awa.Edit{Action: awa.Create, Data: []byte(`{"name":"x","host":"h","port":"1"}`)}))
		if !errors.Is(o.(awa.Outcome).Err, awa.ErrUnknownOutcome) {
			t.Errorf("an edit without a disk gave %+v", o)
		}
	}
	if reason == nil {
		t.Error("the agent was not told to stop")
	}
	if _, err := m.Snapshot(); err == nil {
		t.Error("a snapshot was taken of what is not on disk")
	}
}

// takeSnapshot returns a snapshot as the agent keeps it.
func takeSnapshot(t *testing.T, m *fsm) string {
	t.Helper()
	snap, err := m.Snapshot()
	testaid.NoError(t, err)
	b, err := json.Marshal(snap.(*snapshot).head)
	testaid.NoError(t, err)
	return string(b)
}

func TestFSM_RestoreChangesNothing(t *testing.T) {
	all := testlist.Changes(t, 9)
	few, _ := newTestFSM(t, all[:4])
	var sent strings.Builder
	head, err := headOf(few.list)
	testaid.NoError(t, errors.Join(err, writeWhole(&sent, few.list, head)))
	snap := sent.String()
	for name, test := range map[string]struct{ snap, err string }{
		"an older one":       {snap: snap},
		"cut short":          {strings.Replace(snap, `"state":4`, `"state":12`, 1), "read change 5 of the snapshot: EOF"},
		"another cluster":    {strings.Replace(snap, `"cluster":"c"`, `"cluster":"d"`, 1), "is not of this list"},
		"another history":    {strings.Replace(snap, `"history":"1-`, `"history":"2-`, 1), "is not of this list"},
		"another version":    {strings.Replace(snap, `"version":1`, `"version":3`, 1), "is not of this list"},
		"no snapshot at all": {"", "read snapshot: EOF"},
		"something else":     {"<html>", "read snapshot"},
		"a change is missing": {strings.Replace(strings.Replace(snap, `"state":4`, `"state":10`, 1), `"ID":4`, `"ID":10`,
			1), "change 4 of the snapshot says that it is change 10"},
	} {
		t.Run(name, func(t *testing.T) {
			held := all[:2]
			if test.err == "" {
				held = all
			}
			m, st := newTestFSM(t, held)
			err := m.Restore(io.NopCloser(strings.NewReader(test.snap)))
			if (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
				t.Errorf("the restore ended with %v", err)
			}
			if got, err := st.Changes(0, 0); err != nil || !reflect.DeepEqual(got, held) {
				t.Errorf("the list is now %+v (%v)", got, err)
			}
		})
	}
}

// What an agent keeps as a snapshot is where its list was, and the list has
// the changes: it is proven up to there, or the snapshot is refused.
func TestFSM_RestorePosition(t *testing.T) {
	all := testlist.Changes(t, 9)
	from, _ := newTestFSM(t, all)
	snap := takeSnapshot(t, from)
	other := slices.Clone(all)
	other[5].Data = strings.Replace(other[5].Data, "10.0.0.1", "10.0.0.2", 1)
	for name, test := range map[string]struct {
		held []awa.Change
		err  string
	}{
		"the same list":  {all, ""},
		"a longer list":  {testlist.Changes(t, 19), "has come to change 19"},
		"an older list":  {all[:5], "has come to change 5"},
		"an empty list":  {nil, "has come to change 0"},
		"another change": {other, "digest"},
	} {
		t.Run(name, func(t *testing.T) {
			m, _ := newTestFSM(t, nil)
			st := testlist.New(t, test.held) // learned from others
			m.list = st
			err := m.Restore(io.NopCloser(strings.NewReader(snap)))
			if (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
				t.Fatalf("the restore ended with %v", err)
			}
			want := uint64(len(all))
			if test.err != "" {
				want = 0
			}
			if st.Meta().State != want || int(st.State()) != len(test.held) {
				t.Errorf("the list is proven up to change %d of %d", st.Meta().State, st.State())
			}
		})
	}
}

// TestFSM_SnapshotOfRefusals names the last entry that was decided, though it made no change.
func TestFSM_SnapshotOfRefusals(t *testing.T) {
	m, st := newTestFSM(t, testlist.Changes(t, 2))
	m.Apply(entry(t, 9, awa.Edit{Action: awa.Delete, Data: []byte(`{"id":7}`)}))
	place := fmt.Sprintf(`"state":2,"digest":%q,"index":9,"term":3`, st.Position().Digest)
	if snap := takeSnapshot(t, m); !strings.Contains(snap, place) {
		t.Errorf("the snapshot is %s", snap)
	}
}

// pagedList is a list of any length.
type pagedList struct{ List }

func (pagedList) Changes(_ uint64, n int) ([]awa.Change, error) { return make([]awa.Change, n), nil }

// TestWriteWhole_pages ends with the last change of the snapshot, on whichever page that is.
func TestWriteWhole_pages(t *testing.T) {
	const state = page + 15
	var all bytes.Buffer
	err := writeWhole(&all, pagedList{}, snapshotHead{State: state})
	if lines := bytes.Count(all.Bytes(), []byte("\n")); err != nil || lines != 1+state {
		t.Errorf("a snapshot of %d changes has %d lines (%v)", state, lines, err)
	}
}
