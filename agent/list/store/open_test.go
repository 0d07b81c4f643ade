package store

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

func TestOpen_makes_a_file(t *testing.T) {
	folder := t.TempDir()
	s := mustOpen(t, folder+"/awa.db")
	info, err := os.Stat(s.path)
	noError(t, err)
	equal(t, "mode", info.Mode(), 0o600)
	left, err := os.ReadDir(folder)
	noError(t, err)
	equal(t, "number of files", len(left), 1)
	uid := s.Meta().UID
	equal(t, "uid after a restart", reopen(t, s).Meta().UID, uid)
}

func TestOpen_upgrades_formatSummed(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1), createNode(2))
	nodes, meta := s.Nodes(), s.Meta()
	noError(t, s.Close())
	noError(t, editFile(s.path, func(tx *bolt.Tx) error {
		noError(t, bucketOf(tx, bucketMeta).Put([]byte(keyFormat), []byte(formatSummed)))
		return bucketOf(tx, bucketMeta).Put([]byte(keySum), []byte(metaSum(tx)))
	}))
	before := contents(t, s.path)
	read, err := ReadNodes(s.path)
	noError(t, err)
	equal(t, "nodes that were only read", read, nodes)
	equal(t, "contents after reading", contents(t, s.path), before)

	s = mustOpen(t, s.path)
	equal(t, "nodes", s.Nodes(), nodes)
	equal(t, "meta", s.Meta(), meta)
	noError(t, s.db.View(func(tx *bolt.Tx) error {
		equal(t, "version", metaValue(tx, keyFormat), format)
		return nil
	}))
}

// ReadNodes reads a stopped agent's list without modifying the file, and refuses a file that is in use.
func TestReadNodes(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1), createNode(2))
	want := s.Nodes()
	_, err := ReadNodes(s.path)
	wantError(t, err, awa.ErrInUse)
	_, err = Open(s.path)
	wantError(t, err, awa.ErrInUse, s.path, "another process")
	noError(t, s.Close())
	before := contents(t, s.path)
	nodes, err := ReadNodes(s.path)
	noError(t, err)
	equal(t, "nodes", nodes, want)
	equal(t, "contents", contents(t, s.path), before)
	if _, err := ReadNodes(s.path + ".none"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a file: %v", err)
	}
}

