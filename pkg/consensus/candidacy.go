package consensus

import (
	"cmp"
	"fmt"
	"time"
)

// An agent that lost its vote has dropped its log, and so has one whose log was damaged. The leader
// then sends it everything from the beginning, and the first configurations may name it as a voter,
// the founder even as the only one. If the leader fell silent just then, the agent would elect itself
// and lead a list of its own. So it does not stand for election before its log has come as far
// again. When the leader falls silent before, the agent drops what it has got and forgets the leader,
// or Raft would refuse its vote to the next one.

// never is how long Raft waits for a leader on an agent that must not stand for election.
const never = 365 * 24 * time.Hour

// mayLead reports whether this agent's log has come as far as the one that it dropped, and to the
// voters that took its vote. snapshot is where the newest snapshot ends.
func (c *Consensus) mayLead(snapshot place) (bool, error) {
	lost, err := retired(c.list)
	if err != nil {
		return false, err
	}
	if index, err := c.configIndex(); err != nil || index < lost.Index {
		return false, err
	}
	dropped, err := floor(c.list)
	if err != nil || dropped == (place{}) {
		return true, err
	}
	end, err := c.logEnd()
	return !dropped.after(cmp.Or(end, snapshot)), err
}

// dropUnfinished drops what a leader has sent that fell silent before this agent may lead. One that
// may lead has no reason to look, which means to read the log; and a leader hears from no other.
func (c *Consensus) dropUnfinished() error {
	r := c.running()
	if r == nil || r.ReloadableConfig().HeartbeatTimeout != never || c.silence(r) < 3*c.cfg.Timing.Heartbeat {
		return nil
	}
	_, leader := r.LeaderWithID()
	if all, err := servers(r); err != nil || len(all) == 0 && leader == "" { // there is nothing to drop
		return nil
	}
	if may, err := c.mayLead(c.guard.snapshot()); err != nil || may {
		return err
	}
	c.log.Info("the leader fell silent before it had sent all of its log")
	err := c.restart(func() error {
		voters, err := retired(c.list)
		if err != nil {
			return err
		}
		return c.FollowVoters(voters)
	})
	if err != nil {
		return fmt.Errorf("drop an unfinished log: %w", err)
	}
	return nil
}
