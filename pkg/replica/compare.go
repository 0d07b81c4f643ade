package replica

import (
	"cmp"
	"fmt"
	"time"

	"are-we-alive/pkg/awa"
)

// Machines are cloned, rolled back and restored, and then equal numbers are not
// equal lists. So each agent holds what the others say of their lists, in every
// ping and every request, against its own. What it finds is kept in the peer, until
// that agent says something better or falls silent; reconcile acts on it.

// difference is what an agent said last of its list when it was not the same
// line of changes as ours.
type difference struct {
	code    awa.HealthCode
	addr    string // where it can be asked; "" when it is not known
	history awa.History
	at      time.Time
}

// Compare returns how another agent's list relates to this agent's, as far as that can be
// known from what it says: "" when one is the beginning of the other, or may be.
func (r *Replica) Compare(self awa.Self) awa.HealthCode {
	code, _ := r.compareLists(self.Cluster, self.History, self.Position())
	return code
}

// compareLists is Compare; known is false when the digests could not be compared,
// since the other list is longer or of a program that knows none.
func (r *Replica) compareLists(cluster string, h awa.History, at awa.Position) (code awa.HealthCode, known bool) {
	m := r.list.Meta()
	switch {
	case cluster == "" || m.Cluster == "":
		return "", false
	case cluster != m.Cluster:
		return awa.OtherCluster, true
	case h != m.History:
		return awa.OtherHistory, true
	case at.Digest == awa.Digest{}:
		return "", false
	}
	ours, held, err := r.list.DigestAt(at.State)
	switch {
	case err != nil || !held:
		return "", false
	case ours != at.Digest:
		return awa.Diverged, true
	}
	return "", true
}

// observe keeps what an agent, which can be asked at addr, says of its list.
func (r *Replica) observe(uid, addr, cluster string, h awa.History, at awa.Position) {
	code, known := r.compareLists(cluster, h, at)
	if !known {
		return
	}
	r.note(uid, func(p *peer) {
		if code == awa.OtherHistory && p.differs.history != h {
			r.metHistory.Store(true)
		}
		p.differs = difference{code, addr, h, time.Now()}
	})
}

func (r *Replica) currentDifferences() map[string]difference {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peers.differences(time.Now())
}

// Conditions are what this agent finds of its own list, and of agents that are
// not on it: those that are, Compare is for.
func (r *Replica) Conditions() []awa.Condition {
	all := r.ownConditions()
	for _, k := range r.callers() {
		if k.found.Code != "" {
			all = append(all, k.found)
		}
	}
	for uid, d := range r.currentDifferences() {
		if _, listed := r.list.Agent(uid); listed {
			continue
		}
		name := cmp.Or(d.addr, "the agent "+uid)
		switch d.code {
		case awa.OtherHistory:
			all = append(all, awa.Condition{Code: d.code, Text: fmt.Sprintf("%s uses another copy of the node list (%s "+
				"instead of %s): %s", name, d.history, r.list.Meta().History, r.historyAdvice(d.history))})
		case awa.OtherCluster:
			all = append(all, awa.Condition{Code: d.code, Text: fmt.Sprintf("%s belongs to another cluster: compare "+
				"awa-agent node list on both sides. Stop the wrong agent, move its data directory away and start it with "+
				"join, or remove the address from its list", name)})
		case awa.Diverged:
			all = append(all, awa.Condition{Code: d.code, Text: d.code.Of(name)})
		}
	}
	return all
}

// ownConditions are those of this agent itself.
func (r *Replica) ownConditions() []awa.Condition {
	r.mu.Lock()
	own, claim, addr, file := r.own, r.unregistered, r.ownAddr, r.setAsideIn
	r.mu.Unlock()
	var all []awa.Condition
	if entry, ok := r.list.Agent(r.uid); ok && r.raft.Held() {
		claim = r.copyOf(entry, addr)
	}
	damaged := awa.Condition{}
	if err := r.list.Damaged(); err != nil {
		damaged = awa.Condition{Code: awa.DataDamaged, Text: err.Error()}
	}
	saved := awa.Condition{}
	if file != "" {
		saved = awa.Condition{Code: awa.SetAside, Text: r.name(r.uid) + " " + file}
	}
	for _, c := range []awa.Condition{own, claim, damaged, r.raft.Disk.Condition(), saved} {
		if c.Code != "" {
			c.Agent = r.name(r.uid)
			all = append(all, c)
		}
	}
	return all
}

// historyAdvice says what becomes of an agent with another history.
func (r *Replica) historyAdvice(theirs awa.History) string {
	ours := r.list.Meta().History
	switch {
	case theirs.Epoch > ours.Epoch && theirs.GivesWay(r.ledFor(), time.Now()):
		return "awa-agent recover was not needed, so it switches back automatically"
	case theirs.Epoch > ours.Epoch:
		return "the cluster switches to it automatically"
	case theirs.Epoch < ours.Epoch:
		return "it switches automatically"
	}
	return "you must choose a list: stop the agents with the other list, empty their data directories and let " +
		"them join"
}

// setOwn sets, or with an empty code clears, what is wrong with this agent's
// own list.
func (r *Replica) setOwn(code awa.HealthCode, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.own = awa.Condition{}
	if code != "" {
		r.own = awa.Condition{Code: code, Text: fmt.Sprintf(format, args...)}
	}
}
