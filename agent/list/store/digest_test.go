package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	bolt "go.etcd.io/bbolt"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// The digest at a state covers the changes up to that state, but not their positions in Raft's log.
func TestStore_DigestAt(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1), createNode(2), `DELETE - {"id":1}`)
	s = reopen(t, s)
	var all []awa.Change
	for _, c := range changesOf(t, s) {
		c.Index, c.Term = 0, 0
		all = append(all, c)
	}
	for state := range 5 {
		d, reached, err := s.DigestAt(uint64(state))
		wrongDigest := reached && d != awa.DigestOf("c1", all[:state])
		if err != nil || reached != (state < 4) || wrongDigest {
			t.Errorf("at change %d: %s, %v, %v", state, d, reached, err)
		}
	}
}

// A reader sees no damage while Rebase concurrently cuts the list and moves it to another cluster.
func TestStore_Rebase_read(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1), createNode(2), createNode(3), createNode(4))
	changes := changesOf(t, s)
	ctx, stop := context.WithCancel(t.Context())
	var reader sync.WaitGroup
	reader.Go(func() {
		for i := uint64(0); ctx.Err() == nil; i++ {
			s.DigestAt(3)
			s.Changes(i%4, 0)
		}
	})
	clusters := []string{"c1", "c2"}
	for i := range 100 {
		cut := uint64(0)
		if i%2 == 0 {
			cut = 2
		}
		noError(t, s.Rebase(4, cut, awa.Meta{Cluster: clusters[(i+1)/2%2], History: testHistory}, "a test"))
		equal(t, "state", s.State(), cut)
		noError(t, s.Apply(changes))
	}
	stop()
	reader.Wait()
	noError(t, s.Damaged())
}

// The cluster, history, fork and epoch survive a restart.
func TestStore_Rebase(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	equal(t, "transactions", countTransactions(t, s, func() {
		for range 2 { // the second call writes nothing
			noError(t, s.SetEpoch(9))
		}
	}), 1)
	h, fork := awa.NewHistory(testHistory), s.Position()
	wantError(t, s.Rebase(0, 0, awa.Meta{Cluster: "c1", History: h, Fork: fork}, "a test"), awa.ErrConflict)
	wantError(t, s.Rebase(1, 1, awa.Meta{Cluster: "c2", History: h, Fork: fork}, "a test"), awa.ErrBadInput,
		"can't switch to cluster c2")

	noError(t, s.Rebase(1, 1, awa.Meta{Cluster: "c1", History: h, Fork: fork}, "a test"))
	s = reopen(t, s)
	equal(t, "history", s.Meta().History, h)
	equal(t, "fork", s.Meta().Fork, fork)
	equal(t, "highest epoch", s.Meta().Epoch, 9)

	noError(t, s.Rebase(1, 0, awa.Meta{Cluster: "c2", History: h}, "a test"))
	s = reopen(t, s)
	equal(t, "cluster", s.Meta().Cluster, "c2")
	equal(t, "epoch in another cluster", s.Meta().Epoch, h.Epoch)
	equal(t, "state", s.State(), 0)
}

// alter returns a transaction that replaces old with new in a stored value.
func alter(bucket string, key []byte, old, new string) func(*bolt.Tx) error {
	return func(tx *bolt.Tx) error {
		return bucketOf(tx, bucket).Put(key, bytes.Replace(bucketOf(tx, bucket).Get(key), []byte(old), []byte(new), 1))
	}
}

