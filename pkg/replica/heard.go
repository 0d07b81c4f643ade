package replica

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Caller returns the identity that the agent at addr sends with its requests.
func Caller(l List, addr, instance string) awa.Caller {
	m := l.Meta()
	c := awa.Caller{UID: m.UID, Instance: instance, Cluster: m.Cluster, History: m.History, Addr: addr}
	if c.Cluster != "" {
		at := l.Position()
		c.State, c.Digest = at.State, at.Digest
	}
	return c
}

// Answered records an answer to a ping: the leader, the voters, and whether that agent is ahead.
func (r *Replica) Answered(addr string, self awa.Self) {
	if self.IsOriginal() {
		r.noteOriginal(addr, self.State)
	}
	if self.Cluster == "" || self.UID == r.uid {
		return
	}
	m := r.list.Meta()
	ours := self.Cluster == m.Cluster && self.History == m.History
	listed, ok := r.listed(self.UID)
	a := answer{at: time.Now(), addr: addr, instance: self.Instance}
	voters := *cmp.Or(self.Voters, &awa.VoterSet{})
	// A voter with a stale list also trusts unlisted agents that have become voters since.
	if ours && (ok || m.Index > 0 && voters.Index > m.Voters.Index && slices.Contains(voters.UIDs, self.UID)) {
		a.leader, a.voters = self.Leader, voters
	}
	r.note(self.UID, func(p *peer) {
		p.answer = a
		if !unfit(self) {
			p.unfit = time.Time{}
		} else if p.unfit.IsZero() {
			p.unfit = a.at
		}
		if !ok || addr == listed {
			p.elsewhere = ""
		} else if ours {
			p.elsewhere = addr
		}
	})
	r.observe(self.UID, addr, self.Cluster, self.History, self.Position())
	if ours {
		r.behind(self.UID, addr, self.State)
	}
}

// unfit reports whether an agent's health codes show that it can't store a log.
func unfit(self awa.Self) bool {
	return slices.ContainsFunc(self.Health, func(code awa.HealthCode) bool {
		return code == awa.DiskFull || code == awa.DiskReadOnly || code == awa.DataDamaged
	})
}

// Heard records a request from another agent, which may have moved, be ahead, or be a copy.
func (r *Replica) Heard(from awa.Caller) {
	if from.Cluster == "" || from.UID == r.uid && from.Instance == r.cfg.Instance {
		return
	}
	ours := r.ours(from.Cluster, from.History)
	listed, ok := r.listed(from.UID)
	// While an agent answers at its listed address, a caller from another address is a copy.
	moved := ok && from.UID != r.uid && from.Addr != listed && r.offline(from.UID)
	r.note(from.UID, func(p *peer) {
		p.ip = from.IP
		if !ours || from.Addr == "" {
			return
		}
		if moved {
			p.elsewhere = from.Addr
		}
		p.call(from, from.UID != r.uid && from.Addr == listed, time.Now())
	})
	if from.UID == r.uid {
		return
	}
	r.observe(from.UID, cmp.Or(from.Addr, listed), from.Cluster, from.History,
		awa.Position{State: from.State, Digest: from.Digest})
	if ours {
		r.behindCaller(from, from.State)
	}
}

// call notes a request. asListed is set if the caller states the address of its node.
func (p *peer) call(from awa.Caller, asListed bool, now time.Time) {
	switch {
	case from.Instance == "": // the first release has none
	case asListed && (p.answer.at.IsZero() || p.answer.instance == from.Instance):
		p.called = now
	default:
		if p.callers == nil {
			p.callers = map[string]caller{}
		}
		k := p.callers[from.Instance]
		k.from, k.first, k.last = from, cmp.Or(k.first, now), now
		p.callers[from.Instance] = k
	}
}

// CallsSince reports whether an agent has sent a request after since, and recently. If so, it is
// running even if pings fail.
func (r *Replica) CallsSince(uid string, since time.Time) bool {
	last := r.peer(uid).called
	return last.After(since) && time.Since(last) < stillCalls
}

// CallerIP returns the source IP address of an agent's last request, or "" if there was none.
func (r *Replica) CallerIP(uid string) string { return r.peer(uid).ip }

// behindCaller records the state of a caller that may be ahead. If the local list does not have the
// caller yet, it uses the address that the caller states, or otherwise a random contact.
func (r *Replica) behindCaller(from awa.Caller, state uint64) {
	addr, ok := r.addr(from.UID)
	if !ok {
		addr = from.Addr
	}
	if n := len(r.cfg.Contacts); addr == "" && n > 0 {
		addr = r.cfg.Contacts[rand.N(n)]
	}
	if addr != "" {
		r.behind(from.UID, addr, state)
	}
}
