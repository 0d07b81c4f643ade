package command

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestNotExecutable_opensNothing(t *testing.T) {
	own := os.Geteuid()
	for name, c := range map[string]struct {
		mode fs.FileMode
		uid  int
		want string
	}{
		"all can read it":       {0o644, own, "chmod 755"},
		"the agent's own":       {0o600, own, "chmod u+x"},
		"it may have passwords": {0o700, own + 1, "install -D -m 750 -g "},
		"setuid for one group":  {0o754 | fs.ModeSetuid, own + 1, "install -D -m 750 -g "},
	} {
		file := filepath.Join(t.TempDir(), "script")
		testaid.NoError(t, os.WriteFile(file, []byte("#!/bin/sh\n"), 0o600))
		testaid.NoError(t, os.Chmod(file, c.mode))
		if f := NotExecutable("", file, c.uid); !strings.HasPrefix(f.Remedy, c.want) || f.On != file {
			t.Errorf("%s: got %+v, want %s", name, *f, c.want)
		}
	}
}

func TestCheckAs_leavesOthersTheirFiles(t *testing.T) {
	for _, theirs := range []string{".", "script"} {
		home := t.TempDir()
		program := filepath.Join(home, "script")
		testaid.NoError(t, testaid.WriteProgram(program, []byte("#!/bin/sh\n"), 0o755))
		if os.Geteuid() == 0 {
			testaid.NoError(t, os.Chown(filepath.Join(home, theirs), 61000, 61000))
		}
		f, ok := errors.AsType[*Fault](CheckAs(program, os.Geteuid()+1))
		if !ok || f.Copy != copyDir+"/script" || strings.Contains(f.Error(), "chown") {
			t.Errorf("%s of another user: got %v, want the advice to copy it", theirs, f)
		}
	}
}

func TestCheckAs_leavesATeamItsAccess(t *testing.T) {
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can give a file to another group")
	}
	for _, mode := range []fs.FileMode{0o775, 0o664} {
		program := filepath.Join(t.TempDir(), "script")
		testaid.NoError(t, testaid.WriteProgram(program, []byte("#!/bin/sh\n"), 0o755))
		testaid.NoError(t, errors.Join(os.Chown(program, 0, 61000), os.Chmod(program, mode)))
		if f, ok := errors.AsType[*Fault](CheckAs(program, 61001)); !ok || f.Copy == "" {
			t.Errorf("mode %o: got %v, want the advice to copy it", mode, f)
		}
	}
}
