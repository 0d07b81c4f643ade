package consensus

import (
	"context"

	"github.com/hashicorp/raft"
)

// Maintain looks after this agent's own part in Raft. It is to be called once a tick,
// also while Raft is stopped. claimed are the voters of the agent that is said to lead.
func (c *Consensus) Maintain(ctx context.Context, claimed []string) error {
	if err := c.recoverDisk(); err != nil {
		return err
	}
	if err := c.retireIfRemoved(ctx, claimed); err != nil {
		return err
	}
	if err := c.dropUnfinished(); err != nil {
		return err
	}
	c.noteLevel()
	if err := c.pace(); err != nil {
		return err
	}
	if err := c.forgetOldEnd(); err != nil {
		return err
	}
	return c.dropBeginning()
}

// dropBeginning has a snapshot take the place of a log that begins with entry 1, as that of a cluster does which
// an older program founded. An agent that gets that log from its beginning would make the list again from nothing; a
// snapshot brings it whole.
func (c *Consensus) dropBeginning() error {
	r := c.running()
	first, _, err := c.list.LogBounds()
	if err != nil || first != 1 || r == nil || r.AppliedIndex() == 0 {
		return err
	}
	rc := r.ReloadableConfig()
	all := rc
	all.TrailingLogs = 0
	if err := r.ReloadConfig(all); err != nil {
		return err
	}
	if err := within(stopWithin, r.Snapshot().Error); err != nil {
		c.log.Info("can't make a snapshot, trying again", "error", err)
	}
	return r.ReloadConfig(rc)
}

// recoverDisk hands the leadership over while the disk takes no writes. Once it does
// again, Raft is restarted: an append that failed may have left it with another idea of
// its log than what is on the disk.
func (c *Consensus) recoverDisk() error {
	again := c.Disk.probe()
	switch {
	case again && !c.IsLeader():
		return c.restart(func() error { return nil })
	case c.Disk.Condition().Code != "" && c.IsLeader():
		c.HandOver("")
	}
	return nil
}

// noteLevel notes when this agent's log has come as far as those of the other voters
// that answer, so that it need not ask them before it votes any more. It counts as level
// once it leads, or hears from a leader and lacks nothing.
func (c *Consensus) noteLevel() {
	r := c.running()
	c.mu.RLock()
	guard := c.guard
	c.mu.RUnlock()
	if r == nil || guard == nil || guard.level.Load() || !c.votes(r) {
		return
	}
	term, index := c.Last()
	if r.LastContact().IsZero() && !c.IsLeader() || c.furthest("").after(place{term, index}) {
		return
	}
	guard.level.Store(true)
}

// pace lets a leader send its heartbeats at half the rate that raft derives from the
// time after which the others stand for election: a fifth to two fifths of that time
// apart, which costs a third less when idle. An agent that must not lead waits for ever.
func (c *Consensus) pace() error {
	r := c.running()
	if r == nil {
		return nil
	}
	timeout := c.cfg.Timing.Heartbeat
	rc := r.ReloadableConfig()
	if r.State() == raft.Leader {
		timeout *= 2
	} else if rc.HeartbeatTimeout == never {
		if all, err := servers(r); err != nil || len(all) == 0 { // it has no part in Raft
			return nil
		}
		if may, err := c.mayLead(c.guard.snapshot()); err != nil || !may {
			return err
		}
	}
	if rc.HeartbeatTimeout == timeout {
		return nil
	}
	rc.HeartbeatTimeout, rc.ElectionTimeout = timeout, timeout
	if err := r.ReloadConfig(rc); err != nil {
		c.log.Info("can't change the heartbeat rate", "error", err)
	}
	return nil
}

// forgetOldEnd restarts Raft after a snapshot of the leader's has replaced a log that went on behind it: Raft drops the
// log then and continues with its old end, so that it refuses what follows the snapshot, and gets that again for ever.
func (c *Consensus) forgetOldEnd() error {
	c.mu.RLock()
	r, guard := c.raft, c.guard
	c.mu.RUnlock()
	if r == nil || r.State() == raft.Leader {
		return nil
	}
	end := r.LastIndex() // first: the disk is never behind it
	_, last, err := c.list.LogBounds()
	if err != nil || end <= max(last, guard.snapshot().index) {
		return err
	}
	return c.restart(func() error { return nil })
}
