package consensus

import (
	"context"

	"github.com/hashicorp/raft"
)

// Maintain does this agent's periodic Raft housekeeping. Call it once per tick, even while Raft is
// stopped. claimed lists the voters according to the agent that claims to lead.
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

// dropBeginning replaces a log that starts at entry 1 with a snapshot. Clusters founded by an older
// release have such a log. An agent that received it would rebuild the list from scratch, whereas a
// snapshot delivers the whole list at once.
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

// recoverDisk gives up the leadership while the disk is unwritable. When the disk recovers, it
// restarts Raft, because after a failed append Raft's view of its log may differ from the disk.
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

// noteLevel records that this agent's log has caught up with all voters that answer, so that it no
// longer has to ask them before it votes. The agent must lead or have heard from a leader.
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

// pace halves the heartbeat rate that raft derives from the election timeout. A leader then sends
// heartbeats 1/5 to 2/5 of the timeout apart, which costs a third less when idle. An agent that must
// not lead keeps the timeout never.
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

// forgetOldEnd restarts Raft after the leader's snapshot has replaced a log that extended past it.
// Raft deletes that log but remembers its last index, so it would forever reject the entries after the
// snapshot.
func (c *Consensus) forgetOldEnd() error {
	c.mu.RLock()
	r, guard := c.raft, c.guard
	c.mu.RUnlock()
	if r == nil || r.State() == raft.Leader {
		return nil
	}
	end := r.LastIndex() // read first, because the disk is never behind it
	_, last, err := c.list.LogBounds()
	if err != nil || end <= max(last, guard.snapshot().index) {
		return err
	}
	return c.restart(func() error { return nil })
}
