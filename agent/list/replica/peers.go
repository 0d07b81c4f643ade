package replica

import (
	"cmp"
	"maps"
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
	streamsFrom  string            // the instance whose Raft stream was accepted last
	isOriginal   bool              // it has answered like the original program
	updated      time.Time         // when this record was last written
	indexed      indexKeys         // where the indexes of the peerTable have it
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
	r.peers.update(uid, time.Now(), change)
}

// peer returns a copy of the record of an agent.
func (r *Replica) peer(uid string) (p peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.peers.all[uid]; known != nil {
		p = *known
		p.callers = maps.Clone(p.callers)
	}
	return p
}

// version returns the list without its owner and time. Most agents have the same version.
func (l peerList) version() peerList {
	return peerList{Position: l.Position, cluster: l.cluster, history: l.history, voters: l.voters}
}

// differsFrom reports whether a list has other changes than own, or newer voters.
func (l peerList) differsFrom(own peerList) bool {
	return !l.sameHistory(own) || l.Position != own.Position || l.voters.After(own.voters)
}

// sameHistory reports whether two lists have the same cluster and history.
func (l peerList) sameHistory(other peerList) bool {
	return l.cluster == other.cluster && l.history == other.history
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
