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

// reconcile acts on what observe has found. This agent follows a later history, an earlier one where its own was begun
// without need, and the leader of its own history where their lists contradict each other. reconcile
// must not run beside Consensus.Maintain, which stops and starts Raft too.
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
	needless := map[awa.History]bool{} // the later histories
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
	case later: // followHistory has said what is wrong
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
	return r.list.SetEpoch(highest) // writes only a higher one
}

// outlasts reports whether a later history was begun without need: this agent's own never lacked a leader, as it has seen
// itself, or a voter that ran all along.
func (r *Replica) outlasts(ctx context.Context, later awa.History) bool {
	if !later.IsDoubtful() {
		return false
	}
	return later.GivesWay(r.ledFor(), time.Now()) || slices.ContainsFunc(
		r.ask(ctx, r.list.Meta().Voters.UIDs...), func(self awa.Self) bool { return gaveWay(later, self) })
}

// gaveWay reports whether a history was begun without need, as an agent of an earlier one says.
func gaveWay(later awa.History, self awa.Self) bool {
	return later.GivesWay(time.Duration(self.Led)*time.Second, time.Now())
}

// returnTo lets this agent return to an earlier history that has a leader, if its own was begun without need, or has
// nobody left who votes.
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
		self.Leader == "" && self.History.IsDoubtful() { // its founder may have returned, with the only vote
		return false, nil // it says so no more, or is of a version that can't be followed
	}
	r.setOwn(awa.OtherHistory, "%s has the recovered node list %s: switching to it from %s",
		cmp.Or(self.Name, d.addr), self.History, m.History)
	return r.rebase(ctx, d.addr, self, fmt.Sprintf("agent %s at %s has the recovered node list %s", self.Name, d.addr,
		self.History))
}

// followLeader lets this agent follow the leader of its history where their lists
// contradict each other. This agent's list may have another node in the leader's place.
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
		return nil // the next ping shows more
	}
	if r.Compare(self) != awa.Diverged {
		// Where the leader is ahead, it reports whether it continues from here.
		if _, err := r.fetch(ctx, addr, r.list.Position()); !errors.Is(err, awa.ErrDiverged) {
			r.setOwn("", "")
			return nil
		}
	}
	r.setOwn(awa.Diverged, "the node list conflicts with the leader %s: saving the conflicting changes to a file", self.Name)
	_, err = r.rebase(ctx, addr, self, fmt.Sprintf("the node list contradicted the leader's (%s at %s)", self.Name, addr))
	return err
}

// alone reports whether this agent's list has nothing but itself, as that of a
// new cluster does.
func (r *Replica) alone() bool { return holdsOnly(r.list.Nodes(), r.uid) }

// holdsOnly reports whether a list has nothing but the agent with a uid.
func holdsOnly(nodes []awa.Node, uid string) bool {
	return len(nodes) == 0 || len(nodes) == 1 && nodes[0].UID == uid
}

// leaveCluster is for a founder that lost its disk, and created a second cluster
// since its configuration still says so: it joins the first one, whose agents
// call it. Of two new clusters that hold nothing yet, the one with the lower id
// stays.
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

// rebase drops what this agent's list holds beyond what it shares with that of
// another agent, and follows that one from then on. What it drops is written to a
// file first. done is false when one of the lists has changed meanwhile, or the
// file can't be written: then nothing was dropped, and the next look tries again.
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
	// Raft stops first, so that nothing is decided meanwhile.
	if err := r.raft.Stop(10 * time.Second); err != nil {
		return false, fmt.Errorf("stop Raft: %w", err)
	}
	done, err = r.setAside(at, to, why)
	if err := errors.Join(err, r.raft.Start()); err != nil || !done {
		return false, err
	}
	r.mu.Lock()
	for _, p := range r.peers { // all this was about the other list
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

// onlyItself reports whether the list has no change but this agent's own
// registrations, which nobody misses.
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

// fetch asks for one change after a position, which shows whether the other list
// continues from there.
func (r *Replica) fetch(ctx context.Context, addr string, at awa.Position) (awa.ChangeSet, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return r.cfg.Peers.Fetch(ctx, addr, at, 1)
}

// common is the highest state up to which this agent's list and that of another
// one are the same.
func (r *Replica) common(ctx context.Context, addr string, to awa.Self) (uint64, error) {
	low, high := uint64(0), min(r.list.State(), to.State)
	if to.Cluster != r.list.Meta().Cluster {
		return 0, nil
	}
	for first := true; low < high; first = false {
		at := (low + high + 1) / 2
		if first {
			at = high // most often one list is the beginning of the other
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
