package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"

	bolt "go.etcd.io/bbolt"
)

const testPage = 4096

// goodFile returns a valid file with many kinds of page: multi-level trees, values that span pages, free pages,
// and small and empty buckets.
func goodFile(t testing.TB) []byte {
	t.Helper()
	r := rand.New(rand.NewPCG(7, 7))
	path := filepath.Join(t.TempDir(), "awa.db")
	s, err := Open(path)
	noError(t, err)
	noError(t, s.Init(awa.ChangeSet{Cluster: "c1", History: testHistory}))
	for i := range 4 {
		var all []string
		for j := range 8 {
			n := i*8 + j
			all = append(all, fmt.Sprintf(`CREATE k%d {"name":"n%d","host":"10.0.0.1","port":1,"note":%q}`, n, n,
				strings.Repeat("x", r.IntN(900))))
		}
		mustDecide(t, s, all...)
		noError(t, s.AppendLog(uint64(i*8), [][]byte{make([]byte, 9000), []byte("entry")}))
	}
	mustDecide(t, s, `DELETE - {"id":3}`)
	noError(t, s.SetStable("term", []byte("5")))
	noError(t, s.Close())
	b, err := os.ReadFile(path)
	noError(t, err)
	noError(t, os.Remove(path))
	// Trim the sparse end of the file, which was never written.
	for len(b) > testPage && strings.Trim(string(b[len(b)-testPage:]), "\x00") == "" {
		b = b[:len(b)-testPage]
	}
	return b
}

// tryOpen writes b to path and reports whether Open accepts it. An accepted file must be consistent. A refused
// file must be unchanged. Either way, Open must not take long.
func tryOpen(t testing.TB, path string, b []byte) bool {
	t.Helper()
	writeFile(t, path, b)
	start := time.Now()
	s, err := Open(path)
	took := time.Since(start)
	if took > testaid.Stretch(5*time.Second) {
		t.Errorf("it took %v", took)
	}
	if err == nil {
		for i := range byte(2) { // rewrites both meta pages
			noError(t, s.SetStable("written after the damage", []byte{i}))
		}
		checkConsistent(t, s)
		noError(t, s.Close())
		return true
	}
	hasCode := errors.Is(err, awa.ErrDamaged) || errors.Is(err, awa.ErrFormat)
	if !hasCode || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v", err)
	}
	if contents(t, path) != string(b) {
		t.Error("the file was changed")
	}
	return false
}

// writeFile writes b to path, and returns path.
func writeFile(t testing.TB, path string, b []byte) string {
	t.Helper()
	noError(t, os.WriteFile(path, b, 0o600))
	return path
}

// Open refuses a file with any one page damaged in a way that makes bbolt crash, loop or read outside the file.
func TestOpen_damaged_pages(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	good, path := goodFile(t), filepath.Join(t.TempDir(), "awa.db")
	if tryOpen(t, path, good[:len(good)/2]) {
		t.Error("half of the file is taken")
	}
	// A page begins with its id (8 bytes), kind (2), number of elements (2) and number of further pages (4). Each
	// element has 16 bytes, which end with a child's id on a branch, and with the sizes of key and value on a leaf.
	put32, put64 := binary.NativeEndian.PutUint32, binary.NativeEndian.PutUint64
	corruptions := map[string]func(page []byte, id uint64){
		"zeros":             func(p []byte, _ uint64) { clear(p) },
		"another id":        func(p []byte, id uint64) { put64(p, id+1) },
		"another kind":      func(p []byte, _ uint64) { p[8] ^= 3 },
		"too many elements": func(p []byte, _ uint64) { copy(p[10:], "\xff\xff") },
		"no end":            func(p []byte, _ uint64) { put32(p[12:], math.MaxUint32) },
		"its own child":     func(p []byte, id uint64) { put64(p[24:], id) },
		"a far value":       func(p []byte, _ uint64) { put32(p[28:], 1<<30) },
	}
	for id, kind := range pagesInUse(t, writeFile(t, path, good)) {
		for what, corrupt := range corruptions {
			b := bytes.Clone(good)
			corrupt(b[id*testPage:][:testPage], uint64(id))
			if tryOpen(t, path, b) {
				t.Errorf("%s page %d with %s is taken", kind, id, what)
			}
		}
	}
}

// pagesInUse returns the kinds of a good file's branch and leaf pages, by id.
func pagesInUse(t *testing.T, path string) map[int]string {
	t.Helper()
	db, err := openBolt(path, false)
	noError(t, err)
	defer db.Close()
	kinds := map[int]string{}
	noError(t, db.View(func(tx *bolt.Tx) error {
		for id := 2; int64(id)*testPage < tx.Size(); id++ {
			page, err := tx.Page(id)
			noError(t, err)
			if page.Type != "free" {
				kinds[id] = page.Type
				id += page.OverflowCount
			}
		}
		return nil
	}))
	if !slices.Contains(slices.Collect(maps.Values(kinds)), "branch") {
		t.Fatal("the file has no branch")
	}
	return kinds
}

// If the page checker fails for a reason unrelated to the file, Open still accepts a valid file.
func TestOpen_child_fails(t *testing.T) {
	path := writeFile(t, filepath.Join(t.TempDir(), "awa.db"), goodFile(t))
	defer func(program string) { checker = program }(checker)
	for name, script := range map[string]string{
		"it can't start":        "#!/nowhere",
		"it is killed":          "#!/bin/sh\nkill -KILL $$",
		"it is aborted":         "#!/bin/sh\necho 'SIGABRT: abort' >&2; exit 2",
		"it is out of memory":   "#!/bin/sh\necho 'fatal error: runtime: out of memory' >&2; exit 2",
		"it is another version": "#!/bin/sh\necho 'awa-agent: unknown flag' >&2; exit 2",
	} {
		t.Run(name, func(t *testing.T) {
			checker = filepath.Join(t.TempDir(), "checker")
			noError(t, os.WriteFile(checker, []byte(script+"\n"), 0o700))
			equal(t, "state", mustOpen(t, path).State(), 33)
		})
	}
}

// FuzzOpen overwrites part of a valid file.
func FuzzOpen(f *testing.F) {
	good := goodFile(f)
	f.Add(uint32(2*testPage), []byte("\xff\xff"))
	f.Add(uint32(3*testPage+8), []byte{1, 0, 1, 0})
	f.Add(uint32(0), make([]byte, testPage))
	f.Add(uint32(len(good)-10), []byte(`{"action":"DELETE","data":"{}"}`))
	path := filepath.Join(f.TempDir(), "awa.db")
	f.Fuzz(func(t *testing.T, at uint32, over []byte) {
		b := append([]byte(nil), good...)
		copy(b[int(at)%len(b):], over)
		tryOpen(t, path, b)
	})
}
