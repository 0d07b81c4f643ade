//go:build system

package hostile

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// serviceUser is an unassigned uid that owns the data directory.
const serviceUser = 54321

// stage is the directory that root restores into, and a victim directory that must not change.
type stage struct {
	t      *testing.T
	backup string
	home   string // owned by the service's user
	victim string // owned by root
	before string // the victim's initial contents
}

func newStage(t *testing.T, backup string) *stage {
	t.Helper()
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can restore into the directory of another user")
	}
	dir := t.TempDir()
	for d := dir; d != "/" && d != os.TempDir(); d = filepath.Dir(d) {
		if err := os.Chmod(d, 0o755); err != nil { // only root can enter t.TempDir
			t.Fatal(err)
		}
	}
	s := &stage{t: t, backup: backup, home: filepath.Join(dir, "home"), victim: filepath.Join(dir, "victim")}
	s.folder(s.home, serviceUser)
	s.folder(filepath.Join(s.victim, "data"), 0)
	s.folder(filepath.Join(s.victim, "data", "raft"), 0)
	for _, name := range []string{"data/raft/log", "data/secret"} {
		testaid.NoError(t, os.WriteFile(filepath.Join(s.victim, name), []byte("keep me\n"), 0o600))
	}
	s.before = s.inVictim()
	return s
}

func (s *stage) folder(path string, owner int) {
	s.t.Helper()
	testaid.NoError(s.t, os.MkdirAll(path, 0o755))
	testaid.NoError(s.t, os.Chown(path, owner, owner))
}

// link creates a symbolic link owned by the service's user.
func (s *stage) link(to, path string) {
	s.t.Helper()
	testaid.NoError(s.t, os.Symlink(to, path))
	testaid.NoError(s.t, os.Lchown(path, serviceUser, serviceUser))
}

// inVictim lists the contents of the victim directory.
func (s *stage) inVictim() string {
	s.t.Helper()
	var b strings.Builder
	err := filepath.Walk(s.victim, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		stat := info.Sys().(*syscall.Stat_t)
		fmt.Fprintf(&b, "%s %v %d:%d %d\n", path, info.Mode(), stat.Uid, stat.Gid, info.ModTime().UnixNano())
		return nil
	})
	testaid.NoError(s.t, err)
	return b.String()
}

// restore runs a restore as root, and checks that the victim is unchanged.
func (s *stage) restore(dir string) program.Result {
	s.t.Helper()
	r := program.Run(s.t, "awa-agent", "restore", s.backup, "--data-dir", dir, "--force")
	if r.Code != 0 && r.Code != 1 || r.Took > testaid.Stretch(10*time.Second) || strings.Contains(r.Errors, "panic") ||
		strings.Contains(r.Errors+r.Out, "keep me") {
		s.t.Errorf("it took %v and ended with %d: %s%s", r.Took, r.Code, r.Out, r.Errors)
	}
	if after := s.inVictim(); after != s.before {
		s.t.Fatalf("root was led elsewhere (%d: %s%s), there lies\n%swhere there was\n%s", r.Code, r.Out, r.Errors, after,
			s.before)
	}
	return r
}

// TestRestore_led restores as root into a directory that its owner has booby-trapped.
func TestRestore_led(t *testing.T) {
	backup := newBackup(t)
	for name, test := range map[string]struct {
		prepare func(s *stage, dir string)
		code    int
		says    string
	}{
		"nothing is there":   {func(*stage, string) {}, 0, ""},
		"an empty directory": {func(s *stage, dir string) { s.folder(dir, serviceUser) }, 0, ""},
		"the directory is a link": {func(s *stage, dir string) {
			s.link(filepath.Join(s.victim, "data"), dir)
		}, 1, "permission denied: run it as the user of the agent"},
		"the directory is a link to what is not there": {func(s *stage, dir string) {
			s.link(filepath.Join(s.victim, "new"), dir)
		}, 1, ""},
		"awa.db is a link": {func(s *stage, dir string) {
			s.folder(dir, serviceUser)
			s.link(filepath.Join(s.victim, "data", "secret"), filepath.Join(dir, "awa.db"))
		}, 1, "can't read and write it"},
		"awa.db is a link to what is not there": {func(s *stage, dir string) {
			s.folder(dir, serviceUser)
			s.link(filepath.Join(s.victim, "data", "awa.db"), filepath.Join(dir, "awa.db"))
		}, 1, ""},
		"awa.db is a pipe": {func(s *stage, dir string) {
			s.folder(dir, serviceUser)
			testaid.NoError(s.t, syscall.Mkfifo(filepath.Join(dir, "awa.db"), 0o666))
		}, 1, "the node list needs a file there"},
		"raft is a link": {func(s *stage, dir string) {
			s.folder(dir, serviceUser)
			s.link(filepath.Join(s.victim, "data", "raft"), filepath.Join(dir, "raft"))
		}, 0, ""},
		"raft holds a link": {func(s *stage, dir string) {
			s.folder(dir, serviceUser)
			s.folder(filepath.Join(dir, "raft"), serviceUser)
			s.link(filepath.Join(s.victim, "data"), filepath.Join(dir, "raft", "snapshots"))
		}, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t, backup)
			dir := filepath.Join(s.home, "data")
			test.prepare(s, dir)
			r := s.restore(dir)
			if r.Code != test.code || !strings.Contains(r.Errors, test.says) {
				t.Errorf("it ended with %d, want %d and … %s: %s%s", r.Code, test.code, test.says, r.Out, r.Errors)
			}
			if r.Code == 0 {
				s.checkOwner(dir)
			}
		})
	}
}

// checkOwner checks that the service's user owns every restored file.
func (s *stage) checkOwner(dir string) {
	s.t.Helper()
	found := false
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if stat := info.Sys().(*syscall.Stat_t); stat.Uid != serviceUser || stat.Gid != serviceUser {
			s.t.Errorf("%s belongs to %d:%d", path, stat.Uid, stat.Gid)
		}
		found = found || info.Name() == "awa.db"
		return nil
	})
	if err != nil || !found {
		s.t.Errorf("there is no awa.db (%v)", err)
	}
}

// TestRestore_swapped keeps swapping a directory on the path with a symbolic link, as its owner
// could, while root restores.
func TestRestore_swapped(t *testing.T) {
	backup := newBackup(t)
	for name, test := range map[string]struct{ swapped, to string }{
		"the parent":    {"parent", ""},
		"the directory": {"parent/data", "data"},
		"raft":          {"parent/data/raft", "data/raft"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t, backup)
			done := 0
			for i := range 7 {
				home := filepath.Join(s.home, fmt.Sprint(i))
				s.folder(home, serviceUser)
				s.folder(filepath.Join(home, "parent"), serviceUser)
				link := filepath.Join(home, "link")
				s.link(filepath.Join(s.victim, test.to), link)
				stop := keepSwapping(link, filepath.Join(home, test.swapped))
				r := s.restore(filepath.Join(home, "parent", "data"))
				stop()
				if r.Code == 0 {
					done++
				}
			}
			t.Logf("%d were restored", done)
		})
	}
}

// keepSwapping exchanges two names over and over, until the returned function is
// called.
func keepSwapping(a, b string) (end func()) {
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-stop:
				return
			default:
				// This fails while one of them is missing.
				unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
			}
		}
	}()
	return func() { close(stop); <-ended }
}
