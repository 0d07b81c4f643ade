package consensus

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// Raft assumes that no disk goes back in time. After a restore from a snapshot, an agent's log can name voters that
// were replaced long ago, and a leader's list can lack changes that other agents have. This file repairs both. Other
// code hears of the newer voters (List.SetVoters) and fetches the missing changes.

// outdated reports whether this agent has heard of committed voters that are newer than any in its log.
func (c *Consensus) outdated(r *run) (bool, error) {
	m := c.list.Meta()
	switch {
	case m.Index == 0:
		return false, nil
	case r.LastIndex() < m.Voters.Mark().Since:
		return true, nil
	case m.Voters.HasSameVoters(voterSet(0, r.servers())):
		return false, nil
	}
	b, err := load[base](c.list, baseKey)
	if err != nil {
		return false, err
	}
	if m.Voters.HasSameVoters(b.voters()) || b.voters().Mark().After(m.Voters.Mark()) {
		return false, nil
	}
	entry, _, err := readEntry(c.list, m.Voters.Index)
	if entry.Type != raft.LogConfiguration {
		return true, err
	}
	return !m.Voters.HasSameVoters(voterSet(0, raft.DecodeConfiguration(entry.Data).Servers)), err
}

// catchUpTicks is how many ticks an outdated follower waits for its leader to send the newer voters.
const catchUpTicks = 3

// followNewerVoters drops an outdated log, and reports whether it has restarted Raft. The agent then waits for a
// snapshot from the leader of the newer voters, or starts a log if it is their only one.
func (c *Consensus) followNewerVoters(r *run) (restarted bool, err error) {
	if m := c.list.Meta(); m.Index == 0 && m.OnlyVoter() {
		return true, c.Restart(func() error { return nil })
	}
	if outdated, err := c.outdated(r); err != nil || !outdated {
		r.upToDateAt = time.Now()
		return false, err
	}
	if !r.leads() && time.Since(r.upToDateAt) < catchUpTicks*c.cfg.Timing.Tick {
		return false, nil
	}
	return true, c.Restart(func() error {
		m := c.list.Meta()
		c.log.Warn("the voters have changed without this agent: following them", "voters", c.names(m.Voters))
		return dropOutdatedLog(c.list)
	})
}

// dropOutdatedLog ends Raft's writing of the list, and forgets the log. Raft must be stopped.
//
// The end of this log is not recorded in base.Dropped: after a rollback it can be later than the log of every rightful
// candidate, and this agent would never vote. Its committed entries all precede the newer voters; see mayVote.
func dropOutdatedLog(list List) error {
	m := list.Meta()
	b, err := load[base](list, baseKey)
	if err != nil {
		return err
	}
	if err := list.SetPlace(0, 0, m.Voters); err != nil {
		return err
	}
	if err := list.DeleteLog(0, math.MaxUint64); err != nil {
		return err
	}
	return base{History: b.History, Dropped: b.Dropped}.save(list)
}

func (c *Consensus) names(v awa.VoterSet) (names []string) {
	for _, uid := range v.UIDs {
		names = append(names, c.cfg.Name(uid))
	}
	return names
}

// BecomeSoleVoter makes this agent the only voter of its history. Call it only if no voter has a log that reaches the
// present voters, so that they can never elect a leader.
func (c *Consensus) BecomeSoleVoter() error {
	return c.Restart(func() error { return c.list.SetPlace(0, 0, soleVoterSet(c.list.Meta())) })
}

// Flush returns when the list has all that the voters have committed. It fails unless a majority confirms that this
// agent leads.
func (c *Consensus) Flush(ctx context.Context) error {
	r := c.run.Load()
	if !r.leads() {
		return ErrNotLeader
	}
	ctx, cancel := context.WithTimeout(ctx, 2*c.cfg.Timing.Heartbeat)
	defer cancel()
	return wait(ctx, func() error { return r.Barrier(c.cfg.Timing.Heartbeat).Error() })
}

// extendWithin is how long Extend waits for a majority to take the list.
const extendWithin = 10 * time.Second

// Extend adds changes that continue the list, and that the voters have lost. This agent must lead, and decide nothing
// meanwhile. The other voters get the list as a snapshot. Raft's log continues after the index beyond and after
// the places of the changes, so that no agent takes the new entries for old ones.
func (c *Consensus) Extend(ctx context.Context, changes []awa.Change, beyond uint64) error {
	r := c.run.Load()
	if !r.leads() {
		return ErrNotLeader
	}
	b, err := load[base](c.list, baseKey)
	if err != nil {
		return err
	}
	var content bytes.Buffer
	if err := writeSnapshot(&content, c.list, b, changes); err != nil {
		return fmt.Errorf("write a snapshot: %w", err)
	}
	for _, change := range changes {
		beyond = max(beyond, change.Index)
	}
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: beyond, Size: int64(content.Len())}
	ctx, cancel := context.WithTimeout(ctx, extendWithin)
	defer cancel()
	return wait(ctx, func() error { return r.Restore(meta, &content, c.cfg.Timing.Heartbeat) })
}
