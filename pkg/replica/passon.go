package replica

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/consensus"
)

const (
	// hedgeAfter is how long to wait for a forwarded edit before also trying the next agent, in case
	// the first is hung or cut off. Submitting an edit twice is safe because it has a key.
	hedgeAfter = 400 * time.Millisecond
	// maxHedged limits the concurrent attempts for one edit.
	maxHedged = 3
	// maxSeekers limits how many edits at a time go to agents other than the leader. Without a limit,
	// edits that wait for a slow leader multiply until the voters are too busy to keep or elect a
	// leader.
	maxSeekers = 2
	// leaderPoll is how often a waiting edit checks for a new leader.
	leaderPoll = 100 * time.Millisecond
)

// attempt is the result of forwarding an edit to one agent.
type attempt struct {
	addr string
	id   uint64
	node awa.Node
	err  error
}

// final reports whether the attempt settles the edit.
func (a attempt) final() bool { return a.err == nil && a.id > 0 || isDecision(a.err) }

// passOn forwards an edit to each agent that may lead or know the leader, until one returns a
// decision. While an attempt hangs, it keeps trying the other agents, because they may elect a new
// leader, possibly this agent.
func (r *Replica) passOn(ctx context.Context, e awa.ParsedEdit, hops int) (uint64, awa.Node, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // cancels the remaining attempts
	done, running, last := make(chan attempt, maxHedged), map[string]bool{}, time.Now()
	seeks := false
	defer func() {
		if seeks {
			r.seekers.Release(1)
		}
	}()
	try := func(addrs []string) (rest []string) {
		addrs = slices.DeleteFunc(addrs, func(addr string) bool { return running[addr] })
		if leader := r.leaderAddr(); len(addrs) > 0 && addrs[0] != leader && !seeks {
			if seeks = r.seekers.TryAcquire(1); !seeks {
				return addrs
			}
		}
		if len(addrs) == 0 || len(running) == maxHedged {
			return addrs
		}
		running[addrs[0]], last = true, time.Now()
		go func() { done <- r.passTo(ctx, addrs[0], e, hops+1) }()
		return addrs[1:]
	}
	leader, poll := r.leaderAddr(), time.NewTicker(leaderPoll)
	defer poll.Stop()
	err := error(consensus.ErrNotLeader)
	for addrs := try(r.whoMayLead(hops)); len(running) > 0; {
		select {
		case <-poll.C:
			before := leader
			leader = r.leaderAddr()
			switch {
			case r.IsLeader():
				cancel() // Edit retries locally
			case leader != before:
				addrs = try(r.whoMayLead(hops))
			case time.Since(last) < hedgeAfter:
			case len(addrs) == 0:
				addrs = try(r.whoMayLead(hops))
			default:
				addrs = try(addrs)
			}
		case <-ctx.Done(): // this also ends the attempts
			for range running {
				a := <-done
				if a.final() {
					return a.id, a.node, a.err
				}
				err = afterAttempt(err, a.err)
			}
			return 0, awa.Node{}, err
		case a := <-done:
			if a.final() {
				return a.id, a.node, a.err
			}
			delete(running, a.addr)
			err = afterAttempt(err, a.err)
			addrs = try(addrs)
		}
	}
	return 0, awa.Node{}, err
}

// passTo hands an edit to one agent.
func (r *Replica) passTo(ctx context.Context, addr string, e awa.ParsedEdit, hops int) attempt {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timing.attempt())
	defer cancel()
	id, node, err := r.cfg.Peers.Edit(ctx, addr, e.Edit(), hops)
	if err == nil {
		r.behind("", addr, id)
	}
	return attempt{addr, id, node, err}
}

// afterAttempt returns an edit's error after one more failed attempt. An unknown outcome stays unknown.
func afterAttempt(before, failed error) error {
	var missing *awa.PingError
	switch {
	case errors.Is(failed, awa.ErrUnknownOutcome):
		return failed
	case errors.As(failed, &missing) && missing.Stage == awa.StageReply:
		return consensus.UnknownOutcome(failed) // the edit was sent, but no reply arrived
	case errors.As(failed, &missing), isTransient(failed):
		return before
	case isRefusal(failed):
		if errors.Is(before, awa.ErrUnknownOutcome) {
			return before
		}
		return failed
	}
	return consensus.UnknownOutcome(failed) // the other agent failed, or its reply had no id
}

// whoMayLead returns the addresses to try, in order: the leader, the voters (fastest first), the
// contacts, and finally offline agents. An edit that was already forwarded goes only to the leader if
// the leader is online, or if hops is 2 or more.
func (r *Replica) whoMayLead(hops int) []string {
	var online, offline []string
	add := func(uid string) {
		addr, ok := r.addr(uid)
		switch {
		case !ok, uid == r.uid, slices.Contains(online, addr), slices.Contains(offline, addr):
		case r.offline(uid):
			offline = append(offline, addr)
		default:
			online = append(online, addr)
		}
	}
	add(r.Leader())
	if hops > 1 || hops == 1 && len(online) > 0 {
		return online
	}
	uids := slices.Clone(r.Voters())
	for _, c := range r.claims() {
		uids = append(uids, c.leader)
	}
	for _, uid := range r.nearestFirst(uids) {
		add(uid)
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

// nearestFirst sorts agents by their last round-trip time.
func (r *Replica) nearestFirst(uids []string) []string {
	const unknown = time.Hour
	near := map[string]time.Duration{}
	for _, uid := range uids {
		near[uid] = unknown
		if seen, ok := r.cfg.Seen(uid); ok {
			near[uid] = seen.RTT
		}
	}
	slices.SortStableFunc(uids, func(a, b string) int { return cmp.Compare(near[a], near[b]) })
	return uids
}
