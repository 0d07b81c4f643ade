package consensus

import (
	"errors"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// TestMaintain_fullDisk hands the leadership over while the disk takes no writes, follows nothing meanwhile, and
// catches up once there is room.
func TestMaintain_fullDisk(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.until("all vote", c.votersAre(0, 1, 2))
		full := c.agents[0]
		full.Disk.room = func() error { return syscall.ENOSPC }
		full.Disk.Failed(syscall.ENOSPC)
		c.until("another one leads", func() bool { return c.leader() != nil && c.leader() != full })
		c.edit("x")
		for range 5 {
			c.tick()
		}
		if c.lists[0].State() != 0 {
			t.Error("the change was taken on a full disk")
		}
		full.Disk.room = func() error { return nil }
		c.until("the change is on the disk", func() bool { return c.lists[0].State() == 1 })
	})
}

// TestMaintain_forgetOldEnd has a leader that was cut off hold more entries, which nobody agreed on, than the others
// come to until they drop the beginning of their log. It gets their list, and does not get it again and again.
func TestMaintain_forgetOldEnd(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.until("all vote", c.votersAre(0, 1, 2))
		c.edit("before")
		old := c.agents[0]
		c.leave(0)
		for i := range 30 {
			old.run.Load().Apply([]byte{byte(i)}, 0)
		}
		c.until("another one leads", func() bool { return c.leader() != nil })
		now := c.leader()
		for i := range 3 {
			c.edit(string(rune('a' + i)))
		}
		rc := now.run.Load().ReloadableConfig()
		rc.TrailingLogs = 0
		testaid.NoError(t, errors.Join(now.run.Load().ReloadConfig(rc), now.run.Load().Snapshot().Error()))
		c.comeBack(0)
		c.until("all have the list", c.statesAre(4))
		c.edit("after")
		c.until("all go on", c.statesAre(5))
		c.until("it follows the log", func() bool {
			_, last, err := old.list.LogBounds()
			return err == nil && last == now.lastIndex()
		})
	})
}

// A voter whose log was compacted continues after a restart.
func TestMaintain_compacted(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		for i := range 20 {
			c.edit(string(rune('a' + i)))
		}
		c.until("the log is short", func() bool { first, _, _ := c.lists[0].LogBounds(); return first > 15 })
		testaid.NoError(t, c.agents[0].Restart(func() error { return nil }))
		c.until("it leads", c.agents[0].IsLeader)
		c.edit("last")
		c.until("it has all edits", c.statesAre(21))
	})
}
