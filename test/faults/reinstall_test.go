//go:build system && !only

package faults

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// The only voter is reinstalled. Within 15 s, every agent must accept edits and the list must be intact. A cluster of
// two is healthy again by then. A cluster of three is healthy once all vote, as after its first start.
func TestReinstall_onlyVoter(t *testing.T) {
	t.Parallel()
	for size, most := range map[int]time.Duration{2: 15 * time.Second, 3: 35 * time.Second} {
		t.Run(fmt.Sprint(size, " agents"), func(t *testing.T) {
			c := newSmallCluster(t, size)
			c.startAll()
			first, second := c.n(1), c.n(2)
			c.edit(second, "node", "set", "n1", "--label", "role=db")
			c.edit(second, "node", "maintain", "n1", "--for", "1h", "--reason", "new disk")
			before := c.nodeList(second)
			if !strings.Contains(before, "role=db") || !strings.Contains(before, "new disk") {
				t.Fatalf("the list is\n%s", before)
			}
			first.powerOff()
			first.empty()
			began := time.Now()
			first.start("--first", "--join", second.host.addr)
			for i, a := range c.agents {
				c.awaitEdit(a, fmt.Sprint("x", i))
				c.edit(a, "node", "remove", fmt.Sprint("x", i))
			}
			edited := time.Since(began)
			for _, a := range c.agents {
				testaid.Await(t, voterMost, func() error {
					if got := c.ask(a); got.State != 0 || got.Agent != a.name || len(got.Nodes) != size || got.Leader == "" {
						return fmt.Errorf("asked %s: %d, %s", a.name, got.State, got.Text)
					}
					return nil
				})
				if got := c.nodeList(a); got != before {
					t.Errorf("%s has the list\n%snot\n%s", a.name, got, before)
				}
			}
			well := time.Since(began)
			t.Logf("edits after %v, well after %v", edited, well)
			if edited > testaid.Stretch(15*time.Second) || well > testaid.Stretch(most) {
				t.Errorf("the list could be edited after %v, and all was well after %v", edited, well)
			}
		})
	}
}

// nodeList returns what awa-agent node list prints at an agent.
func (c *cluster) nodeList(at *agent) string {
	c.t.Helper()
	out, err := c.monitor.command(program.Path("awa-agent"), "node", "list", "--agent", at.host.addr,
		"--key-file", c.clusterKey()).CombinedOutput()
	if err != nil {
		c.t.Fatalf("awa-agent node list: %v: %s", err, out)
	}
	return string(out)
}
