package replica

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// peer is this agent's record of another agent. The zero value means an unknown agent.
type peer struct {
	answer answer // its last answer to a ping
	// called is the time of the last request from the process that matches its node. ip is the source
	// address of the last request.
	called time.Time
	ip     string
	// elsewhere is the address at which it was seen, if that differs from its listed address.
	elsewhere string
	differs   difference        // has no code while its list matches ours
	callers   map[string]caller // by instance: processes with its uid that don't match the list
	succeeds  successor         // zero unless it is about to take over a node
	unfit     time.Time         // since when it has reported an unusable disk
	ahead     source            // where to fetch its newer changes; cleared when tried
	pushing   bool              // a push to it is under way
	wants     uint64            // the next change that a server of the original program needs; 0 for an agent
	touched   time.Time         // when this record was last written
}

// source is the address of an agent and the state of its list.
type source struct {
	addr  string
	state uint64
}

// answer is the relevant part of a ping answer. leader and voters are set only for agents of our history.
type answer struct {
	at             time.Time
	addr, instance string
	leader         string
	voters         awa.VoterSet
}

// peerTable maps a uid, or an address if the uid is unknown, to its peer. It is only in memory; pings
// refill it. Its methods read no other state, not even the clock.
type peerTable map[string]*peer

const (
	// remembered is how long a difference or a caller is kept after it was last seen.
	remembered = 30 * time.Second
	// stillCalls is how long after its last request an agent counts as running.
	stillCalls = remembered / 2
)

// note changes the record of an agent.
func (r *Replica) note(uid string, change func(*peer)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[uid]
	if p == nil {
		p = &peer{}
		r.peers[uid] = p
	}
	p.touched = time.Now()
	change(p)
}

// peer returns a copy of the record of an agent.
func (r *Replica) peer(uid string) (p peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.peers[uid]; known != nil {
		p = *known
		p.callers = maps.Clone(p.callers)
	}
	return p
}

// prune forgets callers that have fallen silent, and silent agents that are not on the list. Voters stay: they may be
// newer than this agent's list.
func (t peerTable) prune(now time.Time, listed func(uid string) bool) {
	voters := t.newestVoters(awa.VoterSet{})
	for uid, p := range t {
		maps.DeleteFunc(p.callers, func(_ string, k caller) bool { return now.Sub(k.last) > remembered })
		if now.Sub(p.touched) > remembered && !listed(uid) && !slices.Contains(voters, uid) {
			delete(t, uid)
		}
	}
}

// claim is an agent that says it leads.
type claim struct {
	answer
	backers []string // the agent itself, and its voters that agree
}

// claims returns the agents that say they lead: the newest voters first, then the newest term.
func (t peerTable) claims() (all []claim) {
	for uid, p := range t {
		if p.answer.leader != uid || len(p.answer.voters.UIDs) == 0 {
			continue
		}
		c := claim{p.answer, []string{uid}}
		for _, voter := range c.voters.UIDs {
			if v := t[voter]; v != nil && voter != uid && v.answer.leader == uid {
				c.backers = append(c.backers, voter)
			}
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b claim) int {
		return cmp.Or(cmp.Compare(b.voters.Index, a.voters.Index), cmp.Compare(b.voters.Term, a.voters.Term), b.at.Compare(a.at))
	})
	return all
}

// newestVoters returns the newest voters that any agent has named, or own if they are as new.
func (t peerTable) newestVoters(own awa.VoterSet) []string {
	for _, p := range t {
		if v := p.answer.voters; v.Index > own.Index && len(v.UIDs) > 0 {
			own = v
		}
	}
	return own.UIDs
}

// differences returns how the lists of agents differ from ours, by uid. An agent does not count once another one
// answers at its address.
func (t peerTable) differences(now time.Time) map[string]difference {
	all, byAddr := map[string]difference{}, map[string][]string{}
	for uid, p := range t {
		if d := p.differs; d.code != "" && now.Sub(d.at) <= remembered {
			all[uid], byAddr[d.addr] = d, append(byAddr[d.addr], uid)
		}
	}
	if len(all) == 0 {
		return all
	}
	for uid, p := range t {
		for _, before := range byAddr[p.answer.addr] {
			if before != uid && !p.answer.at.Before(t[before].differs.at) {
				delete(all, before)
			}
		}
	}
	return all
}

// takeAhead returns the addresses of the agents that are ahead of state, in random order, and forgets them.
func (t peerTable) takeAhead(state uint64) (addrs []string) {
	for _, p := range t {
		if p.ahead.state > state {
			addrs = append(addrs, p.ahead.addr)
		}
		p.ahead = source{}
	}
	return addrs
}

// callers returns the processes whose requests don't match the list.
func (t peerTable) callers() (all []caller) {
	for _, p := range t {
		for _, k := range p.callers {
			all = append(all, k)
		}
	}
	return all
}

// successors returns the agents that are about to take over a node, by uid.
func (t peerTable) successors(now time.Time) map[string]successor {
	all := map[string]successor{}
	for uid, p := range t {
		if now.Before(p.succeeds.until) {
			all[uid] = p.succeeds
		}
	}
	return all
}

// callsFrom returns the address stated by a recent caller that does not match the list. This is how a
// voter is reached after its removal from the list: taking its vote away may need that vote.
func (p peer) callsFrom(now time.Time) (addr string, calls bool) {
	for _, k := range p.callers {
		if now.Sub(k.last) < stillCalls {
			return k.from.Addr, true
		}
	}
	return "", false
}

// addr returns the address at which to reach an agent. listed is its listed address, or "". Another
// address is used only while the agent is not online at the listed address: if all voters have moved,
// they must find each other before they can update the list.
func (p peer) addr(listed string, online bool, now time.Time) (string, bool) {
	switch {
	case p.elsewhere != "" && !online:
		return p.elsewhere, true
	case listed != "":
		return listed, true
	case now.Before(p.succeeds.until):
		return p.succeeds.addr, true
	}
	return p.callsFrom(now)
}
