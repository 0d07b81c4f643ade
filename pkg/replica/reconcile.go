package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/consensus"
	"are-we-alive/pkg/health"
)

// reconcile acts on the differences that observe recorded. The agent switches to a later history,
// returns to an earlier history if its own was unnecessary, or follows the leader if their lists
// conflict. reconcile must not run concurrently with Consensus.Maintain, which also restarts Raft.
func (r *Replica) reconcile(ctx context.Context) error {
	if !r.metHistory.Swap(false) && time.Since(r.reconciled) < 5*r.cfg.Timing.Tick {
		return nil
	}
	r.reconciled = time.Now()
	all := r.currentDifferences()
	if err := r.rememberEpochs(all); err != nil {
		return err
	}
	history := r.list.Meta().History
	contradicted, later := r.mayDiverge.Swap(false), false
	needless := map[awa.History]bool{} // by later history: whether it was unnecessary
	for _, d := range all {
		var done bool
		var err error
		switch {
		case d.code == awa.Diverged:
			contradicted = true
		case d.addr == "": // nobody to follow
		case d.code == awa.OtherHistory && d.history.Epoch > history.Epoch:
			if _, asked := needless[d.history]; !asked {
				needless[d.history] = r.outlasts(ctx, d.history)
			}
			if !needless[d.history] {
				later = true
				done, err = r.followHistory(ctx, d)
			}
		case d.code == awa.OtherHistory && d.history.Epoch < history.Epoch && history.IsDoubtful():
			done, err = r.returnTo(ctx, d)
		case d.code == awa.OtherCluster && r.alone():
			done, err = r.leaveCluster(ctx, d)
		}
		if done || err != nil {
			return err
		}
	}
	switch {
	case later: // followHistory has set the condition
		return nil
	case contradicted && !r.IsLeader():
		return r.followLeader(ctx, all)
	case contradicted && r.raft.Overwritten():
		r.log.Warn("this leader's node list contradicts the other voters': handing over")
		r.HandOver()
	}
	r.setOwn("", "")
	return nil
}

// rememberEpochs keeps the highest epoch of the histories that others follow.
func (r *Replica) rememberEpochs(all map[string]difference) error {
	highest := uint64(0)
	for _, d := range all {
		if d.code == awa.OtherHistory {
			highest = max(highest, d.history.Epoch)
		}
	}
	return r.list.SetEpoch(highest) // writes only if the epoch is higher
}

// outlasts reports whether a later history was unnecessary because our history never lacked a leader,
// according to this agent or a voter.
func (r *Replica) outlasts(ctx context.Context, later awa.History) bool {
	if !later.IsDoubtful() {
		return false
	}
	return later.GivesWay(r.ledFor(), time.Now()) || slices.ContainsFunc(
		r.ask(ctx, r.list.Meta().Voters.UIDs...), func(self awa.Self) bool { return gaveWay(later, self) })
}

// gaveWay reports whether history later was unnecessary, according to an agent of an earlier history.
func gaveWay(later awa.History, self awa.Self) bool {
	return later.GivesWay(time.Duration(self.Led)*time.Second, time.Now())
}

// returnTo switches this agent to an earlier history that has a leader, if its own history was
// unnecessary or has no leader.
func (r *Replica) returnTo(ctx context.Context, d difference) (done bool, err error) {
	self, err := r.ping(ctx, d.addr)
	m := r.list.Meta()
	if err != nil || self.Cluster != m.Cluster || self.History.Epoch >= m.History.Epoch || self.Digest == (awa.Digest{}) ||
		self.Leader == "" || !gaveWay(m.History, self) && r.Leaderless() <= health.ElectionMost {
		return false, nil
	}
	return r.rebase(ctx, d.addr, self, fmt.Sprintf("awa-agent recover made list %s without need: list %s has a "+
		"leader, according to agent %s at %s", m.History, self.History, self.Name, d.addr))
}

