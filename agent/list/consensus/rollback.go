package consensus

import (
	"context"
	"errors"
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
	if !r.leads() && c.mayCatchUp(r) {
		return false, nil
	}
	return true, c.Restart(func() error {
		// Until Raft stopped, it could receive the newer voters, and acknowledge edits after them.
		if outdated, err := c.outdated(r); err != nil || !outdated {
			return err
		}
		m := c.list.Meta()
		c.log.Warn("the voters have changed without this agent: following them", "voters", c.names(m.Voters))
		return dropOutdatedLog(c.list)
	})
}

// mayCatchUp reports whether an outdated follower can still expect the newer voters from its leader. A log that is
// merely short is late for as long as a leader calls.
func (c *Consensus) mayCatchUp(r *run) bool {
	waited := time.Since(r.upToDateAt)
	if r.LastIndex() < c.list.Meta().Voters.Mark().Since {
		waited = min(waited, r.silence())
	}
	return waited < catchUpTicks*c.cfg.Timing.Tick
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
	if outdated, err := c.outdated(r); outdated || err != nil {
		return ErrNotLeader
	}
	ctx, cancel := context.WithTimeout(ctx, 2*c.cfg.Timing.Heartbeat)
	defer cancel()
	return wait(ctx, func() error { return r.Barrier(c.cfg.Timing.Heartbeat).Error() })
}

// extendWithin is how long Extend waits for a majority to take the list.
const extendWithin = 10 * time.Second

// ErrListChanged means that Extend did nothing, because an edit was decided first.
var ErrListChanged = errors.New("the node list has changed meanwhile")

// Extend adds changes that continue the list from a position, and that the voters have lost. This agent must lead. The
// other voters get the list as a snapshot. Raft's log continues after the index beyond and after the places of the
// changes, so that no agent takes the new entries for old ones.
func (c *Consensus) Extend(ctx context.Context, from awa.Position, changes []awa.Change, beyond uint64) error {
	r := c.run.Load()
	if !r.leads() {
		return ErrNotLeader
	}
	for _, change := range changes {
		beyond = max(beyond, change.Index)
	}
	ctx, cancel := context.WithTimeout(ctx, extendWithin)
	defer cancel()
	if err := r.appending.Acquire(ctx, 1); err != nil {
		return err
	}
	return wait(ctx, func() error {
		defer r.appending.Release(1) // when Raft is done, which can be after ctx has ended
		if err := c.Flush(ctx); err != nil {
			return err
		}
		if c.list.Position() != from {
			return ErrListChanged
		}
		return c.restoreWith(r, changes, beyond)
	})
}

// restoreWith replaces Raft's log with a snapshot of the list and further changes. No edit may be in flight.
func (c *Consensus) restoreWith(r *run, changes []awa.Change, beyond uint64) error {
	term := r.CurrentTerm()
	b, err := load[base](c.list, baseKey)
	if err != nil {
		return err
	}
	content, size, err := openSnapshot(c.list, b, changes)
	if err != nil {
		return fmt.Errorf("write a snapshot: %w", err)
	}
	if r.CurrentTerm() != term { // another leader may have decided edits
		return ErrNotLeader
	}
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: beyond, Size: size}
	return r.Restore(meta, content, c.cfg.Timing.Heartbeat)
}
