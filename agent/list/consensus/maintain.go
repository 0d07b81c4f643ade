package consensus

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
)

// Maintain does this agent's periodic Raft housekeeping. Call it once per tick, even while Raft is
// stopped. claimed lists the voters according to the agent that claims to lead.
func (c *Consensus) Maintain(ctx context.Context, claimed []string) error {
	r := c.run.Load()
	recovered := c.Disk.probe()
	if r == nil || c.sidelined(r) {
		return nil
	}
	restarted, err := c.followNewerVoters(r)
	if restarted || err != nil {
		return err
	}
	c.noteCaughtUp(r)
	if r.leads() {
		if c.Disk.Condition().Code != "" {
			c.HandOver("")
		}
		return nil
	}
	isMistaken, err := c.remembersDeletedEntries(r)
	if err != nil {
		return err
	}
	if recovered || isMistaken {
		return c.Restart(func() error { return nil })
	}
	return c.retireIfRemoved(ctx, r, claimed)
}

// sidelined reports whether the other voters continue without this agent because its disk is unusable.
// Raft's state is then out of date, and may still say that this agent leads. A sole voter is never sidelined.
func (c *Consensus) sidelined(r *run) bool {
	return c.isDiskUnusable() && !slices.Equal(r.voters(), []string{c.uid})
}

// isDiskUnusable reports whether the disk hangs, or is known to be read-only or to have failed.
func (c *Consensus) isDiskUnusable() bool {
	return c.Disk.hangs() || (c.cfg.DiskFault != nil && c.cfg.DiskFault() == awa.DiskReadOnly)
}
