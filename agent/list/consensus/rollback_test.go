package consensus

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// A voter that hears of new voters before its leader has sent them is late, not rolled back.
func TestMaintain_lateVoterKeepsItsLog(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		c.tickUntil("all vote", c.votersAre(0, 1, 2))
		late := c.lists[2]
		voters := late.Meta().Voters
		testaid.NoError(t, late.SetVoters(voters.Then(voters.Index+100, append([]string{"new"}, voters.UIDs...))))
		for range 10 {
			c.tick()
		}
		if log := c.logs.String(); strings.Contains(log, "the voters have changed without this agent") {
			t.Fatalf("a voter has dropped its log while its leader calls, want it to wait:\n%s", log)
		}
		c.disconnect(2)
		c.tickUntil("it drops its log, because no leader calls", func() bool { return late.Meta().Index == 0 })
	})
}

// An edit that meets Extend is decided before it or after it, and stays on the list either way.
func TestExtend_keepsEditInFlight(t *testing.T) {
	for name, test := range map[string]struct {
		editAfter time.Duration // Extend starts after 10 ms
		want      error
		wantState uint64
	}{
		"the edit is first": {0, ErrListChanged, 1},
		"Extend is first":   {20 * time.Millisecond, nil, 3},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				c.tickUntil("all vote", c.votersAre(0, 1, 2))
				// On synctest's clock, slow links keep the first call in flight until the second one starts.
				c.tap(func(net.Conn) { time.Sleep(50 * time.Millisecond) })
				leader := c.leader()
				from := leader.list.Position()
				edited := make(chan error, 1)
				time.AfterFunc(test.editAfter, func() { edited <- c.tryEdit(leader, "edit") })
				time.Sleep(10 * time.Millisecond) // simulated, so the order of the two calls is certain
				if err := leader.Extend(t.Context(), from, testlist.Changes(t, 2), 0); !errors.Is(err, test.want) {
					t.Errorf("Extend = %v, want %v", err, test.want)
				}
				testaid.NoError(t, <-edited)
				c.tap(nil)
				c.tick()
				c.tickUntil("all lists have the edit", c.statesAre(test.wantState))
			})
		})
	}
}
