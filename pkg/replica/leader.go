package replica

import (
	"slices"
	"time"

	"are-we-alive/pkg/health"
)

// A voter learns the leader and the voters from Raft. Other agents rely on ping answers, and try other
// agents if an edit shows that those answers were stale.

// Leader returns the leader's uid, or "" if none is known. An offline leader counts only while an
// online voter still names it.
func (r *Replica) Leader() string {
	if uid, voting := r.raft.Leader(); voting {
		return uid
	}
	if c, backed := r.claim(); backed {
		return c.leader
	}
	return ""
}

// Voters returns the voters' uids: Raft's set on a voter, and the leader's set on other agents.
// Without a leader it returns the newest set that any agent has reported, because the voters may have
// changed while this agent was down.
func (r *Replica) Voters() []string {
	own := r.list.Meta().Voters
	if r.Leader() == "" {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.peers.newestVoters(own)
	}
	if slices.Contains(own.UIDs, r.uid) {
		return own.UIDs
	}
	if c, _ := r.claim(); c.leader != "" {
		return c.voters.UIDs
	}
	return own.UIDs
}

func (r *Replica) claims() []claim {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peers.claims()
}

// claim returns the newest claim with a backer that is not offline. Without one it returns the newest of all, if any.
func (r *Replica) claim() (c claim, backed bool) {
	all := r.claims()
	for _, c := range all {
		if slices.ContainsFunc(c.backers, func(uid string) bool { return !r.offline(uid) }) {
			return c, true
		}
	}
	if len(all) > 0 {
		c = all[0]
	}
	return c, false
}

// leaderUID returns the leader, or the agent that claims to be it.
func (r *Replica) leaderUID() string {
	if uid, _ := r.raft.Leader(); uid != "" {
		return uid
	}
	c, _ := r.claim()
	return c.leader
}

// leaderAddr returns the leader's address, or "" if it is unknown or this agent leads.
func (r *Replica) leaderAddr() string {
	uid := r.leaderUID()
	if addr, ok := r.addr(uid); ok && uid != r.uid {
		return addr
	}
	return ""
}

// Leaderless returns how long no leader has been known, to about one Timing.Tick. It returns 0 if a
// leader is known.
func (r *Replica) Leaderless() time.Duration {
	if r.Leader() != "" {
		return 0
	}
	return time.Since(*r.led.Load())
}

// noteLeader notes that a leader is known.
func (r *Replica) noteLeader() {
	if time.Since(*r.led.Load()) > health.ElectionMost {
		r.ledSince.Store(new(time.Now()))
	}
	r.led.Store(new(time.Now()))
}

// ledFor returns how long this agent has known a leader of its history.
func (r *Replica) ledFor() time.Duration {
	if r.Leaderless() > health.ElectionMost {
		return 0
	}
	return time.Since(*r.ledSince.Load())
}
