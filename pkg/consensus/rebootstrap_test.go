package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

// A new history that was decided is given up when the list has got a change since, also after a crash.
func TestFinishRebootstrap_listHasGrown(t *testing.T) {
	st, dir := founded(t)
	before := st.Meta().History
	err := keep(st, rebootstrapKey, snapshotHead{Version: snapshotPosition, Cluster: st.Meta().Cluster, State: st.State() + 1,
		History: awa.NewHistory(before), Index: 9, Term: 9})
	for range 2 {
		err = errors.Join(err, finishRebootstrap(st, dir))
	}
	if got := st.Meta().History; err != nil || got != before {
		t.Errorf("it has node list %s, not %s (%v)", got, before, err)
	}
}

// TestRepair finds out whether Raft can start from its log and snapshot. Where it can't, an only voter creates them
// again, and any other agent drops them.
func TestRepair(t *testing.T) {
	remove := func(name string) func(*testing.T, *store.Store, string) {
		return func(t *testing.T, _ *store.Store, snapshot string) {
			testaid.NoError(t, os.RemoveAll(filepath.Join(snapshot, name)))
		}
	}
	for name, test := range map[string]struct {
		damage func(t *testing.T, st *store.Store, snapshot string) // to a snapshot up to entry 1, and entries 2 to 4
		why    string
	}{
		"all is well": {func(*testing.T, *store.Store, string) {}, ""},
		"two snapshots were not finished": {func(t *testing.T, _ *store.Store, snapshot string) {
			testaid.NoError(t, errors.Join(os.Mkdir(snapshot+"8.tmp", 0o700), os.Mkdir(snapshot+"9.tmp", 0o700)))
		}, ""},
		"the snapshot is away":    {remove(""), "there is no snapshot, and the log begins with entry 2"},
		"its description is away": {remove("meta.json"), "a snapshot's description can't be read"},
		"its content is away":     {remove("state.bin"), "no such file"},
		"its content was changed": {func(t *testing.T, _ *store.Store, snapshot string) {
			testaid.NoError(t, os.WriteFile(filepath.Join(snapshot, "state.bin"), []byte("{}\n"), 0o600))
		}, "CRC mismatch"},
		"the list is another one": {func(t *testing.T, st *store.Store, _ string) {
			testaid.NoError(t, st.Rebase(0, 0, "other", testlist.History, awa.Position{}))
		}, "awa.db has an older or different list"},
		"the log has a gap": {func(t *testing.T, st *store.Store, _ string) {
			testaid.NoError(t, st.DeleteLog(2, 2))
		}, "the snapshot ends with entry 1, and the log begins with entry 3"},
		"the log is away": {func(t *testing.T, st *store.Store, _ string) {
			testaid.NoError(t, st.ClearLog())
		}, ""},
		"all is away": {func(t *testing.T, st *store.Store, snapshot string) {
			testaid.NoError(t, errors.Join(st.ClearLog(), os.RemoveAll(snapshot)))
		}, "there is neither a snapshot nor a log"},
	} {
		for _, alone := range []bool{true, false} {
			st, dir := founded(t)
			appendEdits(t, st, 2, 3)
			all, err := os.ReadDir(filepath.Join(dir, "snapshots"))
			if err != nil || len(all) != 1 {
				t.Fatal(all, err)
			}
			test.damage(t, st, filepath.Join(dir, "snapshots", all[0].Name()))
			voters := awa.VoterSet{Index: 1, UIDs: []string{st.Meta().UID, "other"}}
			if alone {
				voters.UIDs = voters.UIDs[:1]
			}
			testaid.NoError(t, st.ResetVoters(voters))
			_, before, _ := st.LogBounds()
			var log testaid.Log
			c := newTestConsensus(t, st, dir)
			c.log = slog.New(slog.NewTextHandler(&log, nil))
			if err := c.repair(); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			_, last, _ := st.LogBounds()
			snaps, err := openSnapshots(st, dir)
			testaid.NoError(t, err)
			snapshot := snaps.place()
			switch wrong := log.String(); {
			case test.why == "" || !alone && before == 0 && snapshot == place{}: // most agents have neither
				if wrong != "" || last != before {
					t.Errorf("%s, alone %v: the log ended with %d and ends with %d: %s", name, alone, before, last, wrong)
				}
			case !strings.Contains(wrong, test.why):
				t.Errorf("%s, alone %v: it logged %s", name, alone, wrong)
			case last != 0 || alone != (snapshot.index > before):
				t.Errorf("%s, alone %v: the snapshot is %v, the log ends with %d", name, alone, snapshot, last)
			}
			if left, err := filepath.Glob(filepath.Join(dir, "snapshots", "*.tmp")); len(left) != 0 || err != nil {
				t.Errorf("%s: %v is left (%v)", name, left, err)
			}
		}
	}
}

// What was agreed on a moment before a crash is in the log alone, behind a snapshot that the list doesn't know of.
func TestRecover_BehindSnapshot(t *testing.T) {
	st, dir := founded(t)
	appendEdits(t, st, 2, 3)
	if _, err := Recover(st, dir, 1, false); err != nil || st.State() != 3 {
		t.Errorf("the list has %d of 3 changes (%v)", st.State(), err)
	}
}

