package trust

import (
	"bytes"
	"encoding/base64"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestParseKeys(t *testing.T) {
	a, b := NewKey(), NewKey()
	for name, c := range map[string]struct {
		text string
		want []Key
	}{
		"one":                       {a.Line(), []Key{a}},
		"as it is written":          {a.FileText(), []Key{a}},
		"a check key":               {a.Check().FileText(), []Key{a.Check()}},
		"two, the first to be used": {b.Line() + "\n" + a.Line() + "\n", []Key{b, a}},
		"comments, blanks, CR": {"# one\r\n\r\n  \t" + a.Line() + " # old\r\n#" + b.Line() + "\n\n" + b.Line() + "#x",
			[]Key{a, b}},
		"byte order marks":           {"\ufeff" + a.FileText() + "\ufeff" + b.FileText(), []Key{a, b}},
		"more blanks":                {strings.ReplaceAll(a.Line(), " ", " \t "), []Key{a}},
		"the largest file":           {a.Line() + " " + strings.Repeat("#", maxKeyFile-len(a.Line())-1), []Key{a}},
		"twice the same counts once": {a.Line() + "\n" + b.Line() + "\n" + a.Line(), []Key{a, b}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := ParseKeys("k", []byte(c.text))
			if err != nil || !slices.EqualFunc(got, c.want, Key.Equal) {
				t.Errorf("%v, %v, want %v", got, err, c.want)
			}
		})
	}
}

func TestParseKeys_errors(t *testing.T) {
	const (
		line1   = "key file k, line 1: "
		noKey   = "it is not a key: a key looks like awa1 member BASE64 or awa1 check BASE64"
		other   = "it does not start with awa1: a key looks like awa1 member BASE64, and # starts a comment"
		newer   = "this key was made by a newer version of are-we-alive: upgrade, or make a new key"
		damaged = "the third word is not the 32 bytes of a member key in base64: copy the line again, exactly as it " +
			"is"
	)
	k := NewKey()
	line, check := k.Line(), k.Check().Line()
	secret := strings.Fields(line)[2]
	var many strings.Builder
	for range maxKeys + 1 {
		many.WriteString(NewKey().Line() + "\n")
	}
	for name, c := range map[string]struct{ text, want string }{
		"empty": {"", "key file k: it has no key: copy the file from another server, or make one with awa-agent key new"},
		"comments only": {"# " + line, "key file k: it has no key: copy the file from another server, or make one " +
			"with awa-agent key new"},
		"UTF-16": {"\xff\xfea\x00w\x00", "key file k: it is UTF-16, and must be UTF-8: copy the file itself, not its text " +
			"from a terminal"},
		"the base64 alone":              {"\n" + secret, "key file k, line 2: " + other},
		"a PEM file":                    {"-----BEGIN PRIVATE KEY-----\n", line1 + other},
		"a later version":               {"awa2 member " + secret, line1 + newer},
		"the last version of one digit": {"awa9 member " + secret, line1 + newer},
		"no role":                       {"awa1 " + secret, line1 + noKey},
		"two keys in one line":          {line + " " + line, line1 + noKey},
		"an unknown role":               {"awa1 " + secret + " " + secret, line1 + noKey},
		"role in capitals":              {"awa1 MEMBER " + secret, line1 + noKey},
		"NULs":                          {strings.Repeat("\x00", 99), line1 + other},
		"cut":                           {line[:len(line)-3], line1 + damaged},
		"cut to whole bytes":            {"awa1 member " + secret[:40], line1 + damaged},
		"a check key's length":          {strings.Replace(check, "check", "member", 1), line1 + damaged},
		"trailing bits":                 {"awa1 member " + strings.Repeat("A", 42) + "B=", line1 + damaged},
		"a member key's": {strings.Replace(line, "member", "check", 1),
			line1 + strings.Replace(damaged, "32 bytes of a member", "64 bytes of a check", 1)},
		"two roles": {line + "\n" + check, "key file k, line 2: this is a check key, and the first in the file is a " +
			"member key: keep them in separate files"},
		"too many":  {many.String(), "key file k, line 17: too many keys, at most 16 are allowed: remove unused keys"},
		"too large": {strings.Repeat("#", maxKeyFile+1), "key file k: it is larger than 64 KiB: this is not a key file"},
	} {
		t.Run(name, func(t *testing.T) {
			keys, err := ParseKeys("k", []byte(c.text))
			if err == nil || err.Error() != c.want || keys != nil {
				t.Errorf("%v, %v, want %s", keys, err, c.want)
			}
			if !errors.Is(err, awa.ErrBadInput) {
				t.Error("it is not awa.ErrBadInput")
			}
		})
	}
}

