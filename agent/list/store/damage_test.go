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

// goodFile returns the bytes of a file of many pages: trees of several levels,
// values over several pages, free pages, small and empty buckets.
func goodFile(t testing.TB) []byte {
	t.Helper()
	r := rand.New(rand.NewPCG(7, 7))
	path := filepath.Join(t.TempDir(), "awa.db")
	s, err := Open(path)
	ok(t, err)
	ok(t, s.Init(awa.ChangeSet{Cluster: "c1", History: testHistory}))
	for i := range 4 {
		var all []string
		for j := range 8 {
			n := i*8 + j
			all = append(all, fmt.Sprintf(`CREATE k%d {"name":"n%d","host":"10.0.0.1","port":1,"note":%q}`, n, n,
				strings.Repeat("x", r.IntN(900))))
		}
		decide(t, s, all...)
		ok(t, s.AppendLog(uint64(i*8), [][]byte{make([]byte, 9000), []byte("entry")}))
	}
	decide(t, s, `DELETE - {"id":3}`)
	ok(t, s.SetStable("term", []byte("5")))
	ok(t, s.Close())
	b, err := os.ReadFile(path)
	ok(t, err)
	ok(t, os.Remove(path))
	// The end of the file is a hole: no page there has ever been written.
	for len(b) > testPage && strings.Trim(string(b[len(b)-testPage:]), "\x00") == "" {
		b = b[:len(b)-testPage]
	}
	return b
}

// opens writes bytes to a file and opens it. It must be refused in time and
// untouched, or be sound.
func opens(t testing.TB, path string, b []byte) bool {
	t.Helper()
	written(t, path, b)
	start := time.Now()
	s, err := Open(path)
	took := time.Since(start)
	if took > testaid.Stretch(5*time.Second) {
		t.Errorf("it took %v", took)
	}
	if err == nil {
		for i := range byte(2) { // makes both meta pages again
			ok(t, s.SetStable("written after the damage", []byte{i}))
		}
		sound(t, s)
		ok(t, s.Close())
		return true
	}
	if !errors.Is(err, awa.ErrDamaged) && !errors.Is(err, awa.ErrFormat) || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v", err)
	}
	if contents(t, path) != string(b) {
		t.Error("the file was changed")
	}
	return false
}

func written(t testing.TB, path string, b []byte) string {
	t.Helper()
	ok(t, os.WriteFile(path, b, 0o600))
	return path
}

// Each page of a file is damaged in ways that make bbolt crash, loop or leave the file.
func TestOpen_damaged_pages(t *testing.T) {
	t.Parallel()
	good, path := goodFile(t), filepath.Join(t.TempDir(), "awa.db")
	if opens(t, path, good[:len(good)/2]) {
		t.Error("half of the file is taken")
	}
	// A page begins with its id (8 bytes), kind (2), number of elements (2) and number of further pages (4). Each
	// element has 16 bytes, which end with a child's id on a branch, and with the sizes of key and value on a leaf.
	put32, put64 := binary.NativeEndian.PutUint32, binary.NativeEndian.PutUint64
	harms := map[string]func(page []byte, id uint64){
		"zeros":             func(p []byte, _ uint64) { clear(p) },
		"another id":        func(p []byte, id uint64) { put64(p, id+1) },
		"another kind":      func(p []byte, _ uint64) { p[8] ^= 3 },
		"too many elements": func(p []byte, _ uint64) { copy(p[10:], "\xff\xff") },
		"no end":            func(p []byte, _ uint64) { put32(p[12:], math.MaxUint32) },
		"its own child":     func(p []byte, id uint64) { put64(p[24:], id) },
		"a far value":       func(p []byte, _ uint64) { put32(p[28:], 1<<30) },
	}
	for id, kind := range pagesInUse(t, written(t, path, good)) {
		for what, harm := range harms {
			b := bytes.Clone(good)
			harm(b[id*testPage:][:testPage], uint64(id))
			if opens(t, path, b) {
				t.Errorf("%s page %d with %s is taken", kind, id, what)
			}
		}
	}
}

// pagesInUse returns the kinds of a good file's branch and leaf pages, by id.
func pagesInUse(t *testing.T, path string) map[int]string {
	t.Helper()
	db, err := openBolt(path, false)
	ok(t, err)
	defer db.Close()
	kinds := map[int]string{}
	ok(t, db.View(func(tx *bolt.Tx) error {
		for id := 2; int64(id)*testPage < tx.Size(); id++ {
			page, err := tx.Page(id)
			ok(t, err)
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

// A child process that ends for a reason other than the file doesn't make a good file damaged.
func TestOpen_child_fails(t *testing.T) {
	path := written(t, filepath.Join(t.TempDir(), "awa.db"), goodFile(t))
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
			ok(t, os.WriteFile(checker, []byte(script+"\n"), 0o700))
			equal(t, "state", open(t, path).State(), 33)
		})
	}
}

// FuzzOpen lays bytes over a good file.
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
		opens(t, path, b)
	})
}
