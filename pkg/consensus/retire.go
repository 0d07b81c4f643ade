package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/health"
)

// askPause is the number of ticks between queries to the other voters.
const askPause = 5

// retireIfRemoved takes this agent out of Raft if it is no longer a voter; Raft does not notify
// removed voters. If the leader is silent, or claimed omits this voter, it asks the voters in its own
// configuration. A majority of them must report a newer configuration without this agent. After
// Timing.Replace without a leader, those voters may be gone or removed too, so it asks for a majority
// of claimed instead.
func (c *Consensus) retireIfRemoved(ctx context.Context, claimed []string) error {
	r := c.running()
	if r == nil || r.State() == raft.Leader {
		return nil
	}
	config, err := servers(r)
	if err != nil || len(config) == 0 { // Raft is stopping, or this agent has no part in it
		return nil
	}
	t := c.cfg.Timing
	// claimed also omits an agent that is still waiting for its vote, so only a voter takes the hint.
	hinted := !slices.Contains(claimed, c.uid) && c.votes(r)
	if time.Since(c.asked) < askPause*t.Tick || !hinted && c.silence(r) < 3*t.Heartbeat {
		return nil
	}
	c.asked = time.Now()
	index, err := c.configIndex()
	if err != nil {
		return err
	}
	voters := c.otherVoters(config)
	need := min(health.Majority(len(voters)+1), len(voters)) // with two voters, the other voter is enough
	if len(claimed) > 0 && !slices.Contains(claimed, c.uid) && c.silence(r) >= t.Replace {
		voters, need = claimed, health.Majority(len(claimed))
	}
	if v, ok := c.confirmed(ctx, voters, need, index); ok {
		return c.retire(v)
	}
	return nil
}

// confirmed asks voters for their configurations. ok is true if at least need of them have one that is
// newer than index and omits this agent. v is the oldest such configuration.
func (c *Consensus) confirmed(ctx context.Context, voters []string, need int, index uint64) (v awa.VoterSet, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	answers := c.cfg.Peers.Ask(ctx, true, voters...)
	without := func(self awa.Self) bool {
		return self.Voters != nil && self.Voters.Index > index && !slices.Contains(self.Voters.UIDs, c.uid)
	}
	count := 0
	for _, self := range answers {
		// A voter running d12ac39 reports only its leader, so use that leader's answer.
		if self.Voters == nil {
			at := slices.IndexFunc(answers, func(other awa.Self) bool { return other.UID == self.Leader })
			if at >= 0 {
				self = answers[at]
			}
		}
		if !without(self) {
			continue
		}
		count++
		if v.Index == 0 || self.Voters.Index < v.Index {
			v = *self.Voters
		}
	}
	return v, count > 0 && count >= need
}

// retire makes this agent dormant, because a removed voter would start elections forever. v is a
// confirmed, newer voter set without this agent. Its voters have every entry committed with this
// agent's vote, so the log can be dropped. The snapshots must be dropped, because they may name this
// agent as a voter, even the sole voter. The term and last vote are kept, so that the agent can't vote
// twice.
func (c *Consensus) retire(v awa.VoterSet) error {
	r := c.running()
	if r == nil || slices.Contains(v.UIDs, c.uid) || r.State() == raft.Leader {
		return nil
	}
	if index, err := c.configIndex(); err != nil || v.Index <= index {
		return err // the agent has been added again since v
	}
	if err := c.list.SetVoters(v); err != nil || !c.Replicates() {
		return err
	}
	c.log.Info("stopped being a voter")
	err := keep(c.list, retiredKey, v)
	if err == nil {
		err = c.restart(func() error { return c.drop(v.Index) })
	}
	if err != nil {
		return fmt.Errorf("stop being a voter: %w", err)
	}
	return nil
}

// FollowVoters drops the log of an agent whose disk names it as the sole voter, although the newer
// voter set v has been committed. If the agent is in v it votes, but it does not lead until its log
// has reached v. Raft must be stopped.
func (c *Consensus) FollowVoters(v awa.VoterSet) error {
	v.Term = 0
	err := keep(c.list, retiredKey, v)
	if err == nil { // before the drop: a sole voter without a log would rebuild it
		err = c.list.ResetVoters(v)
	}
	if err == nil {
		err = c.dropNow()
	}
	return err
}

// dropNow drops the log and the snapshots. After a crash, Finish completes the drop.
func (c *Consensus) dropNow() error {
	if err := c.list.SetStable(droppingKey, []byte{1}); err != nil {
		return err
	}
	return c.finishDropping()
}

// drop marks the log and the snapshots for dropping, unless a configuration with an index of at least
// at arrived before Raft stopped.
func (c *Consensus) drop(at uint64) error {
	index, err := c.configIndex()
	if err != nil || index >= at {
		return err
	}
	if err := c.setFloor(); err != nil {
		return err
	}
	return c.list.SetStable(droppingKey, []byte{1})
}

// finishDropping drops the log and the snapshots if they are marked for dropping.
func (c *Consensus) finishDropping() error {
	mark, ok, err := c.list.Stable(droppingKey)
	if err != nil || !ok || len(mark) != 1 || mark[0] != 1 {
		return err
	}
	if err := Forget(c.list, c.cfg.Dir); err != nil {
		return fmt.Errorf("drop the voters' log: %w", err)
	}
	return c.list.SetStable(droppingKey, []byte{0})
}

// configIndex returns the index of the newest configuration in the log or snapshot; raft does not
// expose it. If a configuration in the log omits this agent, the result is one less, so that voters
// with that same configuration can confirm the removal.
func (c *Consensus) configIndex() (uint64, error) {
	snaps, err := openSnapshots(c.list, c.cfg.Dir)
	if err != nil {
		return 0, err
	}
	snapshot, err := snaps.latest()
	if err != nil {
		return 0, err
	}
	newest := snapshot.ConfigurationIndex
	first, last, err := c.list.LogBounds()
	if err != nil {
		return 0, err
	}
	for i := last; i > newest && i >= first; i-- {
		l, ok, err := c.entry(i)
		if err != nil {
			return 0, err
		}
		if ok && l.Type == raft.LogConfiguration {
			if member := func(s raft.Server) bool { return string(s.ID) == c.uid }; !slices.ContainsFunc(
				raft.DecodeConfiguration(l.Data).Servers, member) {
				i--
			}
			return i, nil
		}
	}
	return newest, nil
}
