package replica

import (
	"context"
	"slices"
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
func (r *registrar) claimBlocked(ctx context.Context, entry awa.Node) awa.Condition {
	move, need, want := entry.UID == r.uid, r.cfg.Timing.Vacate, r.cfg.Node
	if move {
		need = r.cfg.Timing.Move
	}
	results := r.probeHolder(ctx, entry)
	if slices.ContainsFunc(results, func(s probeResult) bool { return s.alive || s.mine }) {
		r.silentAddr = ""
	} else if r.silentAddr != entry.Addr() {
		r.silentAddr, r.silentSince = entry.Addr(), time.Now()
	}
	mine, gone := 0, 0
	for _, s := range results {
		switch {
		case s.alive && move:
			return r.copyOf(entry)
		case s.alive:
			return namesakes(entry, want.Addr())
		case s.mine:
			mine++
		case s.gone >= need, s.own && time.Since(r.silentSince) >= need:
			gone++
		}
	}
	switch {
	case 2*mine > len(results), 2*gone > len(results), entry.UID == "", !move && r.list.Meta().OnlyVoter():
		return awa.Condition{} // a sole voter without an entry got its list from a restore
	case move:
		return r.awaitsMove(entry)
	}
	return r.awaitsNode(entry)
}

// probeHolder asks agents to ping the holder of an entry. This agent's own result counts only if the
// holder answers it or no other agent does. It pings twice, so that a lost packet can't make a living
// agent look dead.
func (r *Replica) probeHolder(ctx context.Context, entry awa.Node) []probeResult {
	others := make(chan []probeResult, 1)
	go func() { others <- r.probeFromOthers(ctx, entry) }()
	who, _ := r.whoAnswers(ctx, entry)
	if who == nobody {
		who, _ = r.whoAnswers(ctx, entry)
	}
	if results := <-others; len(results) > 0 && who != itsAgent {
		return results
	}
	return []probeResult{{own: true, mine: who == thisProcess, alive: who == itsAgent}}
}

// probeFromOthers asks a few other agents concurrently, preferring those that are online.
func (r *Replica) probeFromOthers(ctx context.Context, entry awa.Node) []probeResult {
	ctx, cancel := context.WithTimeout(ctx, holderWithin)
	defer cancel()
	var online, rest []string
	for _, n := range r.otherAgents() {
		if n.ID != entry.ID && r.online(n.UID) {
			online = append(online, n.UID)
		} else if n.ID != entry.ID {
			rest = append(rest, n.UID)
		}
	}
	uids := append(online, rest...)
	return askAll(uids[:min(len(uids), holderAsked)], func(uid string) (probeResult, bool) {
		st, err := r.cfg.Peers.ClusterStatus(ctx, r.addr(uid), false, entry.Name)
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
