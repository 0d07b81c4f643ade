//go:build system

package upgrade

import (
	"fmt"
	"testing"

	"are-we-alive/test/program"
	"are-we-alive/test/upgrade/releases"
)

// TestBack goes from a release to today's program, back, and forward again, one agent at a time. Back at ce9a265, an
// agent finds no snapshot and must get the log from the leader. d12ac39 can't open today's data.
func TestBack(t *testing.T) {
	t.Parallel()
	forCommits(t, releases.Since("ce9a265"), func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 3)
		c.start(3)
		nodes := len(c.agents)
		for _, restart := range []func(*program.Agent){c.upgrade, c.downgrade, c.upgrade} {
			for _, a := range c.agents {
				restart(a)
				c.awaitWell(a)
				nodes++
				c.run(c.agent, a, "node", "add", fmt.Sprint("x", nodes), "127.0.0.1", c.port)
				c.awaitLevel(c.agents...)
			}
			want := c.read(c.agent, c.agents[0])
			if len(want.nodes) != nodes {
				t.Fatalf("the list has %d nodes, want %d: %v", len(want.nodes), nodes, want.nodes)
			}
			for _, a := range c.agents[1:] {
				equal(t, "the list of "+a.Name, c.read(c.agent, a), want)
			}
		}
	})
}
