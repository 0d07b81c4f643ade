package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/awa"
)

// leaderPoll is how often a waiting edit checks for a new leader.
const leaderPoll = 100 * time.Millisecond

// forward forwards an edit to one agent after the other, until one returns a decision or there is a new
// leader, possibly this agent. Submitting an edit again is safe because it has a key.
func (r *Replica) forward(ctx context.Context, e awa.ParsedEdit, hops int) (uint64, awa.Node, error) {
	leader := r.Leader()
	var failed error = consensus.ErrNotLeader
	for _, addr := range r.forwardTargets(hops) {
		if ctx.Err() != nil || r.isLeaderReplaced(leader) {
			break
		}
		attempt, cancel := context.WithTimeout(ctx, r.cfg.Timing.attemptTimeout())
		go func() {
			defer cancel()
			r.awaitOtherLeader(attempt, leader, addr)
		}()
		id, node, err := r.cfg.Peers.Edit(attempt, addr, e.Edit(), hops+1)
		cancel()
		switch {
		// Fetch the change, because the leader pushes nothing to an agent that it considers offline.
		case err == nil && id > 0:
			theirs := ownList(r.list)
			theirs.Position = awa.Position{State: id}
			theirs.uid = ""
			theirs.addr = addr
			theirs.at = time.Now()
			r.updatePeer(addr, func(p *peer) { p.list = theirs })
			r.syncIfBehind(theirs)
			return id, node, nil
		case isRejectedByVoters(err):
			return 0, awa.Node{}, err
		}
		failed = errorAfterAttempt(failed, err)
	}
	return 0, awa.Node{}, failed
}

// isLeaderReplaced reports whether this agent now knows a leader other than the one whose uid is leader.
func (r *Replica) isLeaderReplaced(leader string) bool {
	current := r.Leader()
	return current != leader && current != ""
}

// awaitOtherLeader returns when ctx ends, or when leader has been replaced by an agent that is not at addr.
func (r *Replica) awaitOtherLeader(ctx context.Context, leader, addr string) {
	for backoff.Wait(ctx, leaderPoll) == nil {
		if r.isLeaderReplaced(leader) && r.leaderAddr() != addr {
			return
		}
	}
}

// errorAfterAttempt returns an edit's overall error, given its error so far (before) and the error of one more failed
// attempt. Once any attempt may have succeeded, the outcome stays unknown.
func errorAfterAttempt(before, failed error) error {
	pingErr, unreached := errors.AsType[*awa.PingError](failed)
	switch {
	case errors.Is(failed, awa.ErrUnknownOutcome):
		return failed
	case unreached && pingErr.Stage == awa.StageReply:
		return consensus.UnknownOutcome(failed) // the edit was sent, but no reply arrived
	case unreached, isTransient(failed):
		return before
	case isRejectedBeforeSubmit(failed) && errors.Is(before, awa.ErrUnknownOutcome):
		return before
	case isRejectedBeforeSubmit(failed):
		return failed
	}
	return consensus.UnknownOutcome(failed) // the other agent failed, or its reply had no id
}

// forwardTargets returns the addresses to try, in order: the leader, the voters, the contacts, and finally
// offline agents. An edit that was already forwarded goes only to the leader if the leader is online,
// or if hops is 2 or more.
func (r *Replica) forwardTargets(hops int) []string {
	var online, offline []string
	add := func(uid string) {
		addr := r.addrOf(uid)
		isDuplicate := slices.Contains(online, addr) || slices.Contains(offline, addr)
		if addr == "" || uid == r.uid || isDuplicate {
			return
		}
		if r.isOffline(uid) {
			offline = append(offline, addr)
		} else {
			online = append(online, addr)
		}
	}
	leader := r.Leader()
	voters := r.Voters()
	add(leader)
	leaderIsOnline := len(online) > 0
	if hops > 1 {
		return online
	}
	if hops == 1 && leaderIsOnline {
		return online
	}
	for _, uid := range voters {
		add(uid)
	}
	if hops > 0 {
		return online
	}
	for _, addr := range append([]string{r.contactAnswerWithLeader().addr}, r.cfg.Contacts...) {
		if addr != "" && !slices.Contains(online, addr) && !slices.Contains(offline, addr) {
			online = append(online, addr)
		}
	}
	return append(online, offline...)
}
