package consensus

import (
	"errors"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
)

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
