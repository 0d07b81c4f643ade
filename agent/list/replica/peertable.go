package replica

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// peerTable has the records of other agents. It is only in memory; pings refill it. Its methods read no other
// state, not even the clock.
//
// One check fills the table with all agents, and each ping and edit consults it. Every query therefore has an index,
// and only prune and updateAll visit all records. Records must be changed through update, which maintains the indexes.
type peerTable struct {
	all peerSet

	leading            peerSet               // agents that claim to lead
	calling            peerSet               // agents with requests that don't match the list
	withPendingListing peerSet               // agents that a pending edit adds or removes
	rubyPrograms       peerSet               // servers that run the original Ruby program
	byVersion          peerGroups[peerList]  // agents by the version of their list, while that is recent
	byVoters           peerGroups[votersKey] // agents by the voters in their last answer
	byAddr             map[string]*peer      // the agent that last answered at each address
}

// peerSet maps a uid, or an address if the uid is unknown, to its peer.
type peerSet map[string]*peer

// peerGroups groups peers by a key. It has no empty group, and none for the zero key.
type peerGroups[K comparable] map[K]peerSet

// votersKey identifies the voters of a history.
type votersKey struct {
	history awa.History
	mark    awa.VoterMark
}

// indexKeys are the keys of a peer in byVersion, byVoters and byAddr.
type indexKeys struct {
	version peerList
	voters  votersKey
	addr    string
}

func newPeerTable() *peerTable {
	return &peerTable{
		all:                peerSet{},
		leading:            peerSet{},
		calling:            peerSet{},
		withPendingListing: peerSet{},
		rubyPrograms:       peerSet{},
		byVersion:          peerGroups[peerList]{},
		byVoters:           peerGroups[votersKey]{},
		byAddr:             map[string]*peer{},
	}
}

// update changes the record of an agent, which it creates if necessary.
func (t *peerTable) update(uid string, now time.Time, change func(*peer)) {
	p := t.all[uid]
	if p == nil {
		p = &peer{}
		t.all[uid] = p
	}
	p.updated = now
	before := p.answer
	change(p)
	t.index(uid, p, now)
	if p.answer.at.After(before.at) || p.answer.addr != before.addr {
		t.byAddr[p.answer.addr] = p
	}
}

// updateAll applies change to all records. Unlike update, it doesn't mark them as recently updated, so they still
// expire.
func (t *peerTable) updateAll(now time.Time, change func(*peer)) {
	for uid, p := range t.all {
		change(p)
		t.index(uid, p, now)
	}
}

// index brings the indexes up to date with a record.
func (t *peerTable) index(uid string, p *peer, now time.Time) {
	keys := indexKeys{addr: p.answer.addr}
	if now.Sub(p.list.at) <= peerTTL {
		keys.version = p.list.withoutAgentAndTime()
	}
	namesVoters := len(p.answer.voters.UIDs) > 0
	if namesVoters {
		keys.voters = votersKey{history: p.answer.history, mark: p.answer.voters.Mark()}
	}
	t.leading.setMembership(uid, p, namesVoters && p.answer.leader == uid)
	t.calling.setMembership(uid, p, len(p.callers) > 0)
	t.withPendingListing.setMembership(uid, p, now.Before(p.pendingListing.until))
	t.rubyPrograms.setMembership(uid, p, p.isRubyProgram)
	t.byVersion.move(uid, p, p.indexed.version, keys.version)
	t.byVoters.move(uid, p, p.indexed.voters, keys.voters)
	if old := p.indexed.addr; old != keys.addr && t.byAddr[old] == p {
		delete(t.byAddr, old)
	}
	p.indexed = keys
}

// setMembership adds a peer to the set if it belongs there, and otherwise removes it.
func (s peerSet) setMembership(uid string, p *peer, belongs bool) {
	if belongs {
		s[uid] = p
	} else {
		delete(s, uid)
	}
}

// any returns one of the peers. The set must not be empty.
func (s peerSet) any() (p *peer) {
	for _, p = range s {
		break
	}
	return p
}

// move moves a peer from one group to another.
func (g peerGroups[K]) move(uid string, p *peer, from, to K) {
	if from == to {
		return
	}
	delete(g[from], uid)
	if len(g[from]) == 0 {
		delete(g, from)
	}
	var none K
	if to == none {
		return
	}
	if g[to] == nil {
		g[to] = peerSet{}
	}
	g[to][uid] = p
}

// prune forgets callers that have fallen silent, and silent agents that are not on the list. It keeps the newest voters
// even if they are unlisted, because this agent's list may be too old to have them.
func (t *peerTable) prune(now time.Time, listed func(uid string) bool) {
	var newest awa.VoterSet
	for key, group := range t.byVoters {
		if key.mark.After(newest.Mark()) {
			newest = group.any().answer.voters
		}
	}
	for uid, p := range t.calling {
		maps.DeleteFunc(p.callers, func(_ string, k mismatchedCaller) bool { return now.Sub(k.last) > peerTTL })
		t.index(uid, p, now)
	}
	for uid, p := range t.all {
		switch {
		case now.Sub(p.updated) > peerTTL && !listed(uid) && !slices.Contains(newest.UIDs, uid):
			// Clear the record and index it again, which removes it from all indexes.
			*p = peer{indexed: p.indexed}
			t.index(uid, p, now)
			delete(t.all, uid)
		case p.indexed.version != peerList{} && now.Sub(p.list.at) > peerTTL:
			t.index(uid, p, now)
		}
	}
}

// leaderClaims returns the answers of the agents that say they lead: the newest voters first, then the newest term.
func (t *peerTable) leaderClaims() (all []answer) {
	for _, p := range t.leading {
		all = append(all, p.answer)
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
func (t *peerTable) newestVoters(h awa.History, own awa.VoterSet) awa.VoterSet {
	for key, group := range t.byVoters {
		if key.history == h && key.mark.After(own.Mark()) {
			own = group.any().answer.voters
		}
	}
	return own
}

// versions returns the distinct list versions that other agents have recently reported, and for which matches is true.
func (t *peerTable) versions(matches func(version peerList) bool) (all []peerList) {
	for version := range t.byVersion {
		if matches(version) {
			all = append(all, version)
		}
	}
	return all
}

// lists returns the recently seen lists that have one of the versions, newest first.
func (t *peerTable) lists(versions []peerList, now time.Time) (all []peerList) {
	for _, version := range versions {
		for _, p := range t.byVersion[version] {
			if t.isCurrent(p.list, now) {
				all = append(all, p.list)
			}
		}
	}
	slices.SortFunc(all, func(a, b peerList) int { return b.at.Compare(a.at) })
	return all
}

// isCurrent reports whether a list was seen recently, and no other agent has answered at its address since.
func (t *peerTable) isCurrent(l peerList, now time.Time) bool {
	last := t.byAddr[l.addr]
	isReplaced := l.addr != "" && last != nil && last.answer.at.After(l.at)
	return now.Sub(l.at) <= peerTTL && !isReplaced
}

// callers returns the processes whose requests don't match the list.
func (t *peerTable) callers() (all []mismatchedCaller) {
	for _, p := range t.calling {
		all = slices.AppendSeq(all, maps.Values(p.callers))
	}
	return all
}
