package backup

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
	"are-we-alive/test/support/testaid"
)

// backupOf returns the text of a backup without changes. more is inserted before its first key.
func backupOf(more string) string {
	return fmt.Sprintf(`{%s"format":1,"cluster":%q,"history":"1-abc71fa72cf3fd26","state":0,"changes":[]}`, more,
		awa.NewUID())
}

func TestRead_hostile(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	const damaged = " is not a backup of a node list, or is damaged: nothing was changed"
	for name, test := range map[string]struct{ text, want string }{
		"empty":              {"", damaged},
		"text":               {"hello\n", damaged},
		"an array":           {"[]", damaged},
		"an empty object":    {"{}", damaged},
		"cut":                {`{"format":1,"changes":[{"id":1`, damaged},
		"something after it": {backupOf("") + "{}", damaged},
		"deep":               {`{"x":` + strings.Repeat("[", 1<<20), damaged},
		"long":               {`{"x":"` + strings.Repeat("x", 2*maxValue), damaged},
		"spaces":             {"{" + strings.Repeat(" ", 2*maxValue), damaged},
		"a change too long": {`{"format":1,"changes":[{"id":1,"action":"CREATE","data":"` + strings.Repeat("x",
			2*maxValue), damaged},
		"changes of a kind": {`{"format":1,"changes":{"id":1}}`, damaged},
		"a later format": {`{"format":2,"changes":7}`, " is a backup of format 2, and this program knows format 1: use a " +
			"newer awa-agent"},
		"a list that lies": {strings.Replace(backupOf(""), `"state":0`, `"state":7`, 1), " is a damaged backup (it " +
			"should have 7 changes, but has 0): nothing was changed"},
	} {
		t.Run(name, func(t *testing.T) {
			noError(t, os.WriteFile(at("f"), []byte(test.text), 0o600))
			if _, err := Read(at("f")); err == nil || err.Error() != at("f")+test.want {
				t.Errorf("%v, want …%s", err, test.want)
			}
		})
	}
	t.Run("many empty changes", func(t *testing.T) {
		f := strings.NewReader(`{"format":1,"changes":[` + strings.Repeat("{},", 2<<20))
		if _, err := ReadFrom(f, "f"); err == nil || f.Size()-int64(f.Len()) > maxValue {
			t.Errorf("%d bytes are left, %v", f.Len(), err)
		}
	})
	noError(t, syscall.Mkfifo(at("pipe"), 0o600))
	t.Run("a pipe", func(t *testing.T) {
		var kind *files.Error
		if _, err := Read(at("pipe")); !errors.As(err, &kind) || kind.Kind == "" {
			t.Error(err)
		}
	})
}

// listOf returns a list with n changes.
func listOf(n int) awa.ChangeSet {
	set := awa.ChangeSet{Cluster: "c1", History: testHistory, State: uint64(n)}
	for i := range uint64(n) {
		set.Changes = append(set.Changes, awa.Change{ID: i + 1, Action: awa.Create, Index: i + 7, Term: 3, Key: fmt.Sprint("k", i),
			Data: fmt.Sprintf(`{"id":%d,"name":"n%d","host":"h","port":"1"}`, i+1, i+1)})
	}
	set.Digest = awa.DigestOf(set.Cluster, set.Changes)
	return set
}

func writeBackup(path string, set awa.ChangeSet) error {
	return Create(path, set, func() ([]awa.Change, error) { return set.Changes, nil })
}

func TestCreate(t *testing.T) {
	for _, n := range []int{0, 1, 3} {
		t.Run(fmt.Sprint(n, " changes"), func(t *testing.T) {
			path, set := filepath.Join(t.TempDir(), "f"), listOf(n)
			noError(t, writeBackup(path, set))
			got, err := Read(path)
			noError(t, err)
			equal(t, "backup", got, set)
			info, err := os.Stat(path)
			noError(t, err)
			equal(t, "mode", info.Mode(), 0o600)
			var file struct {
				fileHead
				Changes []fileChange `json:"changes"`
			}
			noError(t, json.Unmarshal([]byte(contents(t, path)), &file))
			text, err := json.MarshalIndent(file, "", " ")
			noError(t, err)
			equal(t, "text", contents(t, path), string(text)+"\n")

			before := contents(t, path)
			if err := writeBackup(path, listOf(2)); err == nil || !strings.Contains(err.Error(), path+" already exists") {
				t.Errorf("over an existing file: %v", err)
			}
			equal(t, "the existing file", contents(t, path), before)
		})
	}
}