// appendEdits appends n entries to Raft's log of a list, from index first on. Entry i creates the node n(i-1).
func appendEdits(t *testing.T, st *store.Store, first, n int) {
	t.Helper()
	var entries [][]byte
	for i := first; i < first+n; i++ {
		b, err := encodeCommand(awa.Edit{Action: awa.Create, Data: fmt.Appendf(nil, `{"name":"n%d","host":"h","port":1}`,
			i-1), Key: fmt.Sprint("k", i-1)})
		testaid.NoError(t, err)
		entries = append(entries, encodeLog(&raft.Log{Index: uint64(i), Term: 3, Type: raft.LogCommand, Data: b}))
	}
	testaid.NoError(t, st.AppendLog(uint64(first), entries))
}

// What has changed since is not dropped.
func TestAdopt_ListHasMovedOn(t *testing.T) {
	st := testlist.New(t, testlist.Changes(t, 3))
	c := newTestConsensus(t, st, t.TempDir())
	done, err := c.Adopt(Adoption{From: 2, State: 1, Cluster: "c",
		History: awa.History{Epoch: 2, ID: "0123456789abcdef"}, Switch: true})
	if done || err != nil || st.State() != 3 || st.Meta().History != testlist.History {
		t.Errorf("%v, %v: it holds state %d of history %s", done, err, st.State(), st.Meta().History)
	}
	start(t, c)
	stop(t, c)
	if st.State() != 3 {
		t.Errorf("after a start it holds state %d", st.State())
	}
}

// The list may get changes of its new history before the log of the old one is dropped. A crash in between must not
// leave that log.
func TestAdopt_CrashAfterNews(t *testing.T) {
	later := awa.History{Epoch: 2, ID: "0123456789abcdef"}
	st, dir := founded(t)
	c := newTestConsensus(t, st, dir)
	start(t, c)
	testaid.Eventually(t, "it leads", c.IsLeader)
	stop(t, c)
	cluster := st.Meta().Cluster
	record := fmt.Appendf(nil, `{"from":0,"state":0,"cluster":%q,"history":%q,"switch":true}`, cluster, later)
	testaid.NoError(t, st.SetStable(adoptingKey, record))
	testaid.NoError(t, st.Rebase(0, 0, cluster, later, awa.Position{}))
	testaid.NoError(t, st.Apply(testlist.Changes(t, 1)))
	if err := c.Start(); err != nil {
		t.Fatalf("after the crash it does not start: %v", err)
	}
	defer stop(t, c)
	if c.lastIndex() != 0 || c.Term() != 0 || st.State() != 1 {
		t.Errorf("its log ends at %d, its term is %d, its list is at change %d", c.lastIndex(), c.Term(), st.State())
	}
}

// editPatience is how long an edit may take in a test.
const editPatience = 20 * time.Second

// TestExamine believes a set of voters only when the log or the snapshot has it.
func TestExamine(t *testing.T) {
	log := map[uint64]string{4: "old", 7: "new"} // entries with a configuration; the snapshot ends with 5
	for name, test := range map[string]struct {
		held awa.VoterSet
		kept bool
		warn bool
	}{
		"those of the log":                 {held: awa.VoterSet{Index: 7, UIDs: []string{"new"}}, kept: true},
		"others at that place":             {held: awa.VoterSet{Index: 7, UIDs: []string{"other"}}, warn: true},
		"others at that of an edit":        {held: awa.VoterSet{Index: 6, UIDs: []string{"other"}}, warn: true},
		"others at a place beyond the log": {held: awa.VoterSet{Index: 99, UIDs: []string{"other"}}, warn: true},
		"others at that of the snapshot":   {held: awa.VoterSet{Index: 5, UIDs: []string{"other"}}},
		"those of before the snapshot":     {held: awa.VoterSet{Index: 4, UIDs: []string{"old"}}},
		"none":                             {},
	} {
		st, dir := testlist.New(t, nil), t.TempDir()
		testaid.NoError(t, bootstrapLog(st, dir, snapshotHead{Version: snapshotPosition, Index: 5, Term: 1}))
		var entries [][]byte
		for i := uint64(4); i < 9; i++ {
			l := &raft.Log{Index: i, Term: 1, Type: raft.LogNoop}
			if uid := log[i]; uid != "" {
				l.Type = raft.LogConfiguration
				l.Data = raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(uid)}}})
			}
			entries = append(entries, encodeLog(l))
		}
		testaid.NoError(t, errors.Join(st.AppendLog(4, entries), st.ResetVoters(test.held)))
		var logged testaid.Log
		c := newTestConsensus(t, st, dir)
		c.log = slog.New(slog.NewTextHandler(&logged, nil))
		snaps, err := openSnapshots(st, dir)
		testaid.NoError(t, err)
		testaid.NoError(t, c.examine(snaps))
		want := awa.VoterSet{Index: 5, UIDs: []string{c.uid}}
		if test.kept {
			want = test.held
		}
		if v := st.Meta().Voters; !reflect.DeepEqual(v, want) || (logged.String() != "") != test.warn {
			t.Errorf("%s: the voters are %+v, and it logged %q", name, v, logged.String())
		}
	}
}
