package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// reconcile replaces this agent's node list with another agent's if the two conflict and the other wins, because its
// history wins or because it is the leader's.
func (r *Replica) reconcile(ctx context.Context) error {
	own := ownList(r.list)
	otherHistories := r.otherLists(func(l peerList) bool { return !l.sameHistory(own) })
	if tried, err := r.followHistory(ctx, otherHistories); tried || err != nil {
		return err
	}
	leader := r.Leader()
	var conflict awa.Condition
	diverged := func(l peerList) bool { return r.compareLists(l) == awa.Diverged }
	leaderList, leaderDiffers := r.otherListOf(leader)
	switch {
	case leader == "":
		if len(r.otherLists(diverged)) > 0 {
			conflict = r.noLeaderConflictCondition()
		}
	case leader == r.uid:
		if r.raft.Overwritten() && len(r.otherLists(diverged)) > 0 {
			r.log.Warn("node list conflicts with the other voters: handing over leadership")
			r.HandOver()
		}
	case leaderDiffers && r.mayConflict(leaderList):
		// The diverged local list may lack the leader, so fall back to the address that the leader reported.
		addr := cmp.Or(r.addrOf(leader), leaderList.addr)
		if tried, err := r.followLeader(ctx, leader, addr); tried || err != nil {
			return err
		}
	}
	r.swapCondition(&r.conflictCondition, conflict)
	return nil
}

// mayConflict reports whether a list has diverged from ours, or is longer and so can't be compared here.
func (r *Replica) mayConflict(l peerList) bool {
	return r.compareLists(l) == awa.Diverged || l.State > r.list.State()
}

// followLeader switches to the leader's list if the two lists conflict.
func (r *Replica) followLeader(ctx context.Context, uid, addr string) (tried bool, err error) {
	self, err := r.ping(ctx, addr)
	if err != nil {
		return false, nil
	}
	stillLeads := self.UID == uid && self.Leader == uid
	if !stillLeads || !r.isOwnHistory(self.Cluster, self.History) {
		return false, nil
	}
	// Don't follow a leader with outdated voters. It must step down.
	if r.newestVoters().Mark().After(self.VoterSet().Mark()) {
		return false, nil
	}
	// If the leader's list is longer, only the leader can compare the digests, so ask it.
	if r.Compare(self) != awa.Diverged {
		if _, err := r.fetchOneChange(ctx, addr, r.list.Position()); !errors.Is(err, awa.ErrDiverged) {
			return false, nil
		}
	}
	why := r.switchingCondition(awa.Diverged, "the node list of %s conflicts with the leader's (%s at %s)", r.ownName(),
		self.Name, addr)
	return true, r.rebase(ctx, addr, self, why)
}

// isAlone reports whether this agent's list has no other node, as in a new cluster.
func (r *Replica) isAlone() bool { return r.list.Len() <= 1 && hasOnlyAgent(r.list.Nodes(), r.uid) }

// hasOnlyAgent reports whether nodes is empty or has only the agent with uid.
func hasOnlyAgent(nodes []awa.Node, uid string) bool {
	if len(nodes) == 0 {
		return true
	}
	return len(nodes) == 1 && nodes[0].UID == uid
}

// rebase switches to the list of the agent at addr. It saves this agent's changes after the common prefix to a file,
// and drops them. If either list is replaced meanwhile, or the file can't be written, it drops nothing and pauses, and
// the next reconcile retries. This agent reports the condition why until the switch succeeds.
func (r *Replica) rebase(ctx context.Context, addr string, to awa.Self, why awa.Condition) error {
	r.swapCondition(&r.conflictCondition, why)
	compared := r.list.Position()
	at, failed := r.commonPrefix(ctx, addr, to)
	if failed == nil {
		// Raft is stopped, so that no edit is committed during the switch.
		err := r.raft.Restart(func() error {
			// Meanwhile, an edit may have added a node, or a leader's snapshot may have replaced the list.
			mayLeave := to.Cluster == r.list.Meta().Cluster || r.isAlone()
			if !mayLeave || !r.hasPrefix(compared) {
				return nil
			}
			// Our list has grown since the comparison, and the other list may have the new changes too.
			if at >= compared.State && r.list.State() > at {
				at, failed = r.commonPrefix(ctx, addr, to)
			}
			if failed == nil {
				failed = r.switchTo(at, to, why.Detail)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if failed != nil {
		r.raft.Disk.Failed(failed)
		r.swapCondition(&r.conflictCondition, switchFailedCondition(why, failed))
		r.log.Error("can't switch to another node list, trying again", "from", addr, "error", failed)
		backoff.Wait(ctx, 4*r.cfg.Timing.Tick)
		return nil
	}
	r.mu.Lock()
	r.peers.updateAll(time.Now(), func(p *peer) { // these fields refer to the old list
		p.answer.leader = ""
		p.answer.voters = awa.VoterSet{}
		p.otherAddr = ""
	})
	r.leaderKnownSince = time.Now()
	r.leaderKnownUntil = time.Now()
	r.conflictCondition = awa.Condition{}
	r.mayHaveNewerPeer = true
	r.mu.Unlock()
	r.resetUnheardAgentsPing()
	r.RecordAnswer(addr, to) // that agent may have more changes to fetch
	return nil
}

// hasPrefix reports whether the list still has all changes up to a position that it once had.
func (r *Replica) hasPrefix(earlier awa.Position) bool {
	digest, found, err := r.list.DigestAt(earlier.State)
	if err != nil {
		// Go on with the switch of lists, which then reports the read error.
		return true
	}
	return found && digest == earlier.Digest
}

// switchTo truncates the list to the state at, and gives it the cluster, history and voters of the agent whose ping
// answer is to. Raft must be stopped.
func (r *Replica) switchTo(at uint64, to awa.Self, why string) error {
	m := awa.Meta{Cluster: to.Cluster, History: to.History, Voters: to.VoterSet()}
	if to.Fork != nil {
		m.Fork = *to.Fork
	}
	m.Voters.Term = 0
	if err := r.list.Rebase(r.list.State(), at, m, why); err != nil {
		return err
	}
	r.log.Info("switched to another node list", "why", why, "cluster", to.Cluster, "history", to.History, "state", at)
	return nil
}

// fetchOneChange requests one change after at, to find out whether the other list continues from that position.
func (r *Replica) fetchOneChange(ctx context.Context, addr string, at awa.Position) (awa.ChangeSet, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return r.cfg.Peers.Fetch(ctx, addr, at, 1)
}

// commonPrefix returns the highest state up to which the local list and the list at addr are equal.
func (r *Replica) commonPrefix(ctx context.Context, addr string, to awa.Self) (uint64, error) {
	low, high := uint64(0), min(r.list.State(), to.State)
	if to.Cluster != r.list.Meta().Cluster {
		return 0, nil
	}
	for first := true; low < high; first = false {
		at := (low + high + 1) / 2
		if first {
			at = high // usually one list is a prefix of the other
		}
		digest, found, err := r.list.DigestAt(at)
		if err == nil && !found {
			err = fmt.Errorf("the list has no change %d any more", at)
		}
		if err != nil {
			return 0, err
		}
		set, err := r.fetchOneChange(ctx, addr, awa.Position{State: at, Digest: digest})
		switch {
		case errors.Is(err, awa.ErrDiverged):
			high = at - 1
		case err != nil:
			return 0, err
		case set.Cluster != to.Cluster || set.History != to.History:
			return 0, fmt.Errorf("the other agent has switched to node list %s", set.History)
		default:
			low = at
		}
	}
	return low, nil
}
