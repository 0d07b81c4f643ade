package replica

import (
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Before the leader removes an agent from the list, it takes away the agent's vote and, if necessary,
// gives it to another agent. So an administrator can stop a removed server at once and continue with
// the next.

// leaver is an agent that is about to be removed from the list.
type leaver struct {
	uid   string
	until time.Time
}

// leaveWithin is how long a removal waits for the vote to be taken. It must be below Timing.attempt.
const leaveWithin = 2 * time.Second

// awaitLeaver waits up to leaveWithin until the agent that e removes has lost its vote and the number
// of voters is odd. An even number is transitional and tolerates fewer failures. awaitLeaver fails if
// the remaining agents could not edit the list without that agent.
func (r *Replica) awaitLeaver(ctx context.Context, e awa.ParsedEdit) error {
	leaves, ok := r.leaverOf(e)
	if !ok {
		return nil
	}
	r.mu.Lock()
	r.leaver = leaver{leaves.UID, time.Now().Add(successorFor)}
	r.mu.Unlock()
	var voters []string
	votes := func() bool {
		voters = r.list.Meta().Voters.UIDs
		return slices.Contains(voters, leaves.UID)
	}
	ctx, cancel := context.WithTimeout(ctx, leaveWithin)
	defer cancel()
	r.awaitVoters(ctx, func() bool { return !votes() && len(voters)%2 == 1 })
	if votes() && len(voters) <= 2 && r.IsLeader() {
		return awa.Faultf(awa.ErrConflict, "%s has the only vote: try again when another agent has been online for "+
			"%v, or remove the others first", leaves.Name, r.cfg.Timing.Settle)
	}
	return nil
}

// leaverOf returns the node that must lose its vote before e is made, if any.
func (r *Replica) leaverOf(e awa.ParsedEdit) (leaves awa.Node, ok bool) {
	if e.Edit().Action != awa.Delete {
		return leaves, false
	}
	others := false
	for _, n := range r.list.Nodes() {
		if n.ID == e.Node().ID {
			leaves = n
		} else if n.UID != "" {
			others = true
		}
	}
	return leaves, others && slices.Contains(r.list.Meta().Voters.UIDs, leaves.UID)
}

// currentLeaver returns the uid of the agent that is about to be removed, "" for none.
func (r *Replica) currentLeaver() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().Before(r.leaver.until) {
		return r.leaver.uid
	}
	return ""
}
