package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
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

// What was acknowledged a moment before a crash is in the log alone. The list on disk may be older than what is left
// of the log, where the entries before it changed nothing.
func TestRecover_BehindSnapshot(t *testing.T) {
	for name, repeated := range map[string]int{"the log is new": 0, "many edits changed nothing": 40} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				if repeated > 0 {
					c.edit("first")
					time.Sleep(time.Second)
				}
				for range repeated {
					c.edit("first")
				}
				if repeated > 0 {
					testaid.NoError(t, c.agents[0].running().Snapshot().Error())
				}
				c.edit("acknowledged")
				want := c.lists[0].State()
				aside, err := c.lists[0].SetAside(0, "", time.Now())
				testaid.NoError(t, err)
				b, err := os.ReadFile(filepath.Join(filepath.Dir(aside), "awa.db")) // as a crash leaves it
				testaid.NoError(t, err)
				crashed := filepath.Join(t.TempDir(), "awa.db")
				testaid.NoError(t, os.WriteFile(crashed, b, 0o600))
				st, err := store.Open(crashed)
				testaid.NoError(t, err)
				defer st.Close()
				dir := t.TempDir()
				testaid.NoError(t, os.CopyFS(dir, os.DirFS(c.agents[0].cfg.Dir)))
				if _, err := Recover(st, dir, 1, false); err != nil {
					t.Fatal(err)
				}
				if st.State() != want {
					t.Errorf("the list is at change %d, and %d was acknowledged", st.State(), want)
				}
			})
		})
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
