package consensus

import (
	"errors"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// A leader with a full disk hands over the leadership and accepts no entries. It catches up once there is free
// space.
func TestMaintain_fullDisk(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		c.tickUntil("all vote", c.votersAre(0, 1, 2))
		full := c.agents[0]
		full.Disk.room = func() error { return syscall.ENOSPC }
		full.Disk.Failed(syscall.ENOSPC)
		c.tickUntil("another one leads", func() bool { return c.leader() != nil && c.leader() != full })
		c.mustEdit("x")
		for range 5 {
			c.tick()
		}
		if c.lists[0].State() != 0 {
			t.Error("the change was taken on a full disk")
		}
		full.Disk.room = func() error { return nil }
		c.tickUntil("the change is on the disk", func() bool { return c.lists[0].State() == 1 })
	})
}

// A disconnected leader collects uncommitted entries, so that its log is longer than the new leader's. After it
// reconnects, it gets one snapshot and then follows the log, instead of getting snapshots forever.
func TestMaintain_forgetOldEnd(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		c.tickUntil("all vote", c.votersAre(0, 1, 2))
		c.mustEdit("before")
		old := c.agents[0]
		c.disconnect(0)
		for i := range 30 {
			old.run.Load().Apply([]byte{byte(i)}, 0)
		}
		c.tickUntil("another one leads", func() bool { return c.leader() != nil })
		now := c.leader()
		for i := range 3 {
			c.mustEdit(string(rune('a' + i)))
		}
		rc := now.run.Load().ReloadableConfig()
		rc.TrailingLogs = 0
		testaid.NoError(t, errors.Join(now.run.Load().ReloadConfig(rc), now.run.Load().Snapshot().Error()))
		c.reconnect(0)
		c.tickUntil("all have the list", c.statesAre(4))
		c.mustEdit("after")
		c.tickUntil("all go on", c.statesAre(5))
		c.tickUntil("it follows the log", func() bool {
			_, last, err := old.list.LogBounds()
			return err == nil && last == now.lastIndex()
		})
	})
}

// A voter whose log was compacted continues after a restart.
func TestMaintain_compacted(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		for i := range 20 {
			c.mustEdit(string(rune('a' + i)))
		}
		c.tickUntil("the log is short", func() bool { first, _, _ := c.lists[0].LogBounds(); return first > 15 })
		testaid.NoError(t, c.agents[0].Restart(func() error { return nil }))
		c.tickUntil("it leads", c.agents[0].IsLeader)
		c.mustEdit("last")
		c.tickUntil("it has all edits", c.statesAre(21))
	})
}
