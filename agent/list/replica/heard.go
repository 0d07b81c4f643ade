package replica

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Caller returns the identity that the agent at addr sends with its requests.
func Caller(l List, addr, instance string) awa.Caller {
	own := ownList(l)
	return awa.Caller{UID: own.uid, Instance: instance, Cluster: own.cluster, History: own.history, Addr: addr,
		State: own.State, Digest: own.Digest, Voters: own.voters}
}

// ownList describes this agent's list.
func ownList(l List) peerList {
	m := l.Meta()
	own := peerList{uid: m.UID, cluster: m.Cluster, history: m.History, voters: m.Voters.Mark()}
	if m.Cluster != "" {
		own.Position = l.Position()
	}
	return own
}

// listFromAnswer describes the list of the agent that answered a ping at addr.
func listFromAnswer(self awa.Self, addr string) peerList {
	return peerList{Position: self.Position(), cluster: self.Cluster, history: self.History, voters: self.VoterSet().Mark(),
		uid: self.UID, addr: addr, at: time.Now()}
}

// Answered records an answer to a ping: the leader, the voters, and that agent's list.
func (r *Replica) Answered(addr string, self awa.Self) {
	if self.IsOriginal() {
		r.updatePeer(addr, func(p *peer) {
			p.isOriginal = true
			p.nextPush = self.State + 1
		})
	}
	if self.Cluster == "" || self.UID == r.uid {
		return
	}
	if r.isFalseSoleVoter(self) {
		self.Leader = ""
		self.Voters = nil
	}
	listedAddr := r.listedAddr(self.UID)
	theirs := listFromAnswer(self, addr)
	sameHistory := r.isOwnHistory(self.Cluster, self.History)
	a := answer{at: theirs.at, addr: addr, instance: self.Instance, history: self.History}
	if sameHistory { // also if it is unlisted, because our list may be old
		a.leader = self.Leader
		a.voters = self.VoterSet()
	}
	r.noteList(theirs, func(p *peer) {
		p.answer = a
		if slices.ContainsFunc(self.Health, isDiskFault) {
			p.diskFailedAt = cmp.Or(p.diskFailedAt, a.at)
		} else {
			p.diskFailedAt = time.Time{}
		}
		if listedAddr == "" || addr == listedAddr {
			p.otherAddr = ""
		} else if sameHistory {
			p.otherAddr = addr
		}
	})
}

// isDiskFault reports whether a health code means that an agent can't store a log.
func isDiskFault(code awa.HealthCode) bool {
	return code == awa.DiskFull || code == awa.DiskReadOnly || code == awa.DataDamaged
}

// Heard records a request from another agent, which may have moved, be ahead, or be a copy.
func (r *Replica) Heard(from awa.Caller) {
	isThisProcess := from.UID == r.uid && from.Instance == r.cfg.Instance
	// The list of an outbound-only agent can't be fetched, so no leader may wait for it.
	if from.Cluster == "" || isThisProcess || r.isOutboundOnly(from.UID) {
		return
	}
	isOtherUID := from.UID != r.uid
	listedAddr := r.listedAddr(from.UID)
	now := time.Now()
	theirs := peerList{
		Position: awa.Position{State: from.State, Digest: from.Digest},
		cluster:  from.Cluster,
		history:  from.History,
		voters:   from.Voters,
		uid:      from.UID,
		addr:     cmp.Or(from.Addr, listedAddr),
		at:       now,
	}
	hasUsableAddr := from.Addr != "" && r.isOwnHistory(from.Cluster, from.History)
	// While an agent answers at its listed address, a caller from another address is a copy.
	atOtherAddr := listedAddr != "" && from.Addr != listedAddr
	moved := hasUsableAddr && isOtherUID && atOtherAddr && r.offline(from.UID)
	noteRequest := func(p *peer) {
		if moved {
			p.otherAddr = from.Addr
		}
		if !hasUsableAddr || from.Instance == "" { // the first release has none
			return
		}
		mayBeSameProcess := p.answer.at.IsZero() || p.answer.instance == from.Instance
		if isOtherUID && from.Addr == listedAddr && mayBeSameProcess {
			p.lastRequest = now
			return
		}
		if p.callers == nil {
			p.callers = map[string]caller{}
		}
		k := p.callers[from.Instance]
		p.callers[from.Instance] = caller{from: from, first: cmp.Or(k.first, now), last: now, condition: k.condition}
	}
	if isOtherUID {
		r.noteList(theirs, noteRequest)
	} else {
		r.updatePeer(from.UID, noteRequest)
	}
}

// isCalling reports whether an agent has sent a request recently. If so, it is running even if pings fail.
func (r *Replica) isCalling(uid string) bool {
	return time.Since(r.peer(uid).lastRequest) < recentRequest
}
