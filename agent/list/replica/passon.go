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

// passOn forwards an edit to one agent after the other, until one returns a decision or there is a new
// leader, possibly this agent. Submitting an edit again is safe because it has a key.
func (r *Replica) passOn(ctx context.Context, e awa.ParsedEdit, hops int) (uint64, awa.Node, error) {
	leader, failed := r.Leader(), error(consensus.ErrNotLeader)
	replaced := func() bool { now := r.Leader(); return now != leader && now != "" }
	for _, addr := range r.whoMayLead(hops) {
		if ctx.Err() != nil || replaced() {
			break
		}
		attempt, end := context.WithTimeout(ctx, r.cfg.Timing.attempt())
		go func() {
			defer end()
			for backoff.Wait(attempt, leaderPoll) == nil && (!replaced() || r.leaderAddr() == addr) {
			}
		}()
		id, node, err := r.cfg.Peers.Edit(attempt, addr, e.Edit(), hops+1)
		end()
		switch {
		case err == nil && id > 0: // the leader pushes nothing to an agent that it takes for offline
			theirs := ownList(r.list)
			theirs.Position, theirs.uid, theirs.addr, theirs.at = awa.Position{State: id}, "", addr, time.Now()
			r.note(addr, func(p *peer) { p.list = theirs })
			r.syncIfBehind(theirs)
			return id, node, nil
		case isDecision(err):
			return 0, awa.Node{}, err
		}
		failed = afterAttempt(failed, err)
	}
	return 0, awa.Node{}, failed
}

// afterAttempt returns an edit's error after one more failed attempt. An unknown outcome stays unknown.
func afterAttempt(before, failed error) error {
	missing, unreached := errors.AsType[*awa.PingError](failed)
	switch {
	case errors.Is(failed, awa.ErrUnknownOutcome):
		return failed
	case unreached && missing.Stage == awa.StageReply:
		return consensus.UnknownOutcome(failed) // the edit was sent, but no reply arrived
	case unreached, isTransient(failed), isRefusal(failed) && errors.Is(before, awa.ErrUnknownOutcome):
		return before
	case isRefusal(failed):
		return failed
	}
	return consensus.UnknownOutcome(failed) // the other agent failed, or its reply had no id
}

// whoMayLead returns the addresses to try, in order: the leader, the voters, the contacts, and finally
// offline agents. An edit that was already forwarded goes only to the leader if the leader is online,
// or if hops is 2 or more.
func (r *Replica) whoMayLead(hops int) []string {
	var online, offline []string
	for i, uid := range append([]string{r.Leader()}, r.Voters()...) {
		if i == 1 && (hops > 1 || hops == 1 && len(online) > 0) {
			break
		}
		switch addr := r.addr(uid); {
		case addr == "", uid == r.uid, slices.Contains(online, addr), slices.Contains(offline, addr):
		case r.offline(uid):
			offline = append(offline, addr)
		default:
			online = append(online, addr)
		}
	}
	if hops > 0 {
		return online
	}
	for _, addr := range r.cfg.Contacts {
		if !slices.Contains(online, addr) && !slices.Contains(offline, addr) {
			online = append(online, addr)
		}
	}
	return append(online, offline...)
}
