package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// Replicates reports whether Raft writes this agent's list, and nobody else does.
func (c *Consensus) Replicates() bool { return c.list.Meta().Index > 0 }

// Stalled reports whether Raft alone brings this agent the list, and no leader is heard
// that would.
func (c *Consensus) Stalled() bool {
	r := c.running()
	return r != nil && r.State() != raft.Leader && c.Replicates() && c.silence(r) > c.cfg.Timing.Heartbeat
}

// Overwritten reports whether the list has an edit in whose place Raft's log has another entry or none. The other voters
// decided that place again, because the disk of one was put back to an older copy.
func (c *Consensus) Overwritten() bool {
	r, m := c.running(), c.list.Meta()
	if r == nil || m.Index == 0 {
		return false
	}
	var there raft.Log
	err := raftLog{disk: c.list}.GetLog(m.Index, &there)
	return r.LastIndex() < m.Index || err == nil && there.Term != m.Term
}

// silence returns how long no leader was heard.
func (c *Consensus) silence(r *raft.Raft) time.Duration {
	at := r.LastContact()
	if at.IsZero() {
		c.mu.RLock()
		at = c.started
		c.mu.RUnlock()
	}
	return time.Since(at)
}
