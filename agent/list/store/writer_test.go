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
)

// A snapshot of Raft's takes the place of what others have sent, all at once, and Raft alone writes from then on.
func TestStore_Restore(t *testing.T) {
	from := founded(t)
	decide(t, from, createNode(1), createNode(2), `DELETE d {"id":2}`)
	all := changesOf(t, from)
	for name, sent := range map[string][]awa.Change{
		"nothing": nil, "a part": all[:1], "all": all,
		"another list": {all[0], {ID: 2, Action: awa.Delete, Data: `{"id":1}`}},
	} {
		t.Run(name, func(t *testing.T) {
			s := founded(t)
			ok(t, s.Apply(sent))
			equal(t, "transactions", transactions(t, s, func() { ok(t, s.Restore(all, 40, 3)) }), 1)
			for range 2 {
				equal(t, "changes", changesOf(t, s), all)
				equal(t, "place", [3]uint64{s.Meta().Index, s.Meta().Term, s.Meta().State}, [3]uint64{40, 3, 3})
				equal(t, "position", s.Position(), from.Position())
				s = reopen(t, s)
			}
			next := awa.Change{ID: 4, Action: awa.Delete, Data: `{"id":1}`}
			refuses(t, s.Apply([]awa.Change{next}), awa.ErrGap, "a voter gets")
			refuses(t, s.Restore([]awa.Change{next}, 50, 3), awa.ErrGap)
			equal(t, "state", s.State(), 3)
			ok(t, s.SetPlace(0, 0, awa.VoterSet{}))
			ok(t, s.Apply([]awa.Change{next}))
		})
	}
}

// A snapshot can be older than what the others have sent meanwhile.
func TestStore_Restore_older(t *testing.T) {
	from := founded(t)
	decide(t, from, createNode(1), createNode(2), createNode(3))
	all := changesOf(t, from)
	s := founded(t)
	ok(t, s.Apply(all))
	ok(t, s.Restore(all[:2], all[1].Index, all[1].Term))
	for range 2 {
		equal(t, "position", s.Position(), from.Position())
		equal(t, "place", [3]uint64{s.Meta().Index, s.Meta().Term, s.Meta().State}, [3]uint64{all[2].Index, all[2].Term, 3})
		s = reopen(t, s)
	}
	ok(t, s.SetPlace(0, 0, awa.VoterSet{}))
	other := []awa.Change{all[0], {ID: 2, Action: awa.Delete, Data: `{"id":1}`, Index: 9, Term: 2}}
	ok(t, s.Restore(other, 9, 2))
	equal(t, "state of another list", s.State(), 2)
}

// Whatever replaces the list saves the changes that it drops, and only those. If it can't, it drops nothing.
func TestStore_replace(t *testing.T) {
	for name, replace := range map[string]func(s *Store, kept []awa.Change) error{
		"a snapshot": func(s *Store, kept []awa.Change) error { return s.Restore(kept, 50, 3) },
		"a switch": func(s *Store, kept []awa.Change) error {
			return s.Rebase(s.State(), uint64(len(kept)), s.Meta(), "a test")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := founded(t)
			decide(t, s, createNode(1), createNode(2), createNode(3))
			all, path := changesOf(t, s), s.path
			ok(t, replace(s, all))
			equal(t, "files when nothing is dropped", len(backup.SavedFiles(filepath.Dir(path))), 0)

			s.path = filepath.Join(path, "not a directory", "awa.db")
			if err := replace(s, all[:1]); err == nil || s.State() != 3 {
				t.Errorf("without a file it ends with %v at change %d", err, s.State())
			}
			s.path = path

			ok(t, replace(s, all[:1]))
			saved, err := backup.ReadSaved(backup.SavedFiles(filepath.Dir(path))[0].Path)
			ok(t, err)
			if s.State() != 1 || saved.After != 1 || !slices.EqualFunc(saved.Changes, all[1:], awa.Change.Same) {
				t.Errorf("at change %d it has saved %+v", s.State(), saved)
			}
		})
	}
}

// An edit that is refused moves the place in memory alone, until it is to be written.
func TestStore_SetPlace(t *testing.T) {
	s := founded(t)
	decide(t, s, createNode(1))
	outcomesOf(t, s, edits(s, `DELETE - {"id":7}`))
	equal(t, "place", s.Meta().Index, 2)
	s = reopen(t, s)
	equal(t, "place after a restart", s.Meta().Index, 1)
	outcomesOf(t, s, edits(s, `DELETE - {"id":7}`))
	ok(t, s.SetPlace(s.Meta().Index, s.Meta().Term, awa.VoterSet{}))
	equal(t, "place that was written", reopen(t, s).Meta().Index, 2)
}

// Release ce9a265 lets a voter learn changes that its Raft has not decided. They go when its file is opened.
func TestOpen_learnedByVoter(t *testing.T) {
	s := founded(t)
	decide(t, s, createNode(1), createNode(2))
	ok(t, s.update(func(tx *bolt.Tx) error {
		ok(t, bucketOf(tx, bucketMeta).Put([]byte(keyProven), []byte(`{"of":2,"index":1,"term":3,"state":1}`)))
		return bucketOf(tx, bucketMeta).Put([]byte(keySum), []byte(metaSum(tx)))
	}))
	ok(t, s.Close())
	s = open(t, s.path)
	equal(t, "place", [2]uint64{s.Meta().Index, s.Meta().State}, [2]uint64{1, 1})
	equal(t, "state", s.State(), 1)
	equal(t, "next change", decide(t, s, createNode(3))[0].Change.ID, 2)
}

// Anyone who has written the list, and however often a part of the log was handed in again: in the end it is what the
// log makes.
func TestStore_anyWay(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 7))
			from, s := founded(t), founded(t)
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
				case at == 0 && r.IntN(3) > 0: // others write
					ok(t, s.Apply(right[s.State():min(len(right), int(s.State())+r.IntN(5))]))
				case at == 0 || r.IntN(9) == 0:
					at = min(len(log)-1, at+r.IntN(20))
					ok(t, s.Restore(snapshots[at], log[at].Index, log[at].Term))
				case r.IntN(6) == 0 && restarts > 0:
					restarts--
					s = reopen(t, s)
				default:
					at = max(0, at-r.IntN(9))
					outcomesOf(t, s, log[at:min(len(log), at+1+r.IntN(8))])
				}
			}
			equal(t, "changes", changesOf(t, s), right)
			equal(t, "nodes", inJSON(t, reopen(t, s).Nodes()), inJSON(t, from.Nodes()))
		})
	}
}

func TestStore_SetPlace_handsOver(t *testing.T) {
	s := founded(t)
	decide(t, s, createNode(1))
	held := changesOf(t, s)
	ok(t, s.Apply(held)) // a voter accepts a push of a change that it has
	ok(t, s.SetPlace(0, 0, awa.VoterSet{}))
	equal(t, "state decided by Raft", s.Meta().State, 0)
	equal(t, "writes the second time", transactions(t, s, func() { ok(t, s.SetPlace(0, 0, awa.VoterSet{})) }), 0)
}
