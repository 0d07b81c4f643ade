package store

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"

	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// A Raft snapshot atomically replaces the changes fetched from other agents. After that, only Raft writes the
// list.
func TestStore_Restore(t *testing.T) {
	from := newInitialized(t)
	mustDecide(t, from, createNode(1), createNode(2), `DELETE d {"id":2}`)
	all := changesOf(t, from)
	for name, sent := range map[string][]awa.Change{
		"nothing": nil, "a part": all[:1], "all": all,
		"another list": {all[0], {ID: 2, Action: awa.Delete, Data: `{"id":1}`}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newInitialized(t)
			noError(t, s.Apply(sent))
			equal(t, "transactions", countTransactions(t, s, func() { noError(t, s.Restore(awa.Position{}, all, 40, 3)) }), 1)
			for range 2 {
				equal(t, "changes", changesOf(t, s), all)
				equal(t, "place", [3]uint64{s.Meta().Index, s.Meta().Term, s.Meta().State}, [3]uint64{40, 3, 3})
				equal(t, "position", s.Position(), from.Position())
				s = reopen(t, s)
			}
			next := awa.Change{ID: 4, Action: awa.Delete, Data: `{"id":1}`}
			wantError(t, s.Apply([]awa.Change{next}), awa.ErrGap, "a voter gets")
			wantError(t, s.Restore(awa.Position{}, []awa.Change{next}, 50, 3), awa.ErrGap)
			equal(t, "state", s.State(), 3)
			noError(t, s.SetPlace(0, 0, awa.VoterSet{}))
			noError(t, s.Apply([]awa.Change{next}))
		})
	}
}

// A snapshot whose start is left out has the result of the whole one, whichever list is longer and wherever they differ.
func TestStore_Restore_afterSharedChanges(t *testing.T) {
	const most = 4
	listWith := func(common int) []awa.Change { // the others have the same first changes
		s := newInitialized(t)
		for i := 1; i <= most; i++ {
			mustDecide(t, s, createNode(i+100*min(1, max(0, i-common))))
		}
		return changesOf(t, s)
	}
	leaders := listWith(most)
	for _, common := range []int{2, most} {
		own := listWith(common)
		for _, c := range []struct{ has, sent, shared int }{{4, 4, 2}, {2, 4, 2}, {4, 3, 1}, {4, 2, 2}, {3, 4, 1}} {
			want, got := newInitialized(t), newInitialized(t)
			noError(t, want.Apply(own[:c.has]))
			noError(t, got.Apply(own[:c.has]))
			index := leaders[c.sent-1].Index
			noError(t, want.Restore(awa.Position{}, leaders[:c.sent], index, 3))
			shared := awa.Position{State: uint64(c.shared)}
			wantError(t, got.Restore(shared, leaders[c.shared:c.sent], index, 3), awa.ErrConflict)
			shared.Digest = awa.DigestOf(got.Meta().Cluster, leaders[:c.shared])
			noError(t, got.Restore(shared, leaders[c.shared:c.sent], index, 3))
			saved := func(s *Store) int { return len(backup.SavedFiles(filepath.Dir(s.path))) }
			for range 2 {
				equal(t, "place", [2]uint64{got.Meta().Index, got.Meta().State}, [2]uint64{want.Meta().Index, want.Meta().State})
				equal(t, "changes", changesOf(t, got), changesOf(t, want))
				equal(t, "position", got.Position(), want.Position())
				equal(t, "nodes", got.Nodes(), want.Nodes())
				equal(t, "saved files", saved(got), saved(want))
				got = reopen(t, got)
			}
		}
	}
}

// A snapshot that is older than the changes fetched from other agents does not move the list backward.
func TestStore_Restore_older(t *testing.T) {
	from := newInitialized(t)
	mustDecide(t, from, createNode(1), createNode(2), createNode(3))
	all := changesOf(t, from)
	s := newInitialized(t)
	noError(t, s.Apply(all))
	noError(t, s.Restore(awa.Position{}, all[:2], all[1].Index, all[1].Term))
	for range 2 {
		equal(t, "position", s.Position(), from.Position())
		equal(t, "place", [3]uint64{s.Meta().Index, s.Meta().Term, s.Meta().State}, [3]uint64{all[2].Index, all[2].Term, 3})
		s = reopen(t, s)
	}
	noError(t, s.SetPlace(0, 0, awa.VoterSet{}))
	other := []awa.Change{all[0], {ID: 2, Action: awa.Delete, Data: `{"id":1}`, Index: 9, Term: 2}}
	noError(t, s.Restore(awa.Position{}, other, 9, 2))
	equal(t, "state of another list", s.State(), 2)
}

