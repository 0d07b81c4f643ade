package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestAccessRemedy_takesOnlyTheAgentsDirectory(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "awa.db")
	wantChown := func(when string, want bool) {
		t.Helper()
		if got := accessRemedy(path); strings.Contains(got, "chown -R") != want {
			t.Errorf("%s, the remedy is: %s", when, got)
		}
	}
	wantChown("without a database", false)
	testaid.NoError(t, os.WriteFile(path, nil, 0o600))
	wantChown("with a database", true)
	testaid.NoError(t, os.Mkdir(filepath.Join(dir, "postgresql"), 0o700))
	wantChown("beside another service", false)
}

func TestIsSharedDir_anotherUsersFile(t *testing.T) {
	dir := t.TempDir()
	dump := filepath.Join(dir, "dump.rdb")
	testaid.NoError(t, os.WriteFile(dump, nil, 0o600))
	owner := os.Geteuid()
	if owner == 0 {
		owner = 61000
		testaid.NoError(t, os.Chown(dump, owner, owner))
	}
	if IsSharedDir(dir, owner) || !IsSharedDir(dir, owner+1) {
		t.Error("a directory must be shared for every agent but that of the file's owner")
	}
}
