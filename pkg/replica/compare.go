package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Servers get cloned, rolled back and restored, so two lists with the same state can differ. Every
// ping and request therefore has the position of its sender's list.

// Compare returns the health code for a conflict between another agent's list and ours. It returns ""
// if one list is, or may be, a prefix of the other.
func (r *Replica) Compare(self awa.Self) awa.HealthCode { return r.compareLists(listIn(self, "")) }

// compareLists implements Compare. The digests can't be compared if the other list is longer or comes
// from a release without digests.
func (r *Replica) compareLists(l peerList) awa.HealthCode {
	switch m := r.list.Meta(); {
	case l.cluster == "" || m.Cluster == "":
		return ""
	case l.cluster != m.Cluster:
		return awa.OtherCluster
	case l.history != m.History:
		return awa.OtherHistory
	}
	if ours, held, _ := r.list.DigestAt(l.State); held && l.Digest != (awa.Digest{}) && ours != l.Digest {
		return awa.Diverged
	}
	return ""
}

// otherLists returns the lists that other agents have had recently and that are not exactly ours.
func (r *Replica) otherLists() []peerList {
	own := ownList(r.list)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peers.unlike(own, time.Now())
}

// Conditions returns the problems of this agent and of unlisted agents. For listed agents, use Compare.
func (r *Replica) Conditions() []awa.Condition {
	all := r.ownConditions()
	for _, k := range r.callers() {
		all = append(all, k.found)
	}
	for _, l := range r.otherLists() {
		if l.uid == "" || r.listed(l.uid) != "" {
			continue
		}
		c, name := awa.Condition{Code: r.compareLists(l)}, cmp.Or(l.addr, "the agent "+l.uid)
		switch c.Code {
		case awa.OtherHistory:
			c.Text = fmt.Sprintf("%s uses another copy of the node list (%s instead of %s): %s", name, l.history,
				r.list.Meta().History, r.historyAdvice(l.history))
		case awa.OtherCluster:
			c.Text = name + " belongs to another cluster: compare awa-agent node list on both sides. Stop the wrong " +
				"agent, move its data directory away and start it with join, or remove the address from its list"
		case awa.Diverged:
			c.Text = c.Code.Of(name)
		}
		all = append(all, c)
	}
	return slices.DeleteFunc(all, func(c awa.Condition) bool { return c.Code == "" })
}

// ownConditions returns the problems of this agent.
func (r *Replica) ownConditions() (all []awa.Condition) {
	r.mu.Lock()
	conflict, claim, saved := r.conflict, r.unregistered, r.saved
	r.mu.Unlock()
	if entry, ok := r.list.Agent(r.uid); ok && r.raft.Held() {
		claim = r.copyOf(entry)
	}
	var damaged awa.Condition
	if err := r.list.Damaged(); err != nil {
		damaged = awa.Condition{Code: awa.DataDamaged, Text: err.Error()}
	}
	for _, c := range []awa.Condition{conflict, claim, damaged, r.raft.Disk.Condition(), saved} {
		if c.Code != "" {
			c.Agent = r.name(r.uid)
			all = append(all, c)
		}
	}
	return all
}

// set stores a condition of this agent and returns the previous one.
func (r *Replica) set(field *awa.Condition, c awa.Condition) (before awa.Condition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before, *field = *field, c
	return before
}

func conditionf(code awa.HealthCode, format string, args ...any) awa.Condition {
	return awa.Condition{Code: code, Text: fmt.Sprintf(format, args...)}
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
