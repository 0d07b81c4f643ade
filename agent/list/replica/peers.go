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
	list   peerList // according to its last answer or request
	answer answer   // its last answer to a ping
	// conflicting is the position of a longer list of this agent that does not continue ours.
	conflicting awa.Position
	// lastRequest is the time of the last request from the process that matches its node.
	lastRequest time.Time
	// otherAddr is the address at which it was seen, if that differs from its listed address.
	otherAddr    string
	callers      map[string]caller // by instance: processes with its uid that don't match the list
	plan         plan              // what a pending edit does to it
	diskFailedAt time.Time         // since when it has reported an unusable disk
	nextPush     uint64            // the next change to push to it, or 0
	pushing      bool              // a push to it is under way
	updated      time.Time         // when this record was last written
}

// peerList is the list that an agent had at some time.
type peerList struct {
	awa.Position
	cluster string
	history awa.History
	voters  awa.VoterMark // zero if it did not say
	uid     string
	addr    string // "" if it is unknown
	at      time.Time
}

// answer is the relevant part of a ping answer. leader and voters are set only for agents of our history.
type answer struct {
	at             time.Time
	addr, instance string
	history        awa.History
	leader         string
	voters         awa.VoterSet
}

// peerTable maps a uid, or an address if the uid is unknown, to its peer. It is only in memory; pings
// refill it. Its methods read no other state, not even the clock.
type peerTable map[string]*peer

const (
	// peerTTL is how long a list or a caller counts after it was last seen.
	peerTTL = 30 * time.Second
	// recentRequest is how long after its last request an agent counts as running.
	recentRequest = peerTTL / 2
)

// updatePeer changes the record of an agent.
func (r *Replica) updatePeer(uid string, change func(*peer)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[uid]
	if p == nil {
		p = &peer{}
		r.peers[uid] = p
	}
	p.updated = time.Now()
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
	var newest awa.VoterSet
	for _, p := range t {
		if v := p.answer.voters; v.Mark().After(newest.Mark()) {
			newest = v
		}
	}
	voters := newest.UIDs
	for uid, p := range t {
		maps.DeleteFunc(p.callers, func(_ string, k caller) bool { return now.Sub(k.last) > peerTTL })
		if now.Sub(p.updated) > peerTTL && !listed(uid) && !slices.Contains(voters, uid) {
			delete(t, uid)
		}
	}
}

// leaderClaims returns the answers of the agents that say they lead: the newest voters first, then the newest term.
func (t peerTable) leaderClaims() (all []answer) {
	for uid, p := range t {
		if p.answer.leader == uid && len(p.answer.voters.UIDs) > 0 {
			all = append(all, p.answer)
		}
	}
	slices.SortFunc(all, func(a, b answer) int {
		switch {
		case a.voters.Mark().After(b.voters.Mark()):
			return -1
		case b.voters.Mark().After(a.voters.Mark()):
			return 1
		}
		return cmp.Or(cmp.Compare(b.voters.Term, a.voters.Term), b.at.Compare(a.at))
	})
	return all
}

// newestVoters returns the newest voters that any agent of a history has named, or own if they are as new.
func (t peerTable) newestVoters(h awa.History, own awa.VoterSet) awa.VoterSet {
	for _, p := range t {
		a := p.answer
		namesVoters := len(a.voters.UIDs) > 0 && a.history == h
		if namesVoters && a.voters.Mark().After(own.Mark()) {
			own = a.voters
		}
	}
	return own
}

// differingLists returns the recently seen lists that are not exactly own, newest first. An agent does not count
// once another one answers at its address.
func (t peerTable) differingLists(own peerList, now time.Time) (all []peerList) {
	for _, p := range t {
		l := p.list
		differs := !l.sameHistory(own) || l.Position != own.Position || l.voters.After(own.voters)
		if differs && now.Sub(l.at) <= peerTTL {
			all = append(all, l)
		}
	}
	if len(all) == 0 {
		return nil
	}
	answered := map[string]time.Time{}
	for _, p := range t {
		if a := p.answer; a.at.After(answered[a.addr]) {
			answered[a.addr] = a.at
		}
	}
	slices.SortFunc(all, func(a, b peerList) int { return b.at.Compare(a.at) })
	return slices.DeleteFunc(all, func(l peerList) bool { return l.addr != "" && answered[l.addr].After(l.at) })
}

// sameHistory reports whether two lists have the same cluster and history.
func (l peerList) sameHistory(other peerList) bool {
	return l.cluster == other.cluster && l.history == other.history
}

// callers returns the processes whose requests don't match the list.
func (t peerTable) callers() (all []caller) {
	for _, p := range t {
		all = slices.AppendSeq(all, maps.Values(p.callers))
	}
	return all
}

// callerAddr returns the address stated by a recent caller that does not match the list, or "". This is
// how a voter is reached after its removal from the list: taking its vote away may need that vote.
func (p peer) callerAddr(now time.Time) string {
	for _, k := range p.callers {
		if now.Sub(k.last) < recentRequest {
			return k.from.Addr
		}
	}
	return ""
}

// addr returns the address at which to reach an agent, or "". listed is its listed address, or "".
// Another address is used only while the agent is not online at the listed address: if all voters have
// moved, they must find each other before they can update the list.
func (p peer) addr(listed string, online bool, now time.Time) string {
	switch {
	case p.otherAddr != "" && !online:
		return p.otherAddr
	case listed == "" && now.Before(p.plan.until):
		listed = p.plan.addr
	}
	return cmp.Or(listed, p.callerAddr(now))
}
