package replica

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// Push handles a change that another agent announces. applied is false if the list already had it.
// awa.ErrGap means that this agent will fetch the missing changes itself. A push is only a hint: a
// leader refuses it, a voter waits for its own log, and other agents fetch from the leader (see RecordRequest).
func (r *Replica) Push(c awa.Change) (applied bool, err error) {
	switch {
	case r.list.Meta().Cluster == "":
		return false, awa.NotJoined("")
	case r.IsLeader():
		return false, awa.Faultf(awa.ErrConflict, "the leader accepts no pushed changes: nothing was changed")
	case c.ID <= r.list.State():
		return false, r.list.Apply([]awa.Change{c}) // fails if the stored change differs
	}
	next := r.list.State() + 1
	if c.ID == next {
		if err := r.awaitState(context.Background(), c.ID, arrivalTimeout); err == nil {
			err := r.list.Apply([]awa.Change{c}) // fails if the change that arrived differs
			return err == nil, err
		}
	}
	return false, awa.Faultf(awa.ErrGap, "change %d can't follow change %d yet: the agent fetches it from the leader",
		c.ID, next-1)
}

// arrivalTimeout is how long Push waits for the announced change to arrive from the leader. It must be below the
// timeout of the sender's request (see push).
const arrivalTimeout = 400 * time.Millisecond

const (
	// pushPause is how much the leader's pause between two rounds of pushes grows for each agent beyond the first
	// unpacedAgents. In a large cluster, the pause lets one round cover many changes.
	pushPause     = 200 * time.Microsecond
	unpacedAgents = 250
)

// pushLoop pushes changes while this agent leads, until ctx ends. An agent gets only the newest change, and asks for
// earlier ones.
// The original program has no uid and never asks, so it gets each change that it lacks, in order, starting with
// the state in its last answer.
func (r *Replica) pushLoop(ctx context.Context) error {
	var pushes errgroup.Group
	pushes.SetLimit(maxInFlight)
	state := r.list.State()
	for ctx.Err() == nil {
		grown := r.awaitState(ctx, state+1, r.untilTick()) == nil
		state = r.list.State()
		if !r.IsLeader() {
			continue
		}
		for _, addr := range r.listedRubyPrograms() {
			r.startPush(ctx, &pushes, "", addr, state)
		}
		if !grown {
			continue
		}
		agents := r.list.Agents()
		for _, n := range agents {
			// outbound-only agents fetch after their next ping
			if n.UID != r.uid && !r.isOffline(n.UID) && !n.IsOutboundOnly() {
				r.startPush(ctx, &pushes, n.UID, n.Addr(), state)
			}
		}
		if paced := len(agents) - unpacedAgents; paced > 0 {
			backoff.Wait(ctx, time.Duration(paced)*pushPause)
		}
	}
	return pushes.Wait()
}

// listedRubyPrograms returns the addresses of the nodes that run the original program.
func (r *Replica) listedRubyPrograms() []string {
	r.mu.Lock()
	addrs := slices.Collect(maps.Keys(r.peers.rubyPrograms))
	r.mu.Unlock()
	return slices.DeleteFunc(addrs, func(addr string) bool { return !r.list.HasUnregistered(addr) })
}

// startPush starts pushing to a server, unless nothing is due or a push is under way. uid is "" for the original program.
func (r *Replica) startPush(ctx context.Context, pushes *errgroup.Group, uid, addr string, state uint64) {
	key := cmp.Or(uid, addr)
	start := false
	r.updatePeer(key, func(p *peer) {
		if uid != "" {
			p.nextPush = state
		}
		if !p.pushing && p.hasChangeToPush(state) {
			p.pushing = true
			start = true
		}
	})
	if start {
		pushes.Go(func() error {
			r.pushPendingChanges(ctx, key, addr)
			return nil
		})
	}
}

// hasChangeToPush reports whether a list with the given state has a change that must still be pushed to p.
func (p peer) hasChangeToPush(state uint64) bool { return p.nextPush > 0 && p.nextPush <= state }

// pushPendingChanges pushes to one server until no change is due or a push fails.
func (r *Replica) pushPendingChanges(ctx context.Context, key, addr string) {
	hasUID := key != addr
	again := true
	for again {
		id := r.peer(key).nextPush
		err := r.push(ctx, addr, id)
		fetchesItself := hasUID && errors.Is(err, awa.ErrGap)
		// Decide under the lock whether to go on. Otherwise pushLoop could skip this server for a new change.
		r.updatePeer(key, func(p *peer) {
			if err == nil || fetchesItself {
				p.nextPush = max(p.nextPush, id+1)
			} else {
				p.nextPush = 0
			}
			again = p.hasChangeToPush(r.list.State()) && r.IsLeader()
			p.pushing = again
		})
	}
}

// push sends the change with the given id to the server at addr, and waits at most a second.
func (r *Replica) push(ctx context.Context, addr string, id uint64) error {
	changes, err := r.list.Changes(id-1, 1)
	if len(changes) == 0 {
		return cmp.Or(err, errors.New("the change was dropped meanwhile"))
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	err = r.cfg.Peers.Push(ctx, addr, changes[0])
	if err != nil {
		r.log.Debug("a push failed", "to", addr, "change", id, "error", err)
	}
	return err
}
