package replica

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/pkg/awa"
)

// Push handles a change that another agent announces. applied is false if the list already had it.
// awa.ErrGap means that this agent will fetch the missing changes itself. A push is only a hint: a
// leader refuses it, a voter waits for its own log, and other agents fetch from the leader.
func (r *Replica) Push(from awa.Caller, c awa.Change) (applied bool, err error) {
	switch {
	case r.list.Meta().Cluster == "":
		return false, awa.NotJoined("")
	case r.IsLeader():
		return false, awa.Faultf(awa.ErrConflict, "the leader accepts no pushed changes: nothing was changed")
	case c.ID <= r.list.State():
		return false, r.list.Apply([]awa.Change{c}) // fails if the stored change differs
	}
	next := r.list.State() + 1
	r.behindCaller(from, c.ID)
	if c.ID == next {
		ctx, cancel := context.WithTimeout(context.Background(), newsWithin)
		defer cancel()
		if r.list.Wait(ctx, c.ID) == nil {
			err := r.list.Apply([]awa.Change{c}) // fails if the change that arrived differs
			return err == nil, err
		}
	}
	return false, awa.Faultf(awa.ErrGap, "change %d can't follow change %d yet: the agent fetches it from the leader",
		c.ID, next-1)
}

// newsWithin is how long Push waits for the change to arrive from the leader. It must be below Timing.Push.
const newsWithin = 400 * time.Millisecond

// pushNews sends the newest change to every agent whenever the list has grown and this agent leads. An agent that lacks
// earlier ones asks for them, so nothing needs to be queued.
func (r *Replica) pushNews(ctx context.Context) error {
	var all errgroup.Group
	all.SetLimit(asksInFlight)
	for at := r.list.State(); r.list.Wait(ctx, at+1) == nil && ctx.Err() == nil; {
		if at = r.list.State(); !r.IsLeader() {
			continue
		}
		wake(r.wakeOriginals)
		for _, n := range r.list.Nodes() {
			if n.UID == r.uid || n.UID == "" || r.offline(n.UID) { // it will ask when it is back
				continue
			}
			var busy bool
			if r.note(n.UID, func(p *peer) { busy, p.pushing = p.pushing, true }); !busy {
				all.Go(func() error { r.pushNewest(ctx, n); return nil })
			}
		}
	}
	return all.Wait()
}

// pushNewest pushes the newest change to an agent, again while newer ones come in.
func (r *Replica) pushNewest(ctx context.Context, n awa.Node) {
	for again := true; again; {
		sent := r.list.State()
		err := r.push(ctx, n.Addr(), sent)
		again = (err == nil || errors.Is(err, awa.ErrGap)) && r.IsLeader()
		r.note(n.UID, func(p *peer) { // under the lock, or pushNews could skip the agent for a new change
			again = again && sent < r.list.State()
			p.pushing = again
		})
	}
}

// push sends one change.
func (r *Replica) push(ctx context.Context, addr string, id uint64) error {
	changes, err := r.list.Changes(id-1, 1)
	if len(changes) == 0 {
		return cmp.Or(err, errors.New("the change was dropped meanwhile"))
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timing.Push)
	defer cancel()
	if err = r.cfg.Peers.Push(ctx, addr, changes[0]); err != nil {
		r.log.Debug("a push failed", "to", addr, "change", id, "error", err)
	}
	return err
}
