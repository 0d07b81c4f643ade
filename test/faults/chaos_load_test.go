//go:build system && chaos

package faults

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// TestChaosLoad has 16 clients edit at once, as the forks of a playbook do. Nothing fails, but the leader has the slowest
// disk and one voter a slow link. Every edit must be confirmed and keep its number, and no repair may run.
func TestChaosLoad(t *testing.T) {
	for _, voters := range []int{3, 5} {
		t.Run(fmt.Sprint(voters, " voters"), func(t *testing.T) {
			c := &chaos{cluster: newSmallCluster(t, voters), seen: map[position]seenList{}}
			c.connect()
			c.n(1).syncDelay = 3 * time.Millisecond
			c.n(3).syncDelay = time.Millisecond
			defer c.net.slow(c.n(voters).host, 2*time.Millisecond)()
			c.startAll()
			c.awaitVoters(voters, voterMost)
			logged := map[*agent]int{}
			for _, a := range c.agents {
				logged[a] = a.log.len()
			}
			confirmed := c.editAtOnce(*runFor / 2)
			for _, a := range c.agents {
				wantNoRepair(t, a.name, a.log.String()[logged[a]:])
			}
			final := c.awaitSame()
			lost := slices.DeleteFunc(slices.Clone(confirmed), func(e sentEdit) bool {
				return e.Change <= final.State && final.Changes[e.Change-1].Key == e.Key
			})
			if len(lost) > 0 {
				t.Errorf("the list lacks %d confirmed edits, want none; the first is %s", len(lost), lost[0].Key)
			}
			t.Logf("%d edits were confirmed.", len(confirmed))
		})
	}
}

// editAtOnce has 16 clients relabel a node through all agents for a time, and returns the confirmed edits.
func (c *chaos) editAtOnce(lasts time.Duration) []sentEdit {
	list, err := c.client.NodesOf(c.t.Context(), c.n(1).addr())
	testaid.NoError(c.t, err)
	e := editor{target: list.Nodes[0]}
	end := time.Now().Add(lasts)
	confirmed := make([][]sentEdit, 16)
	var clients sync.WaitGroup
	for i := range confirmed {
		clients.Go(func() {
			for n := 0; time.Now().Before(end); n++ {
				through := c.agents[(i+n)%len(c.agents)]
				key := fmt.Sprintf("client%d-%d", i, n)
				change, _, err := c.client.Edit(c.t.Context(), through.addr(), e.labelEdit(key), 0)
				if err != nil {
					c.t.Errorf("edit %s at %s: %v, want it confirmed", key, through.name, err)
					return
				}
				confirmed[i] = append(confirmed[i], sentEdit{Key: key, Change: change})
				sleepBetween(0, 100*time.Millisecond)
			}
		})
	}
	clients.Wait()
	return slices.Concat(confirmed...)
}

// wantNoRepair fails the test if a log has a warning or an error. Every repair logs one.
func wantNoRepair(t *testing.T, agent, log string) {
	t.Helper()
	for line := range strings.Lines(log) {
		if !strings.Contains(line, `"level":"INFO"`) {
			t.Fatalf("%s logs %swant no warning in a healthy cluster", agent, line)
		}
	}
}
