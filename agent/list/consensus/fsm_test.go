package consensus

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// newTestFSM returns a state machine whose list already has the given changes.
func newTestFSM(t *testing.T, changes []awa.Change) (*fsm, *store.Store) {
	t.Helper()
	st := testlist.New(t, changes)
	if n := len(changes); n > 0 {
		testaid.NoError(t, st.SetPlace(changes[n-1].Index, changes[n-1].Term, awa.VoterSet{}))
	}
	return &fsm{list: st, disk: newDisk(nil, nil, nil)}, st
}

// createEntry returns a log entry that creates a node.
func createEntry(t *testing.T, index uint64, name string) *raft.Log {
	t.Helper()
	b, err := encodeCommand(awa.Edit{Action: awa.Create, Data: []byte(`{"name":"` + name + `","host":"h","port":1}`)})
	testaid.NoError(t, err)
	return &raft.Log{Index: index, Term: 3, Type: raft.LogCommand, Data: b}
}

// configEntry returns a log entry that makes uids the voters.
func configEntry(index uint64, uids ...string) *raft.Log {
	var config raft.Configuration
	for _, uid := range uids {
		config.Servers = append(config.Servers, raft.Server{ID: raft.ServerID(uid), Address: raft.ServerAddress(uid)})
	}
	return &raft.Log{Index: index, Term: 3, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(config)}
}

// Each entry gets its own answer, and the snapshot has the newest voters.
func TestFSM_ApplyBatch(t *testing.T) {
	m, st := newTestFSM(t, nil)
	answers := m.ApplyBatch([]*raft.Log{
		createEntry(t, 1, "x"), configEntry(2, "a"), {Index: 3, Data: []byte("?")}, configEntry(4, "b"),
		createEntry(t, 5, "y"),
	})
	if answers[0].(awa.Outcome).Node.Name != "x" || !errors.Is(answers[2].(awa.Outcome).Err, awa.ErrBadInput) ||
		answers[4].(awa.Outcome).Node.Name != "y" {
		t.Errorf("the answers are %+v", answers)
	}
	m.Apply(configEntry(2, "a")) // a replay
	all, err := m.List()
	want := awa.VoterSet{Index: 4, UIDs: []string{"b"}, Since: 4}
	if err != nil || all[0].Index != 4 || !reflect.DeepEqual(st.Meta().Voters, want) ||
		!reflect.DeepEqual(voterSet(all[0].ConfigurationIndex, all[0].Configuration.Servers).Mark(), want.Mark()) {
		t.Errorf("the snapshot is %+v, the voters are %+v (%v)", all[0], st.Meta().Voters, err)
	}
}

func TestFSM_DiskFails(t *testing.T) {
	m, st := newTestFSM(t, nil)
	testaid.NoError(t, st.Close())
	for range 2 {
		if o := m.Apply(createEntry(t, 5, "x")); !errors.Is(o.(awa.Outcome).Err, awa.ErrUnknownOutcome) {
			t.Errorf("an edit without a disk gave %+v", o)
		}
	}
	if len(m.disk.fatal) == 0 {
		t.Error("the agent was not told to stop")
	}
	if err := (&sink{fsm: m}).Close(); !errors.Is(err, awa.ErrUnknownOutcome) {
		t.Errorf("the log may be compacted, though the list lacks its entries: %v", err)
	}
}

// A snapshot replaces a list that is behind it, either completely or not at all.
func TestSink(t *testing.T) {
	all := testlist.Changes(t, 9)
	from, _ := newTestFSM(t, all[:4])
	sent := snapshotText(t, from.list)
	with := func(old, new string) string { return strings.Replace(sent.String(), old, new, 1) }
	for name, test := range map[string]struct {
		snap, err     string
		before, after int
	}{
		"a newer one":         {sent.String(), "", 2, 4},
		"an older one":        {sent.String(), "", 9, 9},
		"cut short":           {with(`"state":4`, `"state":12`), "read change 5 of the snapshot: EOF", 2, 2},
		"another cluster":     {with(`"cluster":"c"`, `"cluster":"d"`), "is not of this list", 2, 2},
		"another history":     {with(`"history":"1-`, `"history":"2-`), "is not of this list", 2, 2},
		"another version":     {with(`"version":1`, `"version":3`), "is not of this list", 2, 2},
		"something else":      {"<html>", "read the snapshot", 2, 2},
		"a change is missing": {with(`"ID":4`, `"ID":10`), "change 10", 2, 2},
	} {
		m, st := newTestFSM(t, all[:test.before])
		to, _ := m.Create(1, 1, 1, raft.Configuration{}, 1, nil)
		io.WriteString(to, test.snap)
		err := to.Close()
		based, _ := m.List()
		wrongText := err != nil && !strings.Contains(err.Error(), test.err)
		if (err == nil) != (test.err == "") || (err == nil) != (len(based) == 1) || wrongText {
			t.Errorf("%s: it ended with %v and %d snapshots", name, err, len(based))
		}
		if got, err := st.Changes(0, 0); err != nil || !reflect.DeepEqual(got, all[:test.after]) {
			t.Errorf("%s: the list is now %+v (%v)", name, got, err)
		}
	}
}

