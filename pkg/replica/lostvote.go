package replica

import (
	"context"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// One or two agents have one voter, and more agents have one in their first seconds. If that server is reinstalled, no
// agent has a vote. The reinstalled agent then takes the vote itself: it becomes the only voter of a new history with the
// longest list of all agents, as after awa-agent recover, and the others follow it.
//
// This proves that the vote is lost, once all of it has been true for lostFor:
//
//   - This agent is not on the list. A node with its name is, with the uid of another agent, the predecessor.
//   - Other agents that ping that node reach this agent. An agent with a wrong my_host, or on another port, is not
//     reached there. One that runs on a copy of the predecessor's data has its uid.
//   - All other agents on the list answer, which takes the cluster's key. None of them has a vote, and none has a longer
//     list. So nobody but the predecessor can have had a vote.
//   - The predecessor calls nobody here: it has not moved to another address.
//
// Two agents can't both find that: each of them needs the answer of the other one, under the uid on the list.
//
// Two voters, as there are for a moment on the way from one to three, don't count: the other one may know of more edits
// than its list has. Then somebody must run awa-agent recover, as with a majority of three.
//
// The predecessor's disk may come back, for example a volume that was not mounted. Its history is the earlier one then,
// so that agent saves the changes that only it had to a file, and follows: see followFirst.

// lostFor is longer than the time between two background sweeps. An agent that is missing on an old list has called by
// then, which brings the newer list.
const lostFor = 6 * time.Second

// takeLostVote makes this agent the only voter if it replaces the only one there was.
func (r *Replica) takeLostVote(ctx context.Context) error {
	before, ok := r.predecessor()
	if !ok || !r.voteLost(ctx, before) {
		r.voteLostSince = time.Time{}
		return nil
	}
	if r.voteLostSince.IsZero() {
		r.voteLostSince = time.Now()
	}
	if time.Since(r.voteLostSince) < lostFor {
		return nil
	}
	done, err := r.raft.Recover()
	if err != nil {
		return fmt.Errorf("become the only voter: %w", err)
	}
	if done {
		r.log.Warn("this server had the only vote, and took it again after a reinstall",
			"node", before.Name, "old_uid", before.UID, "history", r.list.Meta().History, "state", r.list.State())
	}
	return nil
}

// predecessor returns the node that has this agent's name and the uid of another one, if this agent is not on the list
// and nobody leads.
func (r *Replica) predecessor() (n awa.Node, ok bool) {
	r.mu.Lock()
	name := awa.NameKey(r.ownName)
	r.mu.Unlock()
	if _, listed := r.list.Agent(r.uid); listed || r.Leader() != "" || len(r.Voters()) > 1 {
		return n, false
	}
	nodes := r.list.Nodes()
	i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.UID != "" && n.Key() == name })
	if i < 0 {
		return n, false
	}
	return nodes[i], true
}

// voteLost reports whether this agent has taken the place of the only voter, as far as can be seen now.
func (r *Replica) voteLost(ctx context.Context, before awa.Node) bool {
	if _, calls := r.peer(before.UID).callsFrom(time.Now()); calls || r.CallsSince(before.UID, time.Time{}) {
		return false
	}
	var others []string
	for _, n := range r.list.Nodes() {
		if n.UID != "" && n.UID != before.UID {
			others = append(others, n.UID)
		}
	}
	answers := r.ask(ctx, others...)
	if len(others) == 0 || len(answers) < len(others) || slices.ContainsFunc(answers, r.mayVote) {
		return false
	}
	probed := r.probeFromOthers(ctx, before)
	return len(probed) > 0 && !slices.ContainsFunc(probed, func(p probeResult) bool { return !p.mine })
}

// mayVote reports whether an agent has or may have a vote, or has a longer list. One that was about to get a vote has the
// voters' log, and knows that it is none of them.
func (r *Replica) mayVote(self awa.Self) bool {
	votes := self.LogIndex > 0
	if self.Voters != nil {
		votes = slices.Contains(self.Voters.UIDs, self.UID)
	}
	return votes || self.State > r.list.State()
}
