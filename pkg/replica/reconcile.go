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
	"are-we-alive/pkg/backoff"
	"are-we-alive/pkg/backup"
	"are-we-alive/pkg/command"
	"are-we-alive/pkg/diagnosis"
)

// reconcile switches lists if another agent's list conflicts with ours and is the right one.
func (r *Replica) reconcile(ctx context.Context) error {
	others := r.otherLists()
	if tried, err := r.followHistory(ctx, others); tried || err != nil {
		return err
	}
	leader, conflict := r.Leader(), awa.Condition{}
	diverged := func(l peerList) bool { return r.compareLists(l) == awa.Diverged }
	switch i := slices.IndexFunc(others, func(l peerList) bool { return l.uid == leader }); {
	case leader == "":
		if slices.ContainsFunc(others, diverged) {
			conflict = r.undecidedConflict()
		}
	case leader == r.uid:
		if r.raft.Overwritten() && slices.ContainsFunc(others, diverged) {
			r.log.Warn("this leader's node list contradicts the other voters': handing over")
			r.HandOver()
		}
	case i >= 0 && (diverged(others[i]) || others[i].State > r.list.State()):
		// The local list may have another node in the leader's place.
		if tried, err := r.followLeader(ctx, leader, cmp.Or(r.addr(leader), others[i].addr)); tried || err != nil {
			return err
		}
	}
	r.set(&r.conflict, conflict)
	return nil
}

// followHistory asks an agent of each other history, and switches to its list if there is a reason.
func (r *Replica) followHistory(ctx context.Context, others []peerList) (tried bool, err error) {
	own, asked := ownList(r.list), map[awa.History]bool{}
	for _, l := range others {
		if l.cluster == own.cluster && l.history.Epoch > r.list.Meta().Epoch {
			if err := r.list.SetEpoch(l.history.Epoch); err != nil {
				return false, err
			}
		}
		if l.addr == "" || asked[l.history] || !r.mayFollow(l) {
			continue
		}
		self, err := r.ping(ctx, l.addr)
		asked[l.history] = err == nil
		if err != nil || self.Digest == (awa.Digest{}) || !r.mayFollow(listIn(self, l.addr)) {
			continue // it has switched since, or its release has no digests
		}
		if why := r.whyFollow(ctx, self, l.addr); why.Code != "" {
			return true, r.rebase(ctx, l.addr, self, why)
		}
	}
	return false, nil
}

// mayFollow reports whether a list is of a later history, of an earlier one while ours is doubtful, or of
// another cluster while this agent is alone.
func (r *Replica) mayFollow(l peerList) bool {
	own := ownList(r.list)
	if l.cluster != own.cluster {
		return l.cluster != "" && r.alone()
	}
	return l.history.Epoch > own.history.Epoch || l.history.Epoch < own.history.Epoch && own.history.IsDoubtful()
}

// whyFollow returns the reason to switch to a list that mayFollow accepts, or the zero Condition.
func (r *Replica) whyFollow(ctx context.Context, to awa.Self, addr string) awa.Condition {
	switch m := r.list.Meta(); {
	case to.Cluster != m.Cluster:
		// A founder that lost its disk creates a second cluster if its configuration still says first. It
		// rejoins the cluster whose agents call it. If both are new and empty, the lower cluster id wins.
		ctx, cancel := context.WithTimeout(ctx, syncTimeout)
		defer cancel()
		set, err := r.cfg.Peers.NodesOf(ctx, addr)
		if err == nil && set.Cluster == to.Cluster && (to.Cluster < m.Cluster || !holdsOnly(set.Nodes, to.UID)) {
			return r.switching(awa.OtherCluster, "%s had started its own cluster, and agent %s at %s called it from "+
				"cluster %s", r.ownName(), to.Name, addr, to.Cluster)
		}
	case to.History.Epoch < m.History.Epoch:
		if to.Leader != "" && (gaveWay(m.History, to) || r.Leaderless() > diagnosis.ElectionMost) {
			return r.switching(awa.OtherHistory, "a recovery made list %s without need: list %s has a leader, "+
				"according to agent %s at %s", m.History, to.History, to.Name, addr)
		}
	case !to.History.IsDoubtful() || to.Leader != "" && !r.outlasts(ctx, to.History): // its founder may have switched back
		return r.switching(awa.OtherHistory, "agent %s at %s has the recovered node list %s, and %s has %s",
			to.Name, addr, to.History, r.ownName(), m.History)
	}
	return awa.Condition{}
}

