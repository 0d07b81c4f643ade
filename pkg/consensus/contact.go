package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// Replicates reports whether Raft is the writer of this agent's list.
func (c *Consensus) Replicates() bool { return c.list.Meta().Index > 0 }

// Stalled reports whether this agent depends on Raft for changes but has lost contact with the leader.
func (c *Consensus) Stalled() bool {
	r := c.running()
	return r != nil && r.State() != raft.Leader && c.Replicates() && c.silence(r) > c.cfg.Timing.Heartbeat
}

// Overwritten reports whether the last entry applied to the list is missing from Raft's log or was
// replaced. This happens if a voter's disk was rolled back and the voters then reused the index.
func (c *Consensus) Overwritten() bool {
	r, m := c.running(), c.list.Meta()
	if r == nil || m.Index == 0 {
		return false
	}
	var there raft.Log
	err := raftLog{disk: c.list}.GetLog(m.Index, &there)
	return r.LastIndex() < m.Index || err == nil && there.Term != m.Term
}

// silence returns the time since the last contact with a leader, or since Raft started.
func (c *Consensus) silence(r *raft.Raft) time.Duration {
	at := r.LastContact()
	if at.IsZero() {
		c.mu.RLock()
		at = c.started
		c.mu.RUnlock()
	}
	return time.Since(at)
}