func TestReadFile(t *testing.T) {
	k := NewKey()
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	write := func(name string, mode os.FileMode, text string) {
		testaid.NoError(t, os.WriteFile(at(name), []byte(text), 0o600))
		if err := os.Chmod(at(name), mode); err != nil { // regardless of the umask
			t.Fatal(err)
		}
	}
	link := func(to, name string) {
		testaid.NoError(t, os.Symlink(to, at(name)))
	}
	write("good", 0o600, k.FileText())
	write("read-only", 0o400, k.FileText())
	write("group", 0o640, k.FileText())
	write("others", 0o604, k.FileText())
	write("group writes", 0o620, k.FileText())
	write("huge", 0o600, strings.Repeat("#\n", maxKeyFile))
	testaid.NoError(t, syscall.Mkfifo(at("pipe"), 0o600))
	link("good", "link")
	link("group", "link to group")
	link("nowhere", "dangling")
	link(".", "link to directory")
	link("/dev/zero", "link to device")

	for name, c := range map[string]struct {
		file     string
		insecure bool
		want     string // suffix of the error
	}{
		"good":      {file: "good"},
		"read-only": {file: "read-only"},
		"the group reads": {file: "group", want: "group: other users can read it (mode 0640): run chmod 600 " +
			"on it, and replace the key if anyone read it"},
		"insecure":    {file: "group", insecure: true},
		"others read": {file: "others", want: "(mode 0604): run chmod 600 on it, and replace the key if anyone read it"},
		"the group writes": {file: "group writes", want: "(mode 0620): run chmod 600 on it, and replace " +
			"the key if anyone read it"},
		"a link": {file: "link"},
		"a link to a loose file": {file: "link to group", want: "(mode 0640): run chmod 600 on it, and " +
			"replace the key if anyone read it"},
		"none": {file: "none", want: "no such file or directory: copy it from another server, or make a cluster key " +
			"with awa-agent key new"},
		"a link to nowhere": {file: "dangling", want: "no such file or directory: copy it from another server, or " +
			"make a cluster key with awa-agent key new"},
		"a directory":              {file: ".", want: " is a directory: name a file in it"},
		"a link to a directory":    {file: "link to directory", insecure: true, want: " is a directory: name a file in it"},
		"a pipe":                   {file: "pipe", insecure: true, want: "to a file, and name that file"},
		"a link to a device":       {file: "link to device", insecure: true, want: " is a device: name a regular file"},
		"huge":                     {file: "huge", want: "huge is larger than 64 KiB"},
		"huge, even when insecure": {file: "huge", insecure: true, want: "huge is larger than 64 KiB"},
	} {
		t.Run(name, func(t *testing.T) {
			keys, err := ReadFile(at(c.file), c.insecure)
			if c.want == "" {
				if err != nil || len(keys) != 1 || !keys[0].Equal(k) {
					t.Errorf("ReadFile = %v, %v; want only %v", keys, err, k)
				}
				return
			}
			if err == nil || !strings.HasSuffix(err.Error(), c.want) || !strings.Contains(err.Error(), at("")) {
				t.Errorf("%v, want …%s", err, c.want)
			}
		})
	}
	t.Run("none is fs.ErrNotExist", func(t *testing.T) {
		if _, err := ReadFile(at("none"), false); !errors.Is(err, fs.ErrNotExist) {
			t.Error(err)
		}
	})
}

func TestWriteFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "cluster.key")
	k := NewKey()
	testaid.NoError(t, WriteFile(path, k))
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("Stat after WriteFile = %v, %v; want mode 0600", info.Mode(), err)
	}
	text, err := os.ReadFile(path)
	if err != nil || !strings.HasPrefix(string(text), "# The key of an are-we-alive cluster.") ||
		!strings.Contains(string(text), "# id "+k.ID()+"\n") {
		t.Errorf("WriteFile wrote %q, %v; want the heading and the id %s", text, err, k.ID())
	}
	if keys, err := ReadFile(path, false); err != nil || len(keys) != 1 || !keys[0].Equal(k) {
		t.Errorf("ReadFile = %v, %v; want only %v", keys, err, k)
	}
	t.Run("never overwrites", func(t *testing.T) {
		testaid.NoError(t, os.Symlink("nowhere", filepath.Join(dir, "link")))
		for _, name := range []string{"cluster.key", "link"} {
			err := WriteFile(filepath.Join(dir, name), NewKey())
			if !errors.Is(err, awa.ErrBadInput) || !strings.HasSuffix(err.Error(), "already exists and is never "+
				"overwritten: name another path, or move it away first") {
				t.Error(err)
			}
		}
		if after, _ := os.ReadFile(path); !bytes.Equal(after, text) {
			t.Error("the file changed")
		}
		if _, err := os.Stat(filepath.Join(dir, "nowhere")); err == nil {
			t.Error("it wrote through a link")
		}
	})
	t.Run("leaves nothing behind when it can't write", func(t *testing.T) {
		if err := WriteFile(filepath.Join(dir, "none", "k"), k); !errors.Is(err, fs.ErrNotExist) {
			t.Error(err)
		}
	})
	t.Run("a check key says what it is", func(t *testing.T) {
		if text := k.Check().FileText(); !strings.HasPrefix(text, "# The check key of an are-we-alive cluster") ||
			!strings.Contains(text, k.ID()) {
			t.Errorf("FileText = %q, want the heading of a check key and the id %s", text, k.ID())
		}
	})
}