func TestOpen_refuses(t *testing.T) {
	inBolt := func(f func(tx *bolt.Tx) error) func(path string) error {
		return func(path string) error { return editFile(path, f) }
	}
	put := func(bucket string, key []byte, value string) func(path string) error {
		return inBolt(func(tx *bolt.Tx) error { return bucketOf(tx, bucket).Put(key, []byte(value)) })
	}
	remove := func(bucket string, key []byte) func(path string) error {
		return inBolt(func(tx *bolt.Tx) error { return bucketOf(tx, bucket).Delete(key) })
	}
	content := func(text string) func(path string) error {
		return func(path string) error { return os.WriteFile(path, []byte(text), 0o600) }
	}
	// Each case damages a file that has node 1 (from changes 1 and 4) and node 3 (from change 3). The file is in
	// formatPlain, so no digest or checksum reveals the damage. TestOpen_altered covers those.
	for name, c := range map[string]struct {
		do    func(path string) error
		words string
	}{
		"an empty file": {content(""), "empty"},
		"one byte":      {content("x"), "backup"},
		"a text":        {content(strings.Repeat("not a database\n", 5000)), "invalid database"},
		"zeros":         {content(strings.Repeat("\x00", 100_000)), "awa-agent doctor"},
		"a directory":   {func(path string) error { os.Remove(path); return os.Mkdir(path, 0o700) }, "is a directory"},
		"a pipe":        {func(path string) error { os.Remove(path); return syscall.Mkfifo(path, 0o600) }, "a device"},
		"another bbolt file": {inBolt(func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte(bucketMeta)) }),
			"has no node list"},
		"a newer format":        {put(bucketMeta, []byte(keyFormat), "4"), `"4", this program knows version 3`},
		"no format":             {remove(bucketMeta, []byte(keyFormat)), "no format version"},
		"no uid":                {remove(bucketMeta, []byte(keyUID)), "no uid"},
		"no history":            {remove(bucketMeta, []byte(keyHistory)), "not both"},
		"an unreadable history": {put(bucketMeta, []byte(keyHistory), "x"), "not a history"},
		"no cluster": {inBolt(func(tx *bolt.Tx) error {
			b := bucketOf(tx, bucketMeta)
			b.Delete([]byte(keyCluster))
			return b.Delete([]byte(keyHistory))
		}), "no cluster"},
		"an unreadable index":    {put(bucketMeta, []byte(keyIndex), "-1"), "index"},
		"an index that is low":   {put(bucketMeta, []byte(keyIndex), "3"), "log index 3"},
		"decided beyond its end": {put(bucketMeta, []byte(keyProven), `{"of":5,"state":6}`), "up to change 6, but has 5"},
		"unreadable voters":      {put(bucketMeta, []byte(keyVoters), "{"), "voters"},
		"a next id that is low":  {put(bucketMeta, []byte(keyNext), "3"), "next id"},
		"a next id that is high": {put(bucketMeta, []byte(keyNext), "5"), "next id"},
		"no log": {inBolt(func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte(bucketLog)) }),
			"raft_log is missing"},
		"a log of other keys":    {put(bucketLog, []byte("x"), ""), "raft_log"},
		"a missing change":       {remove(bucketChanges, idKey(2)), "change 2 is missing"},
		"a missing last change":  {remove(bucketChanges, idKey(5)), "don't fit"},
		"a change of another id": {put(bucketChanges, []byte("\x00\x06"), "{}"), "don't fit"},
		"an unreadable change":   {put(bucketChanges, idKey(2), "{"), "change 2"},
		"an unknown action":      {put(bucketChanges, idKey(2), `{"action":"MOVE","data":"{}"}`), "don't fit"},
		"more deleted than made": {put(bucketChanges, idKey(1), `{"action":"DELETE","data":"{}"}`), "don't fit"},
		"unreadable data":        {put(bucketChanges, idKey(2), `{"action":"CREATE","data":"{"}`), "change 2"},
		"an unreadable node":     {put(bucketNodes, idKey(1), "1"), "node 1"},
		"a missing node":         {remove(bucketNodes, idKey(1)), "don't fit"},
		"a node that was gone": {put(bucketNodes, idKey(2),
			`{"id":2,"name":"n2","host":"10.0.0.1","port":"3","changed":2}`), "don't fit"},
		"a node of no change": {put(bucketNodes, idKey(1), `{"id":1,"name":"a","host":"h","port":"1"}`), "node 1"},
		"a node of a change that is missing": {put(bucketNodes, idKey(1),
			`{"id":1,"name":"a","host":"h","port":"1","changed":9}`), "node 1"},
		"a node of another change": {put(bucketNodes, idKey(1),
			`{"id":1,"name":"a","host":"h","port":"1","changed":3}`), "node 1 is not what change 3"},
		"another node": {put(bucketNodes, idKey(1), `{"id":1,"name":"b","host":"h","port":"1","changed":4}`),
			"node 1 is not what change 4"},
		"two nodes of one name": {inBolt(func(tx *bolt.Tx) error {
			bucketOf(tx, bucketNodes).Put(idKey(3), []byte(`{"id":3,"name":"A","host":"h","port":"1","changed":3}`))
			return bucketOf(tx, bucketChanges).Put(idKey(3),
				[]byte(`{"action":"CREATE","data":"{\"id\":3,\"name\":\"A\",\"host\":\"h\",\"port\":\"1\"}"}`))
		}), "two nodes"},
		"a bucket in a bucket": {inBolt(func(tx *bolt.Tx) error {
			_, err := bucketOf(tx, bucketStable).CreateBucket([]byte("x"))
			return err
		}), "pages don't fit"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newInitialized(t)
			mustDecide(t, s, createNode(1), createNode(2), createNode(3),
				`UPDATE - {"id":1,"name":"a","host":"h","port":"1"}`,
				`DELETE - {"id":2}`)
			noError(t, s.Close())
			makePlain(t, s.path)
			noError(t, c.do(s.path))
			before := contents(t, s.path)
			_, err := Open(s.path)
			code := awa.ErrDamaged
			if name == "a newer format" {
				code = awa.ErrFormat
			}
			wantError(t, err, code, s.path, c.words)
			equal(t, "the file is unchanged", contents(t, s.path) == before, true)
		})
	}
}

func TestOpen_says_why_it_can_not(t *testing.T) {
	folder := t.TempDir()
	link := folder + "/link"
	noError(t, os.Symlink(folder+"/nowhere", link))
	file := folder + "/file"
	noError(t, os.WriteFile(file, nil, 0o600))
	for name, c := range map[string]struct {
		path  string
		cause error
		words string
	}{
		"no directory":          {folder + "/a/awa.db", fs.ErrNotExist, "the directory " + folder + "/a does not exist"},
		"a file as a directory": {file + "/awa.db", syscall.ENOTDIR, "open " + file},
		"a link to nothing":     {link, fs.ErrNotExist, "open " + link},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Open(c.path)
			if !errors.Is(err, c.cause) || !strings.Contains(err.Error(), c.words) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// Open accepts a node whose JSON keys are in a different order, as another version might write them.
func TestOpen_takes_other_JSON_of_the_same_node(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	noError(t, s.update(func(tx *bolt.Tx) error {
		const reordered = `{"changed":1, "port":"2","name":"n1","host":"10.0.0.1","id":1}`
		return bucketOf(tx, bucketNodes).Put(idKey(1), []byte(reordered))
	}))
	noError(t, s.Close())
	mustOpen(t, s.path)
}

func contents(t testing.TB, path string) string {
	t.Helper()
	info, err := os.Stat(path)
	noError(t, err)
	if !info.Mode().IsRegular() {
		return info.Mode().String()
	}
	b, err := os.ReadFile(path)
	noError(t, err)
	return string(b)
}
