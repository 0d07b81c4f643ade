//go:build system

package upgrade

import (
	"fmt"
	"syscall"
	"testing"
	"time"
)

// TestBack goes from the last release to today's program, back, and forward again, one agent at a time. The release
// finds no snapshot then, and must get the log from the leader.
func TestBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "ce9a265", "", 3)
	c.start(3)
	release := c.agents[0].Change
	for round := range 3 {
		for i, a := range c.agents {
			a.Signal(syscall.SIGTERM)
			a.Wait(30 * time.Second)
			if a.Change = nil; round == 1 {
				a.Change = release
			}
			a.Start()
			c.awaitWell(a)
			c.run(c.agent, a, "node", "add", fmt.Sprint("x", 3*round+i), "127.0.0.1", c.port)
			c.awaitLevel(c.agents...)
		}
	}
}
