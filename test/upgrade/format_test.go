//go:build system

package upgrade

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// hasTodaysFormat reports whether a release must be able to open today's awa.db.
func hasTodaysFormat(commit string) bool { return slices.Contains(releases.Since("ed740e50"), commit) }

// TestFormat starts each release on the data of today's agent. The release must read the same list, or refuse the file
// for its format version and leave it unchanged. If it does anything else, the store needs a new format number.
func TestFormat(t *testing.T) {
	t.Parallel()
	everyCommit(t, func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 1)
		a, today := c.agents[0], program.Path("awa-agent")
		a.Args = append(a.Args, "--label", "site=berlin")
		c.upgrade(a)
		c.awaitOK(program.Path("check_awa"), 1)
		c.useEveryField(a)
		want := c.read(today, a)
		c.stop(a)
		file := filepath.Join(a.Data(), "awa.db")
		written, err := os.ReadFile(file)
		testaid.NoError(t, err)

		a.Args = a.Args[:len(a.Args)-2] // older releases lack --label
		a.Change = c.useRelease
		a.Errors = []string{"format version"}
		if a.Launch(a.Addr()) {
			got := c.read(today, a)
			got.Changes = got.Changes[:min(len(got.Changes), len(want.Changes))] // it may update its own node
			wantSameList(t, "the changes that the release reads", list{Changes: got.Changes}, list{Changes: want.Changes})
			c.run(c.agent, a, "node", "set", "x4", "--label", "rack=9")
			if said := a.Log.String(); strings.Contains(said, "damaged") {
				t.Errorf("the release takes the file for damaged:\n%s", said)
			}
			return
		}
		if hasTodaysFormat(commit) {
			t.Fatalf("the release refuses a file of its own format:\n%s", a.Log)
		}
		if said := a.Log.String(); !strings.Contains(said, "has the format version") || strings.Contains(said, "damaged") {
			t.Fatalf("the release neither reads the file nor names its format version:\n%s", said)
		}
		if readFile(t, file) != string(written) {
			t.Error("the release has changed the file that it refused")
		}
		c.upgrade(a)
		c.awaitOK(program.Path("check_awa"), 1)
	})
}

// useEveryField makes edits with today's program that store all kinds of nodes and fields. Add new ones here.
func (c *cluster) useEveryField(a *program.Agent) {
	c.t.Helper()
	hosts := filepath.Join(c.t.TempDir(), "hosts.csv")
	write(c.t, hosts, "name,host,group\nx6,127.0.0.1,db|web\n")
	for _, args := range [][]string{
		{"node", "add", "x1", "127.0.0.1", c.port, "--label", "note=two  <wörds>"},
		{"node", "add", "x2", "127.0.0.1", c.port},
		{"node", "add", "x3", "127.0.0.1", c.port},
		{"node", "add", "x5", "127.0.0.1", c.port, "--tcp"},
		{"node", "import", hosts, "--port", c.port, "--yes"},
		{"node", "set", "x1", "--name", "x4"},
		{"node", "maintain", "x4", "--for", "2h", "--reason", "new disk"},
		{"node", "maintain", "x3", "--until-online"},
		{"node", "remove", "x2"},
		{"cluster", "name", "prod"},
	} {
		c.run(program.Path("awa-agent"), a, args...)
	}
}