// Restore and Rebase save exactly the changes that they drop. If saving fails, they drop nothing.
func TestStore_replace(t *testing.T) {
	for name, replace := range map[string]func(s *Store, kept []awa.Change) error{
		"a snapshot": func(s *Store, kept []awa.Change) error { return s.Restore(awa.Position{}, kept, 50, 3) },
		"a switch": func(s *Store, kept []awa.Change) error {
			return s.Rebase(s.State(), uint64(len(kept)), s.Meta(), "a test")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newInitialized(t)
			mustDecide(t, s, createNode(1), createNode(2), createNode(3))
			all, path := changesOf(t, s), s.path
			noError(t, replace(s, all))
			equal(t, "files when nothing is dropped", len(backup.SavedFiles(filepath.Dir(path))), 0)

			s.path = filepath.Join(path, "not a directory", "awa.db")
			if err := replace(s, all[:1]); err == nil || s.State() != 3 {
				t.Errorf("without a file it ends with %v at change %d", err, s.State())
			}
			s.path = path

			noError(t, replace(s, all[:1]))
			saved, err := backup.ReadSaved(backup.SavedFiles(filepath.Dir(path))[0].Path)
			noError(t, err)
			if s.State() != 1 || saved.After != 1 || !slices.EqualFunc(saved.Changes, all[1:], awa.Change.Same) {
				t.Errorf("at change %d it has saved %+v", s.State(), saved)
			}
		})
	}
}

// A refused edit advances the applied index only in memory, until SetPlace writes it.
func TestStore_SetPlace(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	outcomesOf(t, s, edits(s, `DELETE - {"id":7}`))
	equal(t, "place", s.Meta().Index, 2)
	s = reopen(t, s)
	equal(t, "place after a restart", s.Meta().Index, 1)
	outcomesOf(t, s, edits(s, `DELETE - {"id":7}`))
	noError(t, s.SetPlace(s.Meta().Index, s.Meta().Term, awa.VoterSet{}))
	equal(t, "place that was written", reopen(t, s).Meta().Index, 2)
}

// In format 2, a voter can have fetched changes that its Raft has not applied. Open drops them.
func TestOpen_learnedByVoter(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1), createNode(2))
	noError(t, s.update(func(tx *bolt.Tx) error {
		noError(t, bucketOf(tx, bucketMeta).Put([]byte(keyProven), []byte(`{"of":2,"index":1,"term":3,"state":1}`)))
		return bucketOf(tx, bucketMeta).Put([]byte(keySum), []byte(metaSum(tx)))
	}))
	noError(t, s.Close())
	s = mustOpen(t, s.path)
	equal(t, "place", [2]uint64{s.Meta().Index, s.Meta().State}, [2]uint64{1, 1})
	equal(t, "state", s.State(), 1)
	equal(t, "next change", mustDecide(t, s, createNode(3))[0].Change.ID, 2)
}

// Any mix of fetched changes, snapshots, replays and restarts ends with the list that the log defines.
func TestStore_anyWay(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 7))
			from, s := newInitialized(t), newInitialized(t)
			var log []awa.Entry
			for i := range 120 {
				log = append(log, awa.Entry{Index: uint64(i + 1), Term: uint64(1 + i/50), Edit: randomEdit(r)})
			}
			var snapshots [][]awa.Change
			for i := range log {
				outcomesOf(t, from, log[i:i+1])
				all := changesOf(t, from)
				snapshots = append(snapshots, all)
			}
			right := snapshots[len(log)-1]
			restarts := 8
			for s.Meta().Index < uint64(len(log)) {
				at := int(s.Meta().Index)
				switch {
				case at == 0 && r.IntN(3) > 0: // changes fetched from other agents
					noError(t, s.Apply(right[s.State():min(len(right), int(s.State())+r.IntN(5))]))
				case at == 0 || r.IntN(9) == 0:
					at = min(len(log)-1, at+r.IntN(20))
					noError(t, s.Restore(awa.Position{}, snapshots[at], log[at].Index, log[at].Term))
				case r.IntN(6) == 0 && restarts > 0:
					restarts--
					s = reopen(t, s)
				default:
					at = max(0, at-r.IntN(9))
					outcomesOf(t, s, log[at:min(len(log), at+1+r.IntN(8))])
				}
			}
			equal(t, "changes", changesOf(t, s), right)
			equal(t, "nodes", toJSON(t, reopen(t, s).Nodes()), toJSON(t, from.Nodes()))
		})
	}
}

func TestStore_SetPlace_handsOver(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	held := changesOf(t, s)
	noError(t, s.Apply(held)) // a voter accepts a push of a change that it has
	noError(t, s.SetPlace(0, 0, awa.VoterSet{}))
	equal(t, "state decided by Raft", s.Meta().State, 0)
	equal(t, "writes the second time", countTransactions(t, s, func() { noError(t, s.SetPlace(0, 0, awa.VoterSet{})) }), 0)
}
