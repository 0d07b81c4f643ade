package replica

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
)

// Every request from an agent carries its uid and address. A caller that does not match the list is
// either unlisted or one of two agents that claim a node: a second server has the node's name or a
// copy of its data directory. A request alone proves nothing, so both the caller and the node are
// pinged.

// copyAgain is how long an agent that seems to be a copy waits before it checks again. By then, other
// agents' sightings of its previous process have expired.
const copyAgain = 3 * time.Second

// caller is an agent whose requests do not match the list.
type caller struct {
	from        awa.Caller
	first, last time.Time
	found       awa.Condition // zero while nothing is known
}

func (r *Replica) callers() []caller {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peers.callers()
}

// watchCallers verifies the remembered callers every few seconds until ctx ends.
func (r *Replica) watchCallers(ctx context.Context) error {
	for backoff.Wait(ctx, 5*r.cfg.Timing.Tick) == nil {
		r.verifyCallers(ctx)
		r.mu.Lock()
		claimed := r.unregistered.Code == awa.Duplicate
		r.mu.Unlock()
		if r.copied.Load() || claimed || len(r.peer(r.uid).callers) > 0 {
			r.copied.Store(r.isCopy(ctx, holderWithin))
		}
	}
	return nil
}

// verifyCallers forgets silent callers and pings a random sample of the rest.
func (r *Replica) verifyCallers(ctx context.Context) {
	r.mu.Lock()
	r.peers.prune(time.Now(), func(uid string) bool { return r.listed(uid) != "" })
	callers := r.peers.callers()
	r.mu.Unlock()
	var all sync.WaitGroup
	for _, k := range callers[:min(len(callers), asksInFlight)] {
		all.Go(func() {
			found := r.verify(ctx, k)
			if found.Code != "" && found.Code != k.found.Code {
				r.log.Warn("a request came from an agent that does not match the node list",
					"code", string(found.Code), "why", found.Text)
			}
			r.note(k.from.UID, func(p *peer) {
				now := p.callers[k.from.Instance]
				now.found = found
				p.callers[k.from.Instance] = now
			})
		})
	}
	all.Wait()
}

// verify pings a caller, and the node that it claims to be.
func (r *Replica) verify(ctx context.Context, k caller) awa.Condition {
	self, at, there := r.reach(ctx, k.from)
	if there {
		r.Answered(at, self)
	}
	node, listed := r.list.Agent(k.from.UID)
	switch {
	case !listed:
	case !there: // the node or the caller has moved
		return awa.Condition{}
	case k.from.UID == r.uid && at == node.Addr(): // this agent is the one that is not on the list
		return r.copyOf(node)
	case !r.heldAgainst(ctx, node, self):
		return awa.Condition{}
	default:
		if _, _, still := r.reach(ctx, k.from); !still { // it may have been restarted in between
			return awa.Condition{}
		}
		return copies(node, at)
	}
	nodes := r.list.Nodes()
	if i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.Key() == awa.NameKey(self.Name) }); i >= 0 &&
		self.Cluster == r.list.Meta().Cluster {
		if node = nodes[i]; r.heldAgainst(ctx, node, self) {
			return namesakes(node, at)
		}
	}
	// A new agent gets time to register. A caller that can't be pinged is reported for as long as it keeps calling.
	fresh, silent := time.Since(k.first) < 15*r.cfg.Timing.Tick, time.Since(k.last) > stillCalls
	if fresh || !there && silent {
		return awa.Condition{}
	}
	return r.unlisted(self.Name, at, node)
}

// heldAgainst reports whether a process other than caller answers as the node's agent at its address.
func (r *Replica) heldAgainst(ctx context.Context, n awa.Node, caller awa.Self) bool {
	who, instance := r.whoAnswers(ctx, n)
	return n.UID == r.uid || who == itsAgent && instance != caller.Instance
}

// reach pings a caller at the address that it states, and then at the IP address that it called from.
func (r *Replica) reach(ctx context.Context, from awa.Caller) (self awa.Self, at string, there bool) {
	addrs := []string{from.Addr}
	if _, port, err := net.SplitHostPort(from.Addr); err == nil && from.IP != "" {
		addrs = append(addrs, net.JoinHostPort(from.IP, port))
	}
	for _, at := range addrs {
		if self, err := r.ping(ctx, at); err == nil && self.UID == from.UID && self.Instance == from.Instance {
			return self, at, true
		}
	}
	return awa.Self{}, from.Addr, false
}

// holdIfCopy keeps Raft stopped while another agent with the same uid answers at this agent's listed
// address, because two voters with one uid could vote twice. It checks twice, because a held agent
// resumes only once the list has its address, and that edit may need its vote.
func (r *Replica) holdIfCopy(ctx context.Context) error {
	if r.isCopy(ctx, time.Second) && (backoff.Wait(ctx, copyAgain) != nil || r.isCopy(ctx, time.Second)) {
		r.copied.Store(true)
		return r.holdOrRelease()
	}
	return nil
}

// holdOrRelease stops Raft if another agent uses this agent's uid. It restarts Raft only when that
// agent is gone and the list has this agent's address, because during a partition the other agent may
// just be unreachable. A sole voter does not wait for its address, because it can't edit the list before it leads.
func (r *Replica) holdOrRelease() error {
	switch copied, held := r.copied.Load(), r.raft.Held(); {
	case copied && !held:
		r.log.Error("another agent uses a copy of this data directory: not voting")
		return r.raft.Hold(true)
	case !copied && held && (r.listed(r.uid) == r.cfg.Node.Addr() || r.list.Meta().OnlyVoter()):
		r.log.Info("the agent with a copy of this data directory is gone: voting again")
		return r.raft.Hold(false)
	}
	return nil
}

// isCopy reports whether another agent with the same uid answers at this agent's listed address,
// according to this agent or most of the agents that it asks. Just after a restart at a new address it
// can be wrong, because an answer may come from a sweep that saw the previous process.
func (r *Replica) isCopy(ctx context.Context, within time.Duration) bool {
	entry, ok := r.list.Agent(r.uid)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	results := r.probeHolder(ctx, entry)
	gone := slices.DeleteFunc(slices.Clone(results), func(s probeResult) bool { return s.alive })
	return 2*len(gone) < len(results)
}
