package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// refreshIn runs key refresh for a directory that has the cluster key, its copies and the agent's data.
func refreshIn(t *testing.T, dir string) (string, error) {
	t.Helper()
	c := keyRefreshCmd{keyFlag: keyFlag{KeyFile: new(filepath.Join(dir, "cluster.key"))}, DataDir: dir}
	var out bytes.Buffer
	err := c.refresh(streams{out: &out}, dir)
	return strings.ReplaceAll(out.String(), dir, "DIR"), err
}

func wantFileText(t *testing.T, path, want string) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil || string(got) != want {
		t.Errorf("%s has\n%s(%v), want\n%s", path, got, err, want)
	}
}

func TestKeyRefresh_followsEachRound(t *testing.T) {
	dir := t.TempDir()
	old, next := trust.NewKey(), trust.NewKey()
	named := writeFile(t, t.TempDir(), "icinga", old.Check().FileText(), 0o600)
	writeFile(t, dir, "check.json", `{"key_file": "`+named+`"}`, 0o644)
	copies := []string{
		named,
		writeFile(t, dir, "check.key", old.Check().FileText(), 0o640),
		writeFile(t, dir, "check-107.key", old.Check().FileText(), 0o600),
	}
	backup := writeFile(t, dir, "old.key", old.FileText(), 0o600)
	for _, keys := range [][]trust.Key{{old, next}, {next, old}, {next}} {
		cluster := writeFile(t, dir, "cluster.key", keys[0].FileText(keys[1:]...), 0o600)
		_, err := refreshIn(t, dir)
		testaid.NoError(t, err)
		_, want, _ := runCommand(t, dir, "key", "new-check", "--key-file", cluster)
		for _, path := range copies {
			wantFileText(t, path, want)
		}
	}
	wantFileText(t, backup, old.FileText())
}

// The key is replaced in one step. Only the agent's record shows which copies belong to its cluster.
func TestKeyRefresh_keepsAnotherCluster(t *testing.T) {
	dir := t.TempDir()
	old, next, other := trust.NewKey(), trust.NewKey(), trust.NewKey()
	writeFile(t, dir, "key-ids", old.ID()+"\n", 0o600)
	writeFile(t, dir, "cluster.key", next.FileText(), 0o600)
	writeFile(t, dir, "check-1.key", next.Check().FileText(), 0o600)
	own := writeFile(t, dir, "check-2.key", old.Check().FileText(), 0o600)
	foreign := writeFile(t, dir, "check.key", other.Check().FileText(), 0o600)
	want := "DIR/check-1.key is up to date.\n" +
		"DIR/check-2.key now has the current keys.\n" +
		"DIR/check.key is unchanged, because its key " + other.ID() + " is unknown: see awa-agent doctor.\n"
	if out, err := refreshIn(t, dir); err != nil || out != want {
		t.Errorf("it prints\n%s(%v), want\n%s", out, err, want)
	}
	wantFileText(t, own, next.Check().FileText())
	wantFileText(t, foreign, other.Check().FileText())
}

// The agent keeps its old keys if it refuses the file, so the copies must keep them too.
func TestKeyRefresh_refusedKeyChangesNothing(t *testing.T) {
	dir := t.TempDir()
	old := trust.NewKey()
	writeFile(t, dir, "cluster.key", trust.NewKey().FileText(old), 0o644)
	own := writeFile(t, dir, "check.key", old.Check().FileText(), 0o600)
	if _, err := refreshIn(t, dir); err == nil {
		t.Error("a key that all users can read is accepted")
	}
	wantFileText(t, own, old.Check().FileText())
}