// If a change is missing, Create fails and leaves no partial file.
func TestCreate_missing(t *testing.T) {
	set, failed := listOf(3), errors.New("the disk fails")
	for name, test := range map[string]struct {
		changes []awa.Change
		err     error
		want    string
	}{
		"the last":  {set.Changes[:2], nil, "write backup: change 3 of 3 is missing"},
		"the first": {set.Changes[1:], nil, "write backup: change 1 of 3 is missing"},
		"all":       {nil, failed, "write backup: the disk fails"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, next := t.TempDir(), test.changes
			err := Create(filepath.Join(dir, "f"), set, func() ([]awa.Change, error) {
				changes := next
				next = nil
				return changes, test.err
			})
			if err == nil || err.Error() != test.want {
				t.Errorf("%v, want %s", err, test.want)
			}
			files, err := os.ReadDir(dir)
			noError(t, err)
			equal(t, "files", len(files), 0)
		})
	}
}

// SetAside saves all dropped changes, and Read does not mistake its file for a backup.
func TestSetAside(t *testing.T) {
	dir, set := t.TempDir(), listOf(104)
	set.Changes = set.Changes[3:]
	after := awa.Position{State: 3, Digest: listOf(3).Digest}
	path, err := SetAside(dir, set, after, "its history ended", time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC))
	noError(t, err)
	equal(t, "path", path, filepath.Join(dir, "set-aside-20261125T120000.000Z.json"))
	var file fileHead
	noError(t, json.Unmarshal([]byte(contents(t, path)), &file))
	equal(t, "position", *file.After, after)
	_, err = Read(path)
	wantError(t, err, awa.ErrBadInput, "it has changes that an agent saved")
	saved, err := ReadSaved(path)
	noError(t, err)
	equal(t, "saved changes", saved.Changes, set.Changes)
	equal(t, "what they follow", saved.After, 3)
	equal(t, "why", saved.Why, "its history ended")
}

func TestSetAside_inOneMillisecond(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	var written, listed []string
	for range 3 {
		path, err := SetAside(dir, listOf(4), awa.Position{}, "its history ended", now)
		noError(t, err)
		written = append(written, path)
	}
	for _, file := range SavedFiles(dir) {
		listed = append(listed, file.Path)
	}
	equal(t, "the files, oldest first", listed, written)
}

// The digest in a backup is optional. If present, it must match the changes.
func TestRead_digest(t *testing.T) {
	path, text := filepath.Join(t.TempDir(), "f"), backupOf("")
	read := func(digest string) (awa.ChangeSet, error) {
		noError(t, os.WriteFile(path, []byte(fmt.Sprintf(`{"digest":%q,%s`, digest, text[1:])), 0o600))
		return Read(path)
	}
	set, err := read("")
	noError(t, err)
	equal(t, "digest", set.Digest, awa.FirstDigest(set.Cluster))
	_, err = read(set.Digest.String())
	noError(t, err)
	_, err = read(awa.FirstDigest("another").String())
	wantError(t, err, awa.ErrDamaged, "its digest is")
}

func TestDescribe(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "[data]") // the name is also a glob pattern
	noError(t, os.Mkdir(dir, 0o700))
	all := append(listOf(4).Changes, awa.Change{ID: 5, Action: awa.Delete, Data: `{"id":4}`})
	equal(t, "without a file", len(SavedFiles(dir)), 0)
	for after, want := range []string{
		"5 changes that only it had (of n1, n2, n3 and 1 more)", "4 changes that only it had (of n2, n3 and n4)",
		"3 changes", "2 changes", "a change that only it had (of node 4)",
	} {
		set := awa.ChangeSet{Cluster: "c1", History: testHistory, State: 5, Changes: all[after:]}
		path, err := SetAside(dir, set, awa.Position{State: uint64(after)}, "a test", time.Unix(int64(after), 0))
		noError(t, err)
		files := SavedFiles(dir)
		newest := files[len(files)-1]
		equal(t, "time of the newest file", newest.At.Unix(), int64(after))
		if got := Describe(newest.Path, nil); !strings.Contains(got, want) || newest.Path != path {
			t.Errorf("got %q, want %q and %s", got, want, path)
		}
	}
}

func TestStream_compressed(t *testing.T) {
	set, path := listOf(3), filepath.Join(t.TempDir(), "list.gz")
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	noError(t, Stream(w, set, func() ([]awa.Change, error) { return set.Changes, nil }))
	noError(t, w.Close())
	noError(t, os.WriteFile(path, b.Bytes(), 0o600))
	got, err := Read(path)
	noError(t, err)
	equal(t, "digest", got.Digest, set.Digest)
	_, err = ReadSaved(path)
	wantError(t, err, awa.ErrBadInput, "is a backup of a whole list")
}

var (
	testHistory = awa.History{Epoch: 1, ID: "0123456789abcdef"}
	noError     = testaid.NoError
)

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

func contents(t testing.TB, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	noError(t, err)
	return string(b)
}

func TestReadFrom_refusesUnmarkedUTF16(t *testing.T) {
	const want = "can't read list.json: it looks like UTF-16 without a byte order mark: save it as UTF-8"
	if _, err := ReadFrom(strings.NewReader("{\x00}\x00"), "list.json"); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
