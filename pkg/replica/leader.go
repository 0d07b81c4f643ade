package replica

import (
	"slices"
	"time"

	"are-we-alive/pkg/health"
)

// A voter knows from Raft who leads and who votes. Other agents go by the answers to their pings, and try elsewhere
// when an edit shows that these were out of date.

// Leader returns the uid of the leader as far as known, "" for none. One that is offline leads only as long as a voter
// that is online says so.
func (r *Replica) Leader() string {
	if uid, voting := r.raft.Leader(); voting {
		return uid
	}
	if c, backed := r.claim(); backed {
		return c.leader
	}
	return ""
}

// Voters returns the uids of the voters as far as known: on a voter those of Raft, and on
// other agents those that the leader names. Without a leader they are the last ones that any agent
// knows of: others may have been chosen while this one was away.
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

// leaderAddr is where the leader can be asked, "" when it is not known or is
// this agent.
func (r *Replica) leaderAddr() string {
	uid := r.leaderUID()
	if addr, ok := r.addr(uid); ok && uid != r.uid {
		return addr
	}
	return ""
}

// Leaderless returns how long no leader has been known, to about a Timing.Tick; 0 while
// one is.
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

// ledFor returns for how long this agent has known a leader of its history.
func (r *Replica) ledFor() time.Duration {
	if r.Leaderless() > health.ElectionMost {
		return 0
	}
	return time.Since(*r.ledSince.Load())
}