// Corruption is detected when the value is read, not only by the next Open.
func TestStore_altered_while_open(t *testing.T) {
	s := newInitialized(t)
	defer s.Close()
	mustDecide(t, s, createNode(1), createNode(2), createNode(3))
	noError(t, errors.Join(s.SetStable("vote", []byte("node 1")), s.AppendLog(7, [][]byte{[]byte("entry")})))

	noError(t, s.update(func(tx *bolt.Tx) error { return bucketOf(tx, bucketChanges).Delete(idKey(3)) }))
	_, err := s.Decide(edits(s, createNode(3))) // a repeated edit reads its change from disk
	wantError(t, err, awa.ErrDamaged, s.path, "change 3 is missing")
	noError(t, s.update(alter(bucketChanges, idKey(2), "10.0.0.1", "10.0.0.9")))
	_, err = s.Page(1, 10)
	wantError(t, err, awa.ErrDamaged, s.path, "change 2")
	noError(t, s.update(alter(bucketChanges, idKey(1), `"digest"`, `"xigest"`)))
	_, _, err = s.DigestAt(1)
	wantError(t, err, awa.ErrDamaged, "change 1 has no digest")
	noError(t, s.update(alter(bucketStable, []byte("vote"), "node 1", "node 2")))
	_, _, err = s.Stable("vote")
	wantError(t, err, awa.ErrDamaged, s.path, "vote")
	noError(t, s.update(alter(bucketLog, idKey(7), "entry", "Entry")))
	_, _, err = s.LogEntry(7)
	wantError(t, err, awa.ErrDamaged, s.path, bucketLog)
	wantError(t, s.Damaged(), awa.ErrDamaged, "change 3 is missing")
}

// Open refuses a file in which any value was altered, even if the value still parses.
func TestOpen_altered(t *testing.T) {
	for name, c := range map[string]struct {
		bucket   string
		key      []byte
		old, new string
		words    string
	}{
		"the data of a change":   {bucketChanges, idKey(2), "10.0.0.1", "10.0.0.9", "change 2"},
		"the key of a change":    {bucketChanges, idKey(2), `"k2"`, `"k3"`, "change 2"},
		"the action of a change": {bucketChanges, idKey(4), "UPDATE", "CREATE", "change 4"},
		"the digest of a change": {bucketChanges, idKey(2), `"digest":"`, `"Digest":"0`, "change 2"},
		"the place of a change":  {bucketChanges, idKey(2), `"index":2`, `"index":3`, "change 2"},
		"the term of a change":   {bucketChanges, idKey(2), `"term":3`, `"term":2`, "change 2"},
		"the last change":        {bucketChanges, idKey(4), "n1", "n9", "change 4"},
		"the cluster":            {bucketMeta, []byte(keyCluster), "c1", "c2", "bucket meta"},
		"the history":            {bucketMeta, []byte(keyHistory), "1-", "2-", "bucket meta"},
		"the applied index":      {bucketMeta, []byte(keyProven), `"index":4`, `"index":5`, "bucket meta"},
		"an entry of the log":    {bucketLog, idKey(7), "entry", "Entry", bucketLog},
		"a vote":                 {bucketStable, []byte("vote"), "n1", "n2", "vote"},
		"the sum before a vote":  {bucketStable, []byte("vote"), "n1", "", "vote"},
		"a node":                 {bucketNodes, idKey(2), "10.0.0.1", "10.0.0.9", "node 2"},
		"the version, to plain":  {bucketMeta, []byte(keyFormat), format, formatPlain, ""},
		"the version, to summed": {bucketMeta, []byte(keyFormat), format, formatSummed, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newInitialized(t)
			mustDecide(t, s, createNode(1), createNode(2), createNode(3),
				`UPDATE - {"id":1,"name":"n1","host":"h","port":"1"}`)
			noError(t, s.AppendLog(7, [][]byte{[]byte("entry")}))
			noError(t, s.SetStable("vote", []byte("n1")))
			noError(t, s.Close())
			noError(t, editFile(s.path, alter(c.bucket, c.key, c.old, c.new)))
			_, err := Open(s.path)
			wantError(t, err, awa.ErrDamaged, s.path, c.words, "damaged", "awa-agent doctor")
		})
	}
}

// A file with a few corrupt bytes is either refused or opens with the original list.
func TestOpen_flipped(t *testing.T) {
	testaid.Slow(t)
	good, path := goodFile(t), t.TempDir()+"/awa.db"
	want := mustOpen(t, writeFile(t, path+".good", good)).Position()
	refused := 0
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 3))
		b := bytes.Clone(good)
		for range 1 + r.IntN(4) {
			b[r.IntN(len(b))] ^= byte(1 + r.IntN(255))
		}
		if s, err := Open(writeFile(t, path, b)); err != nil {
			wantError(t, err, awa.ErrDamaged, path, "awa-agent doctor")
			refused++
		} else { // the corrupt bytes are unused
			equal(t, fmt.Sprint("the list of seed ", seed), awa.DigestOf("c1", changesOf(t, s)), want.Digest)
			noError(t, s.Close())
		}
	}
	equal(t, "many are refused", refused >= 20, true)
}

