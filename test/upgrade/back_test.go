//go:build system

package upgrade

import (
	"fmt"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/upgrade/releases"
)

// TestBack goes from a release to today's program, back, and forward again, one agent at a time. An agent that goes
// back to a release with an older format joins with an empty data directory.
func TestBack(t *testing.T) {
	t.Parallel()
	forCommits(t, releases.Since("ce9a265"), func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 3)
		c.start(3)
		nodes := len(c.agents)
		back := c.downgrade
		if hasTodaysFormat(commit) {
			back = c.downgradeInPlace
		}
		for _, restart := range []func(*program.Agent){c.upgrade, back, c.upgrade} {
			for _, a := range c.agents {
				restart(a)
				c.awaitHealthy(a)
				nodes++
				c.run(c.agent, a, "node", "add", fmt.Sprint("x", nodes), "127.0.0.1", c.port)
				c.awaitSameLength(c.agents...)
			}
			want := c.read(c.agent, c.agents[0])
			if len(want.nodes) != nodes {
				t.Fatalf("the list has %d nodes, want %d: %v", len(want.nodes), nodes, want.nodes)
			}
			for _, a := range c.agents[1:] {
				wantSameList(t, "the list of "+a.Name, c.read(c.agent, a), want)
			}
		}
	})
}

// TestBack_backup takes a cluster of one server back to a release, which restores today's backup.
func TestBack_backup(t *testing.T) {
	t.Parallel()
	forCommits(t, releases.Since("ce9a265"), func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 1)
		a, today := c.agents[0], program.Path("awa-agent")
		c.upgrade(a)
		c.awaitOK(program.Path("check_awa"), 1)
		c.fill(a)
		want := c.read(today, a)
		file := filepath.Join(t.TempDir(), "list.json")
		c.run(today, a, "backup", file)
		c.restore(c.agent, file)
		a.Change = c.useRelease
		c.start(1)
		got := c.read(c.agent, a)
		// The agent has registered itself again, because it has another data directory.
		wantSameList(t, "the restored nodes", list{nodes: got.nodes[1:]}, list{nodes: want.nodes[1:]})
	})
}
