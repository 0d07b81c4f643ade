package consensus

import (
	"cmp"
	"fmt"
	"time"
)

// An agent drops its log when it stops being a voter or the log is damaged. A leader later resends the
// log from the start. Early configurations may name the agent as a voter, or the founder as the sole
// voter. If the leader failed at that point, the agent would elect itself and fork the list. So it
// starts no election until its log has caught up. If the leader fails first, the agent drops the
// partial log and forgets the leader; otherwise Raft would refuse to vote for the next leader.

// never is the election timeout of an agent that must not start an election.
const never = 365 * 24 * time.Hour

// mayLead reports whether this agent's log has reached both the end of the log that it dropped and the
// configuration that removed it. snapshot is the end of the newest snapshot.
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

// dropUnfinished drops a partial log if the leader went silent before this agent caught up. It skips
// agents that may lead, because the check reads the log and a leader never gets heartbeats.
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