// Open upgrades a formatPlain file, even if an earlier upgrade was interrupted.
func TestOpen_upgrades(t *testing.T) {
	build := func(t *testing.T, n int) (path string, want []awa.Change) {
		s := newInitialized(t)
		var creates []string
		for i := range n {
			creates = append(creates, createNode(i+1))
		}
		mustDecide(t, s, creates...)
		noError(t, s.AppendLog(7, [][]byte{[]byte("entry"), nil}))
		noError(t, s.SetStable("term", []byte("5")))
		want = changesOf(t, s)
		noError(t, s.Close())
		makePlain(t, s.path)
		return s.path, want
	}
	check := func(t *testing.T, path string, want []awa.Change) {
		t.Helper()
		s := mustOpen(t, path)
		equal(t, "changes", changesOf(t, s), want)
		equal(t, "digest", s.Position().Digest, awa.DigestOf("c1", want))
		entry, _, err := s.LogEntry(7)
		noError(t, err)
		equal(t, "entry", string(entry), "entry")
		term, _, err := s.Stable("term")
		noError(t, err)
		equal(t, "term", string(term), "5")
	}
	for _, n := range []int{0, 1, 1000} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			path, want := build(t, n)
			check(t, path, want)
		})
	}
	t.Run("cut short", func(t *testing.T) {
		path, want := build(t, 10)
		noError(t, editFile(path, func(tx *bolt.Tx) error { // the upgrade to format 2 took several transactions
			_, err := putChanges(tx, awa.FirstDigest("c1"), want[:5])
			return err
		}))
		check(t, path, want)
	})
}

// The release that wrote formatPlain stored unknown keys verbatim, in both the change and the node. After the
// upgrade, the file has the same list and digest as that of an agent that knows those keys.
func TestOpen_olderKeys(t *testing.T) {
	for name, test := range map[string]struct{ edit, made, node string }{
		"an empty reason":         {`"reason":""`, `"reason":""`, `"changed":2,"reason":""`},
		"a value that is not one": {`"ephemeral":"for ever"`, `"ephemeral":"for ever"`, `"changed":2,"ephemeral":"for ever"`},
		"the name of the cluster": {`"cluster_name":"prod","by":"ops"`, `"cluster_name":"prod","by":"ops"`,
			`"changed":2,"cluster_name":"prod"`},
		"another order": {`"ephemeral":"72h","configured":["ephemeral"]`, `"configured":["ephemeral"],"ephemeral":"72h"`,
			`"changed":2,"configured":["ephemeral"],"ephemeral":"72h"`},
	} {
		t.Run(name, func(t *testing.T) {
			const before = `{"id":1,"name":"a","host":"h","port":"1",`
			known := newInitialized(t)
			entry := awa.Entry{Index: 2, Edit: awa.Edit{Action: awa.Update, Data: []byte(before + test.edit + "}")}}
			outcomesOf(t, known, []awa.Entry{{Index: 1, Edit: awa.Edit{Action: awa.Create,
				Data: []byte(`{"name":"a","host":"h","port":"1"}`)}}, entry})

			older := newInitialized(t)
			noError(t, older.Apply([]awa.Change{
				{ID: 1, Action: awa.Create, Data: `{"id":1,"name":"a","host":"h","port":"1"}`},
				{ID: 2, Action: awa.Update, Data: before + test.made + "}"},
			}))
			noError(t, older.Close())
			makePlain(t, older.path)
			noError(t, editFile(older.path, func(tx *bolt.Tx) error {
				noError(t, bucketOf(tx, bucketMeta).Delete([]byte(keyName)))
				return bucketOf(tx, bucketNodes).Put(idKey(1), []byte(before+test.node+"}"))
			}))

			for range 2 { // during the upgrade, and after it
				s := mustOpen(t, older.path)
				equal(t, "position", s.Position(), known.Position())
				equal(t, "nodes", s.Nodes(), known.Nodes())
				equal(t, "name of the cluster", s.ClusterName(), known.ClusterName())
				noError(t, s.Close())
			}
		})
	}
}