func snapshotText(t *testing.T, list List) *bytes.Buffer {
	t.Helper()
	content, size, err := openSnapshot(list, base{}, nil)
	testaid.NoError(t, err)
	var sent bytes.Buffer
	if n, err := sent.ReadFrom(content); err != nil || n != size {
		t.Fatalf("the snapshot has %d bytes (%v), and its size is %d", n, err, size)
	}
	return &sent
}

// A sink keeps only the changes that its list lacks, and those of the last pages, whatever parts they arrive in.
func TestSink_dropsThePagesThatItHas(t *testing.T) {
	const state = 5*pageSize + 3
	all := testlist.Changes(t, state)
	from, _ := newTestFSM(t, all)
	sent := snapshotText(t, from.list).Bytes()
	fetched := slices.Clone(all)
	for i := range fetched {
		fetched[i].Asked = ""
	}
	forked := append(slices.Clone(fetched[:2*pageSize]), awa.Change{ID: 2*pageSize + 1, Action: awa.Delete, Data: `{"id":1}`})
	for name, test := range map[string]struct {
		own      []awa.Change
		mostHeld int
	}{
		"it has all":     {fetched, 2 * pageSize},
		"it is behind":   {fetched[:3*pageSize], state - 3*pageSize},
		"it has forked":  {forked, state - 2*pageSize},
		"it has nothing": {nil, state},
	} {
		m, st := newTestFSM(t, nil)
		testaid.NoError(t, st.Apply(test.own))
		to, _ := m.Create(1, 1, 1, raft.Configuration{}, 1, nil)
		for part := range slices.Chunk(sent, 1000) {
			to.Write(part)
		}
		held := len(to.(*sink).changes)
		testaid.NoError(t, to.Close())
		last, _ := st.Changes(state-pageSize, 0)
		if held > test.mostHeld || st.Position() != from.list.Position() || !slices.Equal(last, all[state-pageSize:]) {
			t.Errorf("%s: it held %d changes and ended at %v, want at most %d and the leader's list", name, held,
				st.Position(), test.mostHeld)
		}
	}
}

// replacedList has other changes than those of its digest.
type replacedList struct{ List }

func (l replacedList) Changes(since uint64, limit int) ([]awa.Change, error) {
	changes, err := l.List.Changes(since, limit)
	if since == 0 {
		changes[0].Key = "another"
	}
	return changes, err
}

func TestSnapshotReader_withholdsTheEndOfAReplacedList(t *testing.T) {
	from, _ := newTestFSM(t, testlist.Changes(t, pageSize+1))
	content, _, err := openSnapshot(from.list, base{}, nil)
	testaid.NoError(t, err)
	content.(*snapshotReader).list = replacedList{from.list}
	sent, err := io.ReadAll(content)
	if lines := bytes.Count(sent, []byte("\n")); !errors.Is(err, ErrListChanged) || lines != 1+pageSize {
		t.Errorf("it sent %d lines and ended with %v, want the head, one page and ErrListChanged", lines, err)
	}
}

// pagedList is an endless list of empty changes.
type pagedList struct{ List }

func (pagedList) Changes(_ uint64, n int) ([]awa.Change, error) { return make([]awa.Change, n), nil }

// EachChange stops at the requested state, even in the middle of a page.
func TestEachChange_pages(t *testing.T) {
	var all bytes.Buffer
	err := EachChange(pagedList{}, 5000, func(awa.Change) { all.WriteByte('.') })
	if err != nil || all.Len() != 5000 {
		t.Errorf("it read %d of 5000 changes (%v)", all.Len(), err)
	}
}
