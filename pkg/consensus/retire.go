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

// askPause is how many ticks pass between two questions to the other voters.
const askPause = 5

// retireIfRemoved lets this agent drop its part in Raft when it lost its vote: nobody
// tells a removed voter so by Raft. A leader that is silent, and to a voter a hint from
// anybody, is the reason to ask the voters of the configuration that it holds. A majority
// of them must say that there is a newer one without it. After a minute without a leader they may be gone, or were
// removed with this agent: then a majority of the voters of now must say so.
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
	// To an agent that is about to become a voter everybody says so.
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
	need := min(health.Majority(len(voters)+1), len(voters)) // of two voters the other one alone
	if len(claimed) > 0 && !slices.Contains(claimed, c.uid) && c.silence(r) >= t.Replace {
		voters, need = claimed, health.Majority(len(claimed))
	}
	if v, ok := c.confirmed(ctx, voters, need, index); ok {
		return c.retire(v)
	}
	return nil
}

// confirmed asks voters for theirs. ok is true when as many as are needed have a newer configuration than the one
// with an index, without this agent; v is the oldest of those.
func (c *Consensus) confirmed(ctx context.Context, voters []string, need int, index uint64) (v awa.VoterSet, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	answers := c.cfg.Peers.Ask(ctx, true, voters...)
	without := func(self awa.Self) bool {
		return self.Voters != nil && self.Voters.Index > index && !slices.Contains(self.Voters.UIDs, c.uid)
	}
	count := 0
	for _, self := range answers {
		// A voter of d12ac39 names only the leader: it stands behind what
		// that one says.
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

// retire makes this agent dormant again when v, voters that a majority of those in Raft's
// own configuration says were agreed on after it, are without this agent: a removed voter
// would stand for election for ever. Whatever was agreed on with its vote is held by the
// voters of v, so the log may go; and the snapshots must, because they may name this agent
// as a voter, the founder's even as the only one. The term and the vote are kept, so that
// no vote can be given twice.
func (c *Consensus) retire(v awa.VoterSet) error {
	r := c.running()
	if r == nil || slices.Contains(v.UIDs, c.uid) || r.State() == raft.Leader {
		return nil
	}
	if index, err := c.configIndex(); err != nil || v.Index <= index {
		return err // it got a vote since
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

// FollowVoters lets this agent, which was the only voter as far as its disk knows, drop its log, because others
// were agreed on since. It may be one of them, and then votes; but it does not lead before its log has come as
// far as they have. Raft must be stopped.
func (c *Consensus) FollowVoters(v awa.VoterSet) error {
	v.Term = 0
	err := keep(c.list, retiredKey, v)
	if err == nil { // first: an only voter that has no log creates one
		err = c.list.ResetVoters(v)
	}
	if err == nil {
		err = c.dropNow()
	}
	return err
}

// dropNow drops the log and the snapshots, and continues with that after a crash.
func (c *Consensus) dropNow() error {
	if err := c.list.SetStable(droppingKey, []byte{1}); err != nil {
		return err
	}
	return c.finishDropping()
}

// drop decides that the log and the snapshots go, unless a configuration from
// at on came in until Raft was stopped.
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

// finishDropping drops the log and the snapshots when that was decided.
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

// configIndex finds the index of the newest configuration that this agent
// holds, in the log or in the snapshot; raft does not return it. Where that one is without this agent it is the
// index before: then others need not know a newer one to confirm it.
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
