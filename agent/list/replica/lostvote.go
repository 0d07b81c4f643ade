package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/awa"
)

// A cluster of one or two agents has one voter, and so does a larger cluster in its first seconds. If
// that server is reinstalled, no agent has a vote. The reinstalled agent then makes itself the sole
// voter of a new history with the longest list, like awa-agent recover, and the other agents follow
// it.
//
// The vote counts as lost once all of the following have been true for lostVoteDelay:
//
//   - This agent is not on the list, but a node has its name and another uid: the predecessor.
//   - Other agents that ping that node reach this agent. This rules out a wrong my_host or port.
//     (An agent on a copy of the predecessor's data would have its uid.)
//   - All other listed agents answer, which requires the cluster key. None has a vote or a longer
//     list, so only the predecessor can have had a vote.
//   - The predecessor sends no requests to this agent, so it has not moved to another address.
//
// Two agents can't take the lost vote at the same time, because each needs an answer from the other agent under its
// listed uid.
//
// A reinstalled agent takes no vote if there were two voters, as there are briefly on the way from one to three: the
// second voter's log may have more edits than its list. That case needs awa-agent recover.
//
// The predecessor's disk may come back, for example if a volume was not mounted. That agent then has
// the earlier history, so it saves its conflicting changes to a file and follows.
//
// The agents that answer may all be unaware of a later change of voters. So the new history is abandoned if newer
// voters return and elect a leader.

// lostVoteDelay is how long the sole vote must look lost before this agent takes it. It is longer than the sweep
// interval, so that any agent that is missing from a stale list has sent a request by then, which triggers a sync.
const lostVoteDelay = 6 * time.Second

// takeLostVote makes this agent the sole voter of a new history if its server was the sole voter before it was
// reinstalled.
func (r *Replica) takeLostVote(ctx context.Context) error {
	predecessor, ok := r.predecessor()
	if !ok || !r.isSoleVoteLost(ctx, predecessor) {
		r.voteLostAt = time.Time{}
		return nil
	}
	r.voteLostAt = cmp.Or(r.voteLostAt, time.Now())
	if time.Since(r.voteLostAt) < lostVoteDelay {
		return nil
	}
	lost := awa.VoterSet{UIDs: []string{predecessor.UID}, Since: r.newestVoters().Mark().Since}
	return r.raft.Restart(func() error {
		history, err := consensus.ReplaceVoters(r.list, lost)
		if errors.Is(err, awa.ErrConflict) { // the list has just changed
			return nil
		}
		if err != nil {
			return fmt.Errorf("become the only voter: %w", err)
		}
		r.log.Warn("this server had the only vote, and took it again after a reinstall",
			"node", predecessor.Name, "old_uid", predecessor.UID, "history", history, "state", r.list.State())
		return nil
	})
}

// predecessor returns the node with this agent's name and another uid, if this agent is unlisted, there
// is no leader, and no other agent is known to vote.
func (r *Replica) predecessor() (n awa.Node, ok bool) {
	if _, listed := r.list.Agent(r.uid); listed || r.Leader() != "" {
		return n, false
	}
	nodes := r.list.Agents()
	i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.Key() == r.cfg.Node().Key() })
	if i < 0 || len(without(r.Voters(), nodes[i].UID)) > 0 {
		return n, false
	}
	return nodes[i], true
}

// isSoleVoteLost reports whether this agent currently appears to have replaced the sole voter.
func (r *Replica) isSoleVoteLost(ctx context.Context, predecessor awa.Node) bool {
	if r.peer(predecessor.UID).callerAddr(time.Now()) != "" || r.isCalling(predecessor.UID) {
		return false
	}
	var others []string
	for _, n := range r.otherAgents() {
		if n.UID != predecessor.UID {
			others = append(others, n.UID)
		}
	}
	answers := r.pingAgents(ctx, true, others...)
	if len(others) == 0 || len(answers) < len(others) || slices.ContainsFunc(answers, r.mayVote) {
		return false
	}
	probed := r.probeFromOthers(ctx, predecessor)
	allReachUs := !slices.ContainsFunc(probed, func(p probeResult) bool { return !p.thisProcessAnswered })
	return len(probed) > 0 && allReachUs
}

// mayVote reports whether the agent of a ping answer may be a voter, or has a longer list than ours. An agent that has
// a Raft log but reports voters without itself is not a voter.
func (r *Replica) mayVote(self awa.Self) bool {
	votes := self.LogIndex > 0
	if self.Voters != nil {
		votes = slices.Contains(self.Voters.UIDs, self.UID)
	}
	return votes || self.State > r.list.State()
}

// takeRolledBackVotes makes this agent the sole voter if all voters were restored from snapshots taken before they
// became voters. They know from another agent that they are voters, but none has the Raft log to win an election. All
// voters must answer, so that the voter with the lowest uid can act alone. It then fetches the longest list, like any
// leader.
func (r *Replica) takeRolledBackVotes(ctx context.Context) error {
	if !r.votersRolledBack(ctx) {
		r.rolledBackAt = time.Time{}
		return nil
	}
	r.rolledBackAt = cmp.Or(r.rolledBackAt, time.Now())
	if time.Since(r.rolledBackAt) < lostVoteDelay {
		return nil
	}
	r.log.Warn("all voters were rolled back: becoming the only voter", "state", r.list.State())
	return r.raft.BecomeSoleVoter()
}

// votersRolledBack reports whether this agent is the voter with the lowest uid, and no voter's Raft log reaches the
// entry that made it a voter.
func (r *Replica) votersRolledBack(ctx context.Context) bool {
	voters := r.list.Meta().Voters
	isFirst := len(voters.UIDs) > 1 && slices.Min(voters.UIDs) == r.uid
	if !isFirst || r.raft.Held() || r.Leaderless() <= awa.MaxElectionTime {
		return false
	}
	mayBeElected := func(self awa.Self) bool {
		return self.LogIndex >= voters.Mark().Since || self.VoterSet().Mark().After(voters.Mark())
	}
	if mayBeElected(r.describeSelf()) {
		return false
	}
	answers := r.pingAgents(ctx, true, voters.UIDs...)
	return len(answers) == len(voters.UIDs)-1 && !slices.ContainsFunc(answers, mayBeElected)
}