// followHistory lets this agent follow a later history of its cluster.
func (r *Replica) followHistory(ctx context.Context, d difference) (done bool, err error) {
	self, err := r.ping(ctx, d.addr)
	m := r.list.Meta()
	if err != nil || self.Cluster != m.Cluster || self.History.Epoch <= m.History.Epoch || self.Digest == (awa.Digest{}) ||
		self.Leader == "" && self.History.IsDoubtful() { // its founder, the sole voter, may have switched back
		return false, nil // the agent has switched since, or its release has no digests
	}
	r.setOwn(awa.OtherHistory, "%s has the recovered node list %s: switching to it from %s",
		cmp.Or(self.Name, d.addr), self.History, m.History)
	return r.rebase(ctx, d.addr, self, fmt.Sprintf("agent %s at %s has the recovered node list %s", self.Name, d.addr,
		self.History))
}

// followLeader switches to the leader's list if the two lists conflict. The local list may have
// another node in the leader's place.
func (r *Replica) followLeader(ctx context.Context, differences map[string]difference) error {
	uid := r.Leader()
	addr, _ := r.addr(uid)
	if addr = cmp.Or(addr, differences[uid].addr); addr == "" {
		r.setOwn(awa.Diverged, "the node list conflicts with another agent, and there is no leader to decide")
		return nil
	}
	self, err := r.ping(ctx, addr)
	m := r.list.Meta()
	if err != nil || self.UID != uid || self.Leader != uid || self.Cluster != m.Cluster || self.History != m.History ||
		self.Digest == (awa.Digest{}) {
		return nil // retry after the next ping
	}
	if r.Compare(self) != awa.Diverged {
		// If the leader is ahead, only the leader can compare the digests.
		if _, err := r.fetch(ctx, addr, r.list.Position()); !errors.Is(err, awa.ErrDiverged) {
			r.setOwn("", "")
			return nil
		}
	}
	r.setOwn(awa.Diverged, "the node list conflicts with the leader %s: saving the conflicting changes to a file", self.Name)
	_, err = r.rebase(ctx, addr, self, fmt.Sprintf("the node list contradicted the leader's (%s at %s)", self.Name, addr))
	return err
}

// alone reports whether this agent's list has no other node, as in a new cluster.
func (r *Replica) alone() bool { return holdsOnly(r.list.Nodes(), r.uid) }

// holdsOnly reports whether nodes is empty or has only the agent with uid.
func holdsOnly(nodes []awa.Node, uid string) bool {
	return len(nodes) == 0 || len(nodes) == 1 && nodes[0].UID == uid
}

