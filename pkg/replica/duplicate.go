package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
)

// Every request from an agent carries its uid and address. A caller that does not match the list is
// either unlisted or one of two agents that claim a node: a second server has the node's name or a
// copy of its data directory. A request alone proves nothing, so both the caller and the node are
// pinged.

const (
	// unlistedAfter is how long an agent may call before it is reported as unlisted. It gives a new
	// agent time to register.
	unlistedAfter = 15 * time.Second
	// verifyEvery is how often the callers are pinged.
	verifyEvery = 5 * time.Second
	// copyAgain is how long an agent that seems to be a copy waits before it checks again. By then,
	// other agents' sightings of its previous process have expired.
	copyAgain = 3 * time.Second
)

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
	tick := time.NewTicker(min(verifyEvery, 5*r.cfg.Timing.Tick))
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		r.verifyCallers(ctx)
		if r.copied.Load() || r.suspect() {
			r.copied.Store(r.isCopy(ctx, holderWithin))
		}
	}
}

// verifyCallers forgets silent callers and pings a random sample of the rest.
func (r *Replica) verifyCallers(ctx context.Context) {
	r.mu.Lock()
	r.peers.prune(time.Now(), func(uid string) bool {
		_, ok := r.list.Agent(uid)
		return ok
	})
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
	self, at, err := r.reach(ctx, k.from)
	if err == nil {
		r.Answered(at, self)
	}
	node, listed := r.list.Agent(k.from.UID)
	var namesake awa.Node // another node with its name, whose agent does not answer
	switch {
	case listed && err != nil: // the node or the caller has moved
		return awa.Condition{}
	case listed && k.from.UID == r.uid && at == node.Addr(): // this agent is the one that is not on the list
		r.mu.Lock()
		own := r.ownAddr
		r.mu.Unlock()
		return awa.Condition{Code: awa.Duplicate, Agent: node.Name, Text: r.copyOf(node, own).Text}
	case listed && k.from.UID == r.uid:
		return awa.Condition{Code: awa.Duplicate, Agent: node.Name, Text: copies(node.Name, node.Addr(), at)}
	case listed:
		if !r.heldAgainst(ctx, node, self) {
			return awa.Condition{}
		}
		if _, _, err := r.reach(ctx, k.from); err != nil { // it may have been restarted in between
			return awa.Condition{}
		}
		return awa.Condition{Code: awa.Duplicate, Agent: node.Name, Text: copies(node.Name, node.Addr(), at)}
	case err == nil && self.Cluster == r.list.Meta().Cluster:
		for _, n := range r.list.Nodes() {
			if n.Key() != awa.NameKey(self.Name) || n.UID == self.UID {
				continue
			}
			if namesake = n; r.heldAgainst(ctx, n, self) {
				return awa.Condition{Code: awa.Duplicate, Agent: n.Name, Text: fmt.Sprintf("two agents claim node %s: %s "+
					"(on the list) and %s: stop one, or change its my_name and my_host", n.Name, n.Addr(), at)}
			}
		}
	}
	// A caller that can't be pinged is reported for as long as it keeps calling.
	fresh, silent := time.Since(k.first) < min(unlistedAfter, 15*r.cfg.Timing.Tick), time.Since(k.last) > stillCalls
	if fresh || err != nil && silent {
		return awa.Condition{}
	}
	return awa.Condition{Code: awa.Unlisted, Text: r.unlisted(self.Name, at, namesake)}
}

// unlisted returns advice about an agent that has the cluster key but is not on the list.
func (r *Replica) unlisted(name, at string, namesake awa.Node) string {
	switch n := namesake; {
	case n.UID != "" && n.Addr() == at:
		return fmt.Sprintf("%s at %s replaces node %s as soon as the node list can be changed", name, at, n.Name)
	case n.UID != "":
		return fmt.Sprintf("%s at %s has the name of node %s, which is silent at %s: it replaces the node after %v, "+
			"or at once after awa-agent node remove %s", name, at, n.Name, n.Addr(), r.cfg.Timing.Vacate,
			n.Name)
	case n.Name != "": // its node was added before
		return fmt.Sprintf("%s at %s has not registered as node %s yet: its log says why", name, at, n.Name)
	}
	who := name
	if awa.CheckName(name) != nil { // the user may paste the command
		who, name = "an agent", "NAME"
	}
	host, port, _ := net.SplitHostPort(at)
	return fmt.Sprintf("%s at %s has the cluster key but is not on the list: stop it, or run awa-agent node add "+
		"%s %s %s", who, at, name, host, port)
}

// heldAgainst reports whether a process other than caller answers as the node's agent at its address.
func (r *Replica) heldAgainst(ctx context.Context, n awa.Node, caller awa.Self) bool {
	who, instance := r.whoAnswers(ctx, n)
	return n.UID == r.uid || who == itsAgent && instance != caller.Instance
}

// copies returns the message for two agents with one uid.
func copies(name, listed, other string) string {
	return fmt.Sprintf("two agents claim node %s: %s (on the list) and %s: one runs on a copied data directory. "+
		"Stop the copy, change its host name and empty its data directory", name, listed, other)
}

// reach pings a caller at the address that it states, and then at the IP address that it called from.
func (r *Replica) reach(ctx context.Context, from awa.Caller) (self awa.Self, at string, err error) {
	at = from.Addr
	if self, err = r.ping(ctx, at); err == nil && self.UID == from.UID && self.Instance == from.Instance {
		return self, at, nil
	}
	_, port, splitErr := net.SplitHostPort(from.Addr)
	if splitErr != nil || from.IP == "" {
		return awa.Self{}, at, errNotThere
	}
	there := net.JoinHostPort(from.IP, port)
	if self, err = r.ping(ctx, there); err == nil && self.UID == from.UID && self.Instance == from.Instance {
		return self, there, nil
	}
	return awa.Self{}, at, errNotThere
}

var errNotThere = errors.New("the agent that called is not there")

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
// just be unreachable.
func (r *Replica) holdOrRelease() error {
	switch copied, held := r.copied.Load(), r.raft.Held(); {
	case copied && !held:
		r.log.Error("another agent uses a copy of this data directory: not voting")
		return r.raft.Hold()
	case !copied && held && r.holdsEntry():
		r.log.Info("the agent with a copy of this data directory is gone: voting again")
		return r.raft.Release()
	}
	return nil
}

// holdsEntry reports whether the list has this agent's address. It is always true for a sole voter,
// which can't edit the list before it leads.
func (r *Replica) holdsEntry() bool {
	entry, ok := r.list.Agent(r.uid)
	r.mu.Lock()
	defer r.mu.Unlock()
	return ok && entry.Addr() == r.ownAddr || r.onlyVoter()
}

// suspect reports whether another agent may be running with this agent's uid.
func (r *Replica) suspect() bool {
	r.mu.Lock()
	claimed := r.unregistered.Code == awa.Duplicate
	r.mu.Unlock()
	return claimed || len(r.peer(r.uid).callers) > 0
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
	alive := 0
	for _, s := range results {
		switch {
		case s.alive && s.own:
			return true
		case s.alive:
			alive++
		}
	}
	return 2*alive > len(results)
}
