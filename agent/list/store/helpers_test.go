package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"

	bolt "go.etcd.io/bbolt"
)

// childEnv tells a test binary that was started by a test what to do.
const childEnv = "AWA_STORE_TEST_CHILD"

func TestMain(m *testing.M) {
	if IsPageCheck(os.Args[1:]) {
		syscall.Exit(0) // the race detector would wait a second
	}
	switch os.Getenv(childEnv) {
	case "":
		os.Exit(m.Run())
	case "writer":
		writerChild(os.Args[1], os.Args[2])
	case "limited":
		limitedChild(os.Args[1], os.Args[2])
	}
}

var testHistory = awa.History{Epoch: 1, ID: "5f3a0c21b7e94d10"}

var ok = testaid.NoError

func refuses(t testing.TB, err error, code awa.Code, words ...string) {
	t.Helper()
	if !errors.Is(err, code) {
		t.Fatalf("got error %v, want one with code %s", err, code)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("%q does not say %q", err, w)
		}
	}
}

func equal[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

// open opens a store that is checked and closed at the end of the test.
func open(t testing.TB, path string) *Store {
	t.Helper()
	s, err := Open(path)
	ok(t, err)
	t.Cleanup(func() {
		if !s.closed {
			sound(t, s)
		}
		ok(t, s.Close())
	})
	return s
}

// founded opens a new store that holds the empty list of a cluster.
func founded(t testing.TB) *Store {
	t.Helper()
	s := open(t, filepath.Join(t.TempDir(), "awa.db"))
	ok(t, s.Init(awa.ChangeSet{Cluster: "c1", History: testHistory}))
	return s
}

// reopen closes a store and opens its file again.
func reopen(t testing.TB, s *Store) *Store {
	t.Helper()
	sound(t, s)
	ok(t, s.Close())
	return open(t, s.path)
}

// rewrite changes a file that is closed, as another program would.
func rewrite(path string, f func(*bolt.Tx) error) error {
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		return err
	}
	return errors.Join(db.Update(f), db.Close())
}

// changesOf returns all changes of a list.
func changesOf(t testing.TB, s *Store) []awa.Change {
	t.Helper()
	all, err := s.Changes(0, 0) // no limit
	ok(t, err)
	return all
}

// outcomesOf decides entries, which may be refused.
func outcomesOf(t testing.TB, s *Store, entries []awa.Entry) []awa.Outcome {
	t.Helper()
	all, failed := s.Decide(entries)
	ok(t, failed)
	return all
}

// makePlain makes a file one of formatPlain, as the program before wrote it.
func makePlain(t testing.TB, path string) {
	t.Helper()
	ok(t, rewrite(path, func(tx *bolt.Tx) error {
		for _, name := range []string{bucketChanges, bucketLog, bucketStable} {
			values := map[string][]byte{}
			ok(t, bucketOf(tx, name).ForEach(func(key, value []byte) error {
				values[string(key)] = append([]byte{}, value...)
				return nil
			}))
			for key, value := range values {
				if name == bucketChanges {
					c, _, err := decodeChange(idOf([]byte(key)), value)
					ok(t, err)
					value, err = json.Marshal(changeValue{Action: c.Action, Data: c.Data, Index: c.Index, Term: c.Term, Key: c.Key,
						Asked: c.Asked})
					ok(t, err)
				} else {
					value = value[sumSize:]
				}
				ok(t, bucketOf(tx, name).Put([]byte(key), value))
			}
		}
		meta := bucketOf(tx, bucketMeta)
		ok(t, meta.Delete([]byte(keySum)))
		return meta.Put([]byte(keyFormat), []byte(formatPlain))
	}))
}

// sound checks what must hold of an open store at any time: bbolt finds no
// fault, and the disk, the memory and a replay of the changes say the same.
func sound(t testing.TB, s *Store) {
	t.Helper()
	ok(t, s.db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			t.Errorf("bbolt: %v", err)
		}
		held := &Store{}
		if err := held.load(tx); err != nil {
			return err
		}
		equal(t, "nodes on disk", inJSON(t, held.list.Nodes()), inJSON(t, s.Nodes()))
		equal(t, "state on disk", held.list.State(), s.State())
		equal(t, "digest on disk", held.digest, s.Position().Digest)
		m := s.Meta()
		if held.meta.Index > m.Index {
			t.Errorf("the disk is at log index %d, the memory at %d", held.meta.Index, m.Index)
		}
		held.meta.Index, held.meta.Term = m.Index, m.Term // entries that changed nothing
		equal(t, "meta on disk", inJSON(t, held.meta), inJSON(t, m))
		return nil
	}))
	changes := changesOf(t, s)
	equal(t, "number of changes", uint64(len(changes)), s.State())
	list := awa.NewList()
	replay := list.Draft()
	for _, c := range changes {
		ok(t, replay.Apply(c))
	}
	replay.Commit()
	equal(t, "nodes of a replay", inJSON(t, list.Nodes()), inJSON(t, s.Nodes()))
}

func inJSON(t testing.TB, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	ok(t, err)
	return string(b)
}

// edits returns entries that follow the store's applied index. An edit is
// written "CREATE key {…}", the key "-" for none.
func edits(s *Store, all ...string) []awa.Entry {
	entries := make([]awa.Entry, len(all))
	for i, text := range all {
		f := strings.SplitN(text, " ", 3)
		e := awa.Edit{Action: awa.Action(f[0]), Data: []byte(f[2])}
		if f[1] != "-" {
			e.Key = f[1]
		}
		entries[i] = awa.Entry{Index: s.Meta().Index + 1 + uint64(i), Term: 3, Edit: e}
	}
	return entries
}

// decide decides edits, none of which may be refused.
func decide(t testing.TB, s *Store, all ...string) []awa.Outcome {
	t.Helper()
	outcomes := outcomesOf(t, s, edits(s, all...))
	for i, o := range outcomes {
		if o.Err != nil {
			t.Fatalf("edit %d: %v", i, o.Err)
		}
	}
	return outcomes
}

// createNode is an edit that creates node n<i>.
func createNode(i int) string {
	return fmt.Sprintf(`CREATE k%d {"name":"n%d","host":"10.0.0.1","port":%d}`, i, i, i%60000+1)
}

// transactions counts the write transactions that f makes.
func transactions(t testing.TB, s *Store, f func()) int {
	t.Helper()
	newest := func() (id int) {
		ok(t, s.db.View(func(tx *bolt.Tx) error {
			id = tx.ID()
			return nil
		}))
		return id
	}
	before := newest()
	f()
	return newest() - before
}