// outlasts reports whether a later history was unnecessary because our history never lacked a leader,
// according to this agent or a voter.
func (r *Replica) outlasts(ctx context.Context, later awa.History) bool {
	return later.GivesWay(r.ledFor(), time.Now()) || slices.ContainsFunc(
		r.ask(ctx, true, r.list.Meta().Voters.UIDs...), func(self awa.Self) bool { return gaveWay(later, self) })
}

// gaveWay reports whether history later was unnecessary, according to an agent of an earlier history.
func gaveWay(later awa.History, self awa.Self) bool {
	return later.GivesWay(time.Duration(self.Led)*time.Second, time.Now())
}

// followLeader switches to the leader's list if the two lists conflict.
func (r *Replica) followLeader(ctx context.Context, uid, addr string) (tried bool, err error) {
	self, err := r.ping(ctx, addr)
	if err != nil || self.UID != uid || self.Leader != uid || !r.ours(self.Cluster, self.History) {
		return false, nil
	}
	if r.Compare(self) != awa.Diverged { // if the leader is ahead, only it can compare the digests
		if _, err := r.fetch(ctx, addr, r.list.Position()); !errors.Is(err, awa.ErrDiverged) {
			return false, nil
		}
	}
	why := r.switching(awa.Diverged, "the node list of %s contradicts that of the leader (%s at %s)", r.ownName(),
		self.Name, addr)
	return true, r.rebase(ctx, addr, self, why)
}

// alone reports whether this agent's list has no other node, as in a new cluster.
func (r *Replica) alone() bool { return holdsOnly(r.list.Nodes(), r.uid) }

// holdsOnly reports whether nodes is empty or has only the agent with uid.
func holdsOnly(nodes []awa.Node, uid string) bool {
	return len(nodes) == 0 || len(nodes) == 1 && nodes[0].UID == uid
}

// rebase switches to another agent's list. It saves the changes after the common prefix to a file and
// drops them. If either list changes concurrently or the file can't be written, it drops nothing and
// pauses; the next reconcile retries. Until then, why is a condition of this agent.
func (r *Replica) rebase(ctx context.Context, addr string, to awa.Self, why awa.Condition) error {
	r.set(&r.conflict, why)
	at, failed := r.common(ctx, addr, to)
	if failed == nil {
		// Raft is stopped, so that no edit is committed during the switch.
		if err := r.raft.Restart(func() error { failed = r.setAside(at, to, why.Detail); return nil }); err != nil {
			return err
		}
	}
	if failed != nil {
		r.raft.Disk.Failed(failed)
		r.set(&r.conflict, switchFailed(why, failed))
		r.log.Error("can't switch to another node list, trying again", "from", addr, "error", failed)
		backoff.Wait(ctx, 4*r.cfg.Timing.Tick)
		return nil
	}
	r.mu.Lock()
	for _, p := range r.peers { // these fields refer to the old list
		p.answer.leader, p.answer.voters, p.elsewhere = "", awa.VoterSet{}, ""
	}
	r.ledSince, r.conflict = time.Now(), awa.Condition{}
	r.mu.Unlock()
	r.Answered(addr, to) // it may be ahead
	return nil
}

// setAside writes the changes after a state to a file, and drops them. Raft must be stopped.
func (r *Replica) setAside(at uint64, to awa.Self, why string) (err error) {
	own, path := ownList(r.list), ""
	state := own.State
	if state > at && !r.onlyItself() {
		set := awa.ChangeSet{Cluster: own.cluster, History: own.history, State: state, Digest: own.Digest}
		digest, _, err := r.list.DigestAt(at)
		if err == nil {
			set.Changes, err = r.list.Changes(at, 0)
		}
		if err == nil {
			path, err = backup.SetAside(r.cfg.Dir, set, awa.Position{State: at, Digest: digest}, why, time.Now())
		}
		if err != nil {
			return fmt.Errorf("the conflicting changes can't be saved: %w", err)
		}
	}
	err = r.list.Rebase(state, at, awa.Meta{Cluster: to.Cluster, History: to.History, Fork: *cmp.Or(to.Fork, &awa.Position{})})
	if err != nil {
		return err
	}
	if path != "" {
		r.log.Error("saved conflicting changes to a file", "file", path, "changes", state-at,
			"remedy", "repeat the changes that you need, then remove the file: awa-agent changes --file "+command.Quote(path))
	}
	r.log.Info("switched to another node list", "why", why, "cluster", to.Cluster, "history", to.History, "state", at)
	return nil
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
