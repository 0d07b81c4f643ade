package replica

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// Push takes news of a decided change from another agent. applied is false when
// it was held already; awa.ErrGap says that the agent will get what it lacks by
// itself. A push is not believed: a leader refuses it, a voter looks for the
// change in its own log, and others ask the leader.
func (r *Replica) Push(from awa.Caller, c awa.Change) (applied bool, err error) {
	switch {
	case r.list.Meta().Cluster == "":
		return false, awa.NotJoined("")
	case r.IsLeader():
		return false, awa.Faultf(awa.ErrConflict, "the leader accepts no pushed changes: nothing was changed")
	case c.ID <= r.list.State():
		return false, r.list.Apply([]awa.Change{c}) // reports whether it is the same
	}
	next := r.list.State() + 1
	r.behind(from, c.ID)
	if c.ID == next {
		ctx, cancel := context.WithTimeout(context.Background(), newsWithin)
		defer cancel()
		if r.list.Wait(ctx, c.ID) == nil {
			err := r.list.Apply([]awa.Change{c}) // reports whether it is the one that came
			return err == nil, err
		}
	}
	return false, awa.Faultf(awa.ErrGap, "change %d can't follow change %d yet: the agent fetches it from the leader",
		c.ID, next-1)
}

const (
	// newsWithin is how long a push waits until the leader was asked for the
	// change. It must be below Timing.Push.
	newsWithin = 400 * time.Millisecond
)

// acceptChanges takes changes that another agent was asked for, and returns how many of
// them the list holds now. To a voter Raft brings them.
func (r *Replica) acceptChanges(changes []awa.Change) (int, error) {
	if r.raft.Replicates() {
		return 0, nil
	}
	err := r.list.Apply(changes)
	r.raft.Disk.Failed(err)
	return len(changes), err
}
