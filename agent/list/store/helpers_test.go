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

// childEnv names the job of a test binary that a test has started as a child process.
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

var noError = testaid.NoError

// wantError checks that err has the code, and that its text contains all the words.
func wantError(t testing.TB, err error, code awa.Code, words ...string) {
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

// mustOpen opens a store. When the test ends, the store is checked and closed.
func mustOpen(t testing.TB, path string) *Store {
	t.Helper()
	s, err := Open(path)
	noError(t, err)
	t.Cleanup(func() {
		if !s.closed {
			checkConsistent(t, s)
		}
		noError(t, s.Close())
	})
	return s
}

// newInitialized returns a new store with the empty list of cluster c1.
func newInitialized(t testing.TB) *Store {
	t.Helper()
	s := mustOpen(t, filepath.Join(t.TempDir(), "awa.db"))
	noError(t, s.Init(awa.ChangeSet{Cluster: "c1", History: testHistory}))
	return s
}

// reopen closes a store and opens its file again.
func reopen(t testing.TB, s *Store) *Store {
	t.Helper()
	checkConsistent(t, s)
	noError(t, s.Close())
	return mustOpen(t, s.path)
}

// editFile modifies a closed file directly, as another program would.
func editFile(path string, f func(*bolt.Tx) error) error {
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
	noError(t, err)
	return all
}

// outcomesOf decides entries and returns their outcomes, including refusals.
func outcomesOf(t testing.TB, s *Store, entries []awa.Entry) []awa.Outcome {
	t.Helper()
	all, failed := s.Decide(entries)
	noError(t, failed)
	return all
}

// makePlain converts a file to formatPlain, as the first release wrote it.
func makePlain(t testing.TB, path string) {
	t.Helper()
	noError(t, editFile(path, func(tx *bolt.Tx) error {
		for _, name := range []string{bucketChanges, bucketLog, bucketStable} {
			values := map[string][]byte{}
			noError(t, bucketOf(tx, name).ForEach(func(key, value []byte) error {
				values[string(key)] = append([]byte{}, value...)
				return nil
			}))
			for key, value := range values {
				if name == bucketChanges {
					c, _, err := decodeChange(idOf([]byte(key)), value)
					noError(t, err)
					value, err = json.Marshal(changeValue{Action: c.Action, Data: c.Data, Index: c.Index, Term: c.Term, Key: c.Key,
						Asked: c.Asked})
					noError(t, err)
				} else {
					value = value[sumSize:]
				}
				noError(t, bucketOf(tx, name).Put([]byte(key), value))
			}
		}
		meta := bucketOf(tx, bucketMeta)
		noError(t, meta.Delete([]byte(keySum)))
		return meta.Put([]byte(keyFormat), []byte(formatPlain))
	}))
}

// checkConsistent checks the invariants of an open store: bbolt finds no fault, and the disk, the memory and a
// replay of the changes all agree.
func checkConsistent(t testing.TB, s *Store) {
	t.Helper()
	noError(t, s.db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			t.Errorf("bbolt: %v", err)
		}
		onDisk := &Store{}
		if err := onDisk.load(tx); err != nil {
			return err
		}
		equal(t, "nodes on disk", toJSON(t, onDisk.list.Nodes()), toJSON(t, s.Nodes()))
		equal(t, "state on disk", onDisk.list.State(), s.State())
		equal(t, "digest on disk", onDisk.digest, s.Position().Digest)
		m := s.Meta()
		if onDisk.meta.Index > m.Index {
			t.Errorf("the disk is at log index %d, the memory at %d", onDisk.meta.Index, m.Index)
		}
		onDisk.meta.Index, onDisk.meta.Term = m.Index, m.Term // entries that changed nothing
		equal(t, "meta on disk", toJSON(t, onDisk.meta), toJSON(t, m))
		return nil
	}))
	changes := changesOf(t, s)
	equal(t, "number of changes", uint64(len(changes)), s.State())
	list := awa.NewList()
	replay := list.Draft()
	for _, c := range changes {
		noError(t, replay.Apply(c))
	}
	replay.Commit()
	equal(t, "nodes of a replay", toJSON(t, list.Nodes()), toJSON(t, s.Nodes()))
}

func toJSON(t testing.TB, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	noError(t, err)
	return string(b)
}

// edits returns entries that follow the store's applied index. Each edit has the form "ACTION key data", with "-"
// for no key.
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

// mustDecide decides edits, and fails the test if one is refused.
func mustDecide(t testing.TB, s *Store, all ...string) []awa.Outcome {
	t.Helper()
	outcomes := outcomesOf(t, s, edits(s, all...))
	for i, o := range outcomes {
		if o.Err != nil {
			t.Fatalf("edit %d: %v", i, o.Err)
		}
	}
	return outcomes
}

// createNode returns an edit that creates node n<i>.
func createNode(i int) string {
	return fmt.Sprintf(`CREATE k%d {"name":"n%d","host":"10.0.0.1","port":%d}`, i, i, i%60000+1)
}

// countTransactions returns the number of write transactions that f commits.
func countTransactions(t testing.TB, s *Store, f func()) int {
	t.Helper()
	newest := func() (id int) {
		noError(t, s.db.View(func(tx *bolt.Tx) error {
			id = tx.ID()
			return nil
		}))
		return id
	}
	before := newest()
	f()
	return newest() - before
}
