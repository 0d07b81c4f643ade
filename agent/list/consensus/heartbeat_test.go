package consensus

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// withCalmLeader runs a test with n voters, whose leader, agent 0, has had no trouble for a while.
func withCalmLeader(t *testing.T, n int, test func(*testing.T, *cluster)) {
	t.Helper()
	withCluster(t, n, func(t *testing.T, c *cluster) {
		c.tickUntil("all vote", func() bool { return len(c.voters()) == n })
		for range 2 * calmAfter {
			c.tick()
		}
		test(t, c)
	})
}

// countRequests returns how many requests all agents send per second, and at how many different moments.
func (c *cluster) countRequests(seconds int) (requests, moments float64) {
	var mu sync.Mutex
	sentAt := map[int64]int{}
	c.tap(func(net.Conn) {
		mu.Lock()
		defer mu.Unlock()
		sentAt[time.Now().UnixNano()]++
	})
	for range seconds {
		c.tick()
	}
	c.tap(nil)
	mu.Lock()
	defer mu.Unlock()
	for _, n := range sentAt {
		requests += float64(n)
	}
	return requests / float64(seconds), float64(len(sentAt)) / float64(seconds)
}

func TestHeartbeat_idleLeaderSendsFewTogether(t *testing.T) {
	withCalmLeader(t, 5, func(t *testing.T, c *cluster) {
		requests, moments := c.countRequests(60)
		if perVoter := requests / 4; perVoter < 3 || perVoter > 3.6 {
			t.Errorf("each voter gets %.1f requests a second, want 3 to 3.6", perVoter)
		}
		if moments > 5.1 {
			t.Errorf("the leader sends at %.1f moments a second, want at most 5", moments)
		}
	})
}

func TestHeartbeat_quickerAfterTrouble(t *testing.T) {
	withCalmLeader(t, 3, func(t *testing.T, c *cluster) {
		c.agents[1].DropStreams()
		c.tick()
		if requests, _ := c.countRequests(5); requests < 2*5 {
			t.Errorf("after a failed request, two voters get %.1f requests a second, want at least 10", requests)
		}
		c.countRequests(calmAfter)
		if requests, _ := c.countRequests(20); requests > 2*3.6 {
			t.Errorf("later, two voters still get %.1f requests a second", requests)
		}
	})
}

func TestHeartbeat_stalledStreamsCauseNoElection(t *testing.T) {
	withCalmLeader(t, 3, func(t *testing.T, c *cluster) {
		_, term, _ := c.agents[0].Leader()
		for range 5 {
			var sent atomic.Int32
			c.tap(func(net.Conn) {
				if sent.Add(1) <= 2 {
					time.Sleep(4 * time.Second) // simulated
				}
			})
			time.Sleep(2 * calmAfter * time.Second) // simulated
		}
		if _, now, _ := c.agents[0].Leader(); now != term || !c.agents[0].IsLeader() {
			t.Errorf("the term went from %d to %d\n%s", term, now, c.logs.String())
		}
	})
}

func TestHeartbeat_cutOffLeaderKeepsItsLease(t *testing.T) {
	withCalmLeader(t, 3, func(t *testing.T, c *cluster) {
		old := c.agents[0]
		release := make(chan struct{})
		defer close(release)
		c.tap(func(net.Conn) { <-release })                        // silence, without an error
		time.Sleep(old.cfg.Timing.Heartbeat + 20*time.Millisecond) // simulated
		if old.IsLeader() {
			t.Error("it leads for longer than the timeout without an answer")
		}
	})
}

func TestHeartbeat_formerLeaderHasTheUsualTimeout(t *testing.T) {
	withCalmLeader(t, 3, func(t *testing.T, c *cluster) {
		old := c.agents[0].run.Load()
		if err := old.LeadershipTransfer().Error(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond) // simulated
		want := c.agents[0].cfg.Timing.Heartbeat
		if got := old.ReloadableConfig(); got.HeartbeatTimeout != want || got.ElectionTimeout != want {
			t.Errorf("its timeouts are %v and %v, want %v", got.HeartbeatTimeout, got.ElectionTimeout, want)
		}
	})
}

func TestHeartbeat_failedHandOverBlocksEditsBriefly(t *testing.T) {
	withCalmLeader(t, 3, func(t *testing.T, c *cluster) {
		c.disconnect(1)
		c.mustEdit("missed") // the transfer waits until agent 1 has it
		c.agents[0].HandOver(c.agents[1].uid)
		time.Sleep(time.Millisecond) // simulated
		c.mustEdit("after")
	})
}
