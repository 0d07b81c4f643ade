package consensus

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awatest/testaid"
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

// TestMaintain_hangingDisk hands the leadership over while a write does not end: a leader that can't write decides no
// edit, and may not notify people either.
func TestMaintain_hangingDisk(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.until("all vote", c.votersAre(0, 1, 2))
		hangs := c.agents[0]
		hangs.Disk.writing = func() time.Duration { return time.Minute }
		c.until("another one leads", func() bool { return c.leader() != nil && c.leader() != hangs })
		c.edit("x")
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
			old.running().Apply([]byte{byte(i)}, 0)
		}
		c.until("another one leads", func() bool { return c.leader() != nil })
		now := c.leader()
		for i := range 3 {
			c.edit(string(rune('a' + i)))
		}
		rc := now.running().ReloadableConfig()
		rc.TrailingLogs = 0
		testaid.NoError(t, errors.Join(now.running().ReloadConfig(rc), now.running().Snapshot().Error()))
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

// TestMaintain_dropBeginning has no log begin with entry 1, as those of clusters do that an older program founded: an
// agent that gets a part in Raft would begin its list again.
func TestMaintain_dropBeginning(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.edit("x")
		a, list := c.agents[0], c.lists[0]
		testaid.NoError(t, list.AppendLog(1, [][]byte{encodeLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop})}))
		testaid.NoError(t, a.Maintain(t.Context(), []string{a.uid}))
		if first, _, err := list.LogBounds(); err != nil || first == 1 {
			t.Errorf("the log begins with entry %d (%v)", first, err)
		}
		if trailing := a.running().ReloadableConfig().TrailingLogs; trailing == 0 {
			t.Error("later snapshots leave no entries for agents that were away for a moment")
		}
	})
}
