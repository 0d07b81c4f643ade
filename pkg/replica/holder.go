package replica

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"are-we-alive/pkg/awa"
)

// The holder of an entry is the agent with the entry's uid at the entry's address. It keeps the entry
// until it is proven to be gone. An agent that claims the entry with another uid or address asks other
// agents to ping the holder. Its own ping proves the holder gone only if none of them answers, because
// its DNS may resolve the entry's host to itself.

const (
	// holderAsked is how many other agents are asked.
	holderAsked = 5
	// holderWithin is how long they may take. A sweep with a dead node takes up to 2.2 s, and is
	// repeated if the agent was paused during it.
	holderWithin = 5 * time.Second
)

// probeResult is what one agent found at an entry's address.
type probeResult struct {
	own   bool // the result is from this agent's own ping
	alive bool // the holder answered
	mine  bool // this agent answered at the address
	// gone is how long the holder has been silent.
	gone time.Duration
}

// claimBlocked returns why this agent must not take over an entry yet, or the zero Condition.
func (r *Replica) claimBlocked(ctx context.Context, entry, want awa.Node) awa.Condition {
	move, need := entry.UID == r.uid, r.cfg.Timing.Vacate
	if move {
		need = r.cfg.Timing.Move
	}
	results := r.probeHolder(ctx, entry)
	mine, gone := 0, 0
	for _, s := range results {
		switch {
		case s.alive && move:
			return r.copyOf(entry, want.Addr())
		case s.alive:
			return awa.Condition{Code: awa.Duplicate, Text: fmt.Sprintf("two agents claim node %s: %s (on the list) and "+
				"%s: stop one, give the second another my_name and my_host, or start it with --take-over",
				entry.Name, entry.Addr(), want.Addr())}
		case s.mine:
			mine++
		case s.gone >= need:
			gone++
		}
	}
	switch {
	case 2*mine > len(results), 2*gone > len(results), entry.UID == "", !move && r.onlyVoter():
		return awa.Condition{} // a sole voter without an entry got its list from a restore
	case move:
		return awa.Condition{Code: awa.NotReached, Text: fmt.Sprintf("the list has this agent at %s, but it is at "+
			"%s: it moves after the old address has been silent for %v",
			entry.Addr(), want.Addr(), need)}
	}
	return awa.Condition{Code: awa.Unlisted, Text: fmt.Sprintf("the agent at %s has the name of node %s, which is "+
		"silent at %s: it replaces the node after %v, or now with --take-over or after awa-agent node remove %s", want.Addr(),
		entry.Name, entry.Addr(), need, entry.Name)}
}

// onlyVoter reports whether this agent is the only voter, as far as it knows.
func (r *Replica) onlyVoter() bool {
	voters := r.list.Meta().Voters.UIDs
	return len(voters) == 1 && voters[0] == r.uid
}

// copyOf returns the condition to report when this agent shares its uid with another agent.
func (r *Replica) copyOf(entry awa.Node, at string) awa.Condition {
	return awa.Condition{Code: awa.Duplicate, Text: copies(entry.Name, entry.Addr(), "this one, "+at)}
}

// probeHolder asks agents to ping the holder of an entry.
func (r *Replica) probeHolder(ctx context.Context, entry awa.Node) []probeResult {
	ctx, cancel := context.WithTimeout(ctx, holderWithin)
	defer cancel()
	own := make(chan probeResult, 1)
	go func() { own <- r.probeFromHere(ctx, entry) }()
	results := r.probeFromOthers(ctx, entry)
	s := <-own
	if len(results) == 0 || s.alive {
		results = append(results, s)
	}
	return results
}

// probeFromOthers asks a few other agents concurrently, preferring those that are online.
func (r *Replica) probeFromOthers(ctx context.Context, entry awa.Node) []probeResult {
	var online, rest []awa.Node
	nodes := r.list.Nodes()
	for _, i := range rand.Perm(len(nodes)) {
		switch n := nodes[i]; {
		case n.UID == "" || n.UID == r.uid || n.ID == entry.ID:
		case r.online(n.UID):
			online = append(online, n)
		default:
			rest = append(rest, n)
		}
	}
	candidates := append(online, rest...)
	return askAll(candidates[:min(len(candidates), holderAsked)], func(n awa.Node) (probeResult, bool) {
		addr, _ := r.addr(n.UID)
		st, err := r.cfg.Peers.ClusterStatus(ctx, cmp.Or(addr, n.Addr()), false, entry.Name)
		s, ok := r.probeResultOf(st, entry)
		return s, ok && err == nil
	})
}

// probeResultOf extracts the result for entry from another agent's status. It returns false if that
// agent has another history or entry.
func (r *Replica) probeResultOf(st awa.ClusterStatus, entry awa.Node) (probeResult, bool) {
	if !r.ours(st.Cluster, st.History) {
		return probeResult{}, false
	}
	for _, n := range st.Nodes {
		if n.Node.ID != entry.ID || n.Node.UID != entry.UID || n.Node.Addr() != entry.Addr() {
			continue
		}
		var s probeResult
		switch {
		case n.Self != nil && n.Self.Instance == r.cfg.Instance:
			s.mine = true
		case n.Verdict == awa.Online:
			s.alive = true
		case n.Verdict == awa.Unreachable && len(n.SeenBy) == 0:
			// No agent reaches the holder. Only its requests were seen, and they may come from this agent.
		case n.Verdict == awa.Unreachable:
			if st.State > r.list.State() { // the sightings may be of this agent, at a newly registered address
				return probeResult{}, false
			}
			s.alive = true
		case n.Verdict == awa.Offline, n.Self != nil && n.Self.UID != entry.UID: // the holder is not there
			if !n.Since.IsZero() && !st.SweptAt.IsZero() { // both times are from that agent's clock
				s.gone = max(0, st.SweptAt.Sub(n.Since))
			}
		}
		return s, true
	}
	return probeResult{}, false
}

// occupant is who answers at the address of a node.
type occupant int

const (
	nobody occupant = iota
	thisProcess
	itsAgent // another process, which is the node's agent
	otherAgent
)

// whoAnswers pings the address of a node. It also returns the instance of the process that answers.
func (r *Replica) whoAnswers(ctx context.Context, n awa.Node) (who occupant, instance string) {
	self, err := r.ping(ctx, n.Addr())
	switch {
	case err != nil:
		return nobody, ""
	case self.Instance == r.cfg.Instance:
		return thisProcess, self.Instance
	case n.IsAgent(&self):
		return itsAgent, self.Instance
	}
	return otherAgent, self.Instance
}

// probeFromHere pings the holder of an entry, twice when the first ping fails: a lost packet
// must not make a living agent look dead.
func (r *Replica) probeFromHere(ctx context.Context, entry awa.Node) probeResult {
	who, _ := r.whoAnswers(ctx, entry)
	if who == nobody {
		who, _ = r.whoAnswers(ctx, entry)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if who == thisProcess || who == itsAgent {
		r.silentAddr = ""
		return probeResult{own: true, mine: who == thisProcess, alive: who == itsAgent}
	}
	if r.silentAddr != entry.Addr() {
		r.silentAddr, r.silentSince = entry.Addr(), time.Now()
	}
	return probeResult{own: true, gone: time.Since(r.silentSince)}
}