// If a directory's owner replaces it with a link while root writes, all writes and deletions stay in the original
// directory.
func TestWriteIn_swapped(t *testing.T) {
	top := t.TempDir()
	at := func(name string) string { return filepath.Join(top, name) }
	testaid.NoError(t, errors.Join(os.Mkdir(at("dir"), 0o700), os.Mkdir(at("other"), 0o700),
		os.WriteFile(at("other/b"), []byte("keep me"), 0o600)))
	folder, err := os.OpenRoot(at("dir"))
	testaid.NoError(t, err)
	defer folder.Close()
	testaid.NoError(t, errors.Join(os.Rename(at("dir"), at("moved")), os.Symlink("other", at("dir"))))

	a, b := newFile{"a", []byte("new"), 0o600}, newFile{"b", []byte("new"), 0o600}
	testaid.NoError(t, writeIn(folder, a))
	if err := writeIn(folder, b, a); !errors.Is(err, awa.ErrBadInput) { // a exists, so b is deleted again
		t.Error(err)
	}
	for name, want := range map[string]string{"moved/a": "new", "moved/b": "", "other/a": "", "other/b": "keep me"} {
		if got, _ := os.ReadFile(at(name)); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func FuzzParseKeys(f *testing.F) {
	k := fixedKey()
	for _, s := range []string{
		k.FileText(), k.Check().FileText(), k.Line() + "\r\n" + k.Line(), k.Line() + "\n" +
			k.Check().Line(), "", "#", "awa1", "awa1 member", "awa1 check AAAA",
		"awa9 member AAAA", "awa1 member " + strings.Repeat("A", 43) + "=", "awa1\u00a0member AAAA", "\ufeff" +
			k.Line(), k.Line()[:30], "\x00\n\xff",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		keys, err := ParseKeys("FILE", text)
		if err != nil {
			if !errors.Is(err, awa.ErrBadInput) || !strings.HasPrefix(err.Error(), "key file FILE") || len(err.Error()) > 250 {
				t.Errorf("ParseKeys: %q, want a short ErrBadInput that names the file", err)
			}
			// The error quotes no word of the file that is long enough to be a secret.
			for word := range bytes.FieldsSeq(text) {
				if len(word) >= 12 && strings.Contains(err.Error(), string(word)) &&
					!strings.Contains("key file FILE, line, newer version of are-we-alive: cluster", string(word)) {
					t.Errorf("%q shows %q", err, word)
				}
			}
			return
		}
		if len(keys) == 0 || len(keys) > maxKeys {
			t.Fatalf("%d keys and no error", len(keys))
		}
		var again strings.Builder
		for _, k := range keys {
			if k.Role() != keys[0].Role() || len(k.secret()) != sizeOf(k.Role()) {
				t.Errorf("ParseKeys returned %v, want a whole key with the role %v", k, keys[0].Role())
			}
			if !strings.Contains(string(text), base64.StdEncoding.EncodeToString(k.secret())) {
				t.Errorf("%v is not in the file", k)
			}
			again.WriteString(k.FileText())
		}
		if back, err := ParseKeys("FILE", []byte(again.String())); err != nil || !slices.EqualFunc(back, keys, Key.Equal) {
			t.Errorf("read again: %v, %v", back, err)
		}
	})
}

// Several monitoring programs can share a check key through a group.
func TestReadFile_group(t *testing.T) {
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can give a file to another user")
	}
	const own, users = 54321, 100
	k := NewKey()
	for name, c := range map[string]struct {
		key      Key
		uid, gid int
		mode     os.FileMode
		inPod    bool   // the directory has the link ..data
		want     string // substring of the error
	}{
		"a group reads":      {key: k.Check(), gid: own, mode: 0o640},
		"a group reads only": {key: k.Check(), gid: own, mode: 0o440},
		"the cluster's key":  {key: k, gid: own, mode: 0o640, want: "(mode 0640): run chmod 600"},

		"our group":              {key: k, gid: os.Getegid(), mode: 0o440, want: "run chmod 600"},
		"our group in a pod":     {key: k, gid: os.Getegid(), mode: 0o440, inPod: true},
		"another group in a pod": {key: k, gid: own, mode: 0o440, inPod: true, want: "run chmod 600"},
		"a user's file in a pod": {key: k, uid: own, gid: os.Getegid(), mode: 0o440, inPod: true, want: "run chmod 600"},

		"everybody is in the group": {key: k.Check(), gid: users, mode: 0o640, want: "root:users, mode 0640): run chown " +
			"root:nagios FILE, then chmod 640 FILE"},
		"the group writes": {key: k.Check(), gid: own, mode: 0o660, want: "mode 0660): run chown root:54321 FILE"},
		"others read":      {key: k.Check(), gid: own, mode: 0o644, want: "mode 0644): run chown root:54321 FILE"},
		"a user owns it": {key: k.Check(), uid: own, gid: own, mode: 0o640, want: "54321:54321, mode 0640): run chown " +
			"root:54321 FILE"},
		"a user alone": {key: k.Check(), uid: own, gid: own, mode: 0o600},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "key")
			err := errors.Join(os.WriteFile(path, []byte(c.key.FileText()), 0o600), os.Chown(path, c.uid, c.gid),
				os.Chmod(path, c.mode))
			testaid.NoError(t, err)
			if c.inPod {
				testaid.NoError(t, os.Symlink(".", filepath.Join(filepath.Dir(path), "..data")))
			}
			keys, err := ReadFile(path, false)
			asWanted := err == nil && len(keys) == 1
			if c.want != "" {
				asWanted = err != nil && strings.Contains(strings.ReplaceAll(err.Error(), path, "FILE"), c.want)
			}
			if !asWanted {
				t.Errorf("%v, %v, want …%s…", keys, err, c.want)
			}
		})
	}
}
