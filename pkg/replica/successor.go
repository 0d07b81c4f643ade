package replica

import (
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
	"are-we-alive/pkg/consensus"
)

// A reinstalled server has its old name and a new uid, and takes over its old entry. If its vote is
// needed, the leader makes the new uid a voter before it decides that edit. So an administrator can
// reinstall the next server as soon as the list shows this server.

// successor is an agent that is about to take over an entry.
type successor struct {
	addr  string
	of    string // the entry's previous uid
	until time.Time
}

const (
	// succeedWithin is how long the edit waits for the vote. It must be below
	// Timing.Patience.
	succeedWithin = 5 * time.Second
	// successorFor is how long a successor is treated as listed while its edit is pending.
	successorFor = 15 * time.Second
)

// awaitSuccessor waits up to succeedWithin until the agent that takes over an entry with e has its
// vote, if that is needed.
func (r *Replica) awaitSuccessor(ctx context.Context, e awa.ParsedEdit) {
	uid, s, ok := r.successorOf(e)
	if !ok || uid == r.uid { // this agent leads, so it has its vote
		return
	}
	for other, old := range r.currentSuccessors() {
		if other == s.of || old.of == s.of { // reinstalled once more
			r.note(other, func(p *peer) { p.succeeds = successor{} })
		}
	}
	r.note(uid, func(p *peer) { p.succeeds = s })
	r.awaitVoters(ctx, func() bool { return !r.needs(uid, s) })
}

// awaitVoters triggers voter changes until settled returns true, this agent stops leading, or
// succeedWithin has passed.
func (r *Replica) awaitVoters(ctx context.Context, settled func() bool) {
	ctx, cancel := context.WithTimeout(ctx, succeedWithin)
	defer cancel()
	backoff.Poll(ctx, 5*time.Millisecond, 100*time.Millisecond, func() bool {
		if !r.IsLeader() || settled() {
			return true
		}
		wake(r.wakeManager) // don't wait for the next tick
		return false
	})
}

// needs reports whether a successor still has to get a vote: it takes the place of
// a voter, or there are too few.
func (r *Replica) needs(uid string, s successor) bool {
	voters := r.list.Meta().Voters.UIDs
	online := 2 // this agent and the successor
	for _, n := range r.list.Nodes() {
		if n.UID != r.uid && n.UID != uid && n.UID != s.of && r.online(n.UID) {
			online++
		}
	}
	if slices.Contains(voters, uid) {
		return len(voters) < consensus.TargetVoters(online)
	}
	return slices.Contains(voters, s.of) || len(voters) < consensus.TargetVoters(online)
}

// successorOf returns the agent that takes over an entry with e, if any.
func (r *Replica) successorOf(e awa.ParsedEdit) (uid string, s successor, ok bool) {
	to := e.Node()
	if e.Edit().Action != awa.Update || to.UID == "" {
		return "", successor{}, false
	}
	nodes := r.list.Nodes()
	i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.ID == to.ID })
	if i < 0 || nodes[i].UID == "" || nodes[i].UID == to.UID {
		return "", successor{}, false
	}
	return to.UID, successor{to.Addr(), nodes[i].UID, time.Now().Add(successorFor)}, true
}

// currentSuccessors returns the unexpired successors, by uid.
func (r *Replica) currentSuccessors() map[string]successor {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peers.successors(time.Now())
}