// leaveCluster handles a founder that lost its disk and created a second cluster because its
// configuration still says first. It rejoins the original cluster, whose agents still call it. If both
// clusters are new and empty, the lower cluster id wins.
func (r *Replica) leaveCluster(ctx context.Context, d difference) (done bool, err error) {
	self, err := r.ping(ctx, d.addr)
	m := r.list.Meta()
	if err != nil || self.Cluster == "" || self.Cluster == m.Cluster || self.Digest == (awa.Digest{}) {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	set, err := r.cfg.Peers.NodesOf(ctx, d.addr)
	if err != nil || set.Cluster != self.Cluster {
		return false, nil
	}
	if holdsOnly(set.Nodes, self.UID) && self.Cluster > m.Cluster {
		return false, nil
	}
	return r.rebase(ctx, d.addr, self, fmt.Sprintf("the server had started its own cluster, and agent %s at %s "+
		"called it from cluster %s", self.Name, d.addr, self.Cluster))
}

// rebase switches to another agent's list. It saves the changes after the common prefix to a file and
// drops them. If either list changes concurrently or the file can't be written, it drops nothing and
// returns false; the next reconcile retries.
func (r *Replica) rebase(ctx context.Context, addr string, to awa.Self, why string) (done bool, err error) {
	at, err := r.common(ctx, addr, to)
	if err != nil {
		r.log.Warn("can't compare the node lists, trying again", "from", addr, "error", err)
		return false, nil
	}
	if state := r.list.State(); state == at {
		r.log.Info("switching to another node list, without losing changes", "why", why, "state", state)
	} else {
		r.log.Error("switching to another node list, dropping conflicting changes", "why", why, "state", state,
			"common_state", at)
	}
	// Stop Raft first, so that no edit is committed during the switch.
	if err := r.raft.Stop(10 * time.Second); err != nil {
		return false, fmt.Errorf("stop Raft: %w", err)
	}
	done, err = r.setAside(at, to, why)
	if err := errors.Join(err, r.raft.Start()); err != nil || !done {
		return false, err
	}
	r.mu.Lock()
	for _, p := range r.peers { // these fields refer to the old list
		p.differs, p.answer.leader, p.answer.voters, p.elsewhere = difference{}, "", awa.VoterSet{}, ""
	}
	r.mu.Unlock()
	r.ledSince.Store(new(time.Now()))
	r.setOwn("", "")
	r.Answered(addr, to) // it may be ahead
	wake(r.rebased)
	return true, nil
}

// setAside writes the changes after a state to a file, and drops them. Raft must
// be stopped.
func (r *Replica) setAside(at uint64, to awa.Self, why string) (done bool, err error) {
	state, path := r.list.State(), ""
	if state > at && !r.onlyItself() {
		if path, err = r.list.SetAside(at, why, time.Now()); err != nil {
			r.raft.Disk.Failed(err)
			r.setOwn(awa.Diverged, "the node list contradicts the list of %s, and the conflicting changes can't be saved: %v",
				to.Name, err)
			r.log.Error("can't save the conflicting changes, trying again", "error", err)
			return false, nil
		}
	}
	m := r.list.Meta()
	a := consensus.Adoption{
		From: state, State: at, Cluster: to.Cluster, History: to.History,
		Switch: to.Cluster != m.Cluster || to.History != m.History,
	}
	if to.Fork != nil {
		a.Fork = *to.Fork
	}
	if done, err = r.raft.Adopt(a); err != nil {
		return false, fmt.Errorf("write the node list: %w", err)
	}
	if !done {
		return false, nil
	}
	if path != "" {
		r.log.Error("saved conflicting changes to a file",
			"file", path, "changes", state-at,
			"remedy", "repeat the changes that you need (awa-agent changes --file), then remove the file")
	}
	r.log.Info("switched to another node list", "cluster", to.Cluster, "history", to.History, "state", at)
	return true, nil
}

// onlyItself reports whether the list's only changes are this agent's own registrations, which are not
// worth saving.
func (r *Replica) onlyItself() bool {
	changes, err := r.list.Changes(0, 10)
	if err != nil || uint64(len(changes)) != r.list.State() || !r.alone() {
		return false
	}
	for _, c := range changes {
		if n, by, _, err := c.Node(); err != nil || n.UID != r.uid || !strings.HasPrefix(by, "agent ") {
			return false
		}
	}
	return true
}

// fetch requests one change after at, to find out whether the other list continues from that position.
func (r *Replica) fetch(ctx context.Context, addr string, at awa.Position) (awa.ChangeSet, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return r.cfg.Peers.Fetch(ctx, addr, at, 1)
}

// common returns the highest state up to which the local list and the list at addr are equal.
func (r *Replica) common(ctx context.Context, addr string, to awa.Self) (uint64, error) {
	low, high := uint64(0), min(r.list.State(), to.State)
	if to.Cluster != r.list.Meta().Cluster {
		return 0, nil
	}
	for first := true; low < high; first = false {
		at := (low + high + 1) / 2
		if first {
			at = high // usually one list is a prefix of the other
		}
		digest, held, err := r.list.DigestAt(at)
		if err == nil && !held {
			err = fmt.Errorf("the list has no change %d any more", at)
		}
		if err != nil {
			return 0, err
		}
		set, err := r.fetch(ctx, addr, awa.Position{State: at, Digest: digest})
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
