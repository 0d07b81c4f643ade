package replica

import (
	"cmp"
	"fmt"
	"time"

	"are-we-alive/pkg/awa"
)

// Servers get cloned, rolled back and restored, so two lists with the same state can differ. Each
// agent therefore compares its list with the position in every ping and request. A difference is
// stored in the peer until that agent's list matches or the agent goes silent. reconcile acts on it.

// difference records that another agent's list conflicted with ours when we last heard from it.
type difference struct {
	code    awa.HealthCode
	addr    string // the agent's address, or "" if unknown
	history awa.History
	at      time.Time
}

// Compare returns the health code for a conflict between another agent's list and ours. It returns ""
// if one list is, or may be, a prefix of the other.
func (r *Replica) Compare(self awa.Self) awa.HealthCode {
	code, _ := r.compareLists(self.Cluster, self.History, self.Position())
	return code
}

// compareLists implements Compare. known is false if the digests can't be compared, because the other
// list is longer or comes from a release without digests.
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

// observe records how the list of the agent at addr compares with ours.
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

// Conditions returns the problems of this agent and of unlisted agents. For listed agents, use Compare.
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

// ownConditions returns the problems of this agent.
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

// historyAdvice returns the advice to show for an agent with another history.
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

// setOwn records a problem with this agent's own list. An empty code clears it.
func (r *Replica) setOwn(code awa.HealthCode, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.own = awa.Condition{}
	if code != "" {
		r.own = awa.Condition{Code: code, Text: fmt.Sprintf(format, args...)}
	}
}
