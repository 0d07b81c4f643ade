package replica

import (
	"context"
	"slices"
	"time"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// A list entry belongs to the agent with the entry's uid at the entry's address, until that agent is proven to be gone.
// An agent that claims the entry with another uid or address asks other agents to ping that address. The claimant's own
// failed ping counts only if none of them replies, because its DNS may resolve the entry's host to itself.
//
// An entry's agent counts as alive only if it was seen to be another process while this process was running. An
// "unreachable" verdict does not say which process the other agents reached, so those agents are asked too.

const (
	// maxAgentsAsked is how many other agents are asked at a time, for example about who answers at a node's address.
	maxAgentsAsked = 5
	// statusTimeout is how long another agent may take to answer a status request. A sweep with a dead node takes up to
	// 2.2 s, and is repeated if the agent was paused during it.
	statusTimeout = 5 * time.Second
	// maxSightingAge is how old the ping result in another agent's status can be, because a status request may join a
	// sweep that is already running.
	maxSightingAge = 3 * time.Second
)

// probeResult says which process, if any, answered one agent's ping to the address of a list entry.
type probeResult struct {
	ownPing             bool // the result is from this agent's own ping
	listedAgentAnswered bool // the entry's agent answered, and is not this process
	isFresh             bool // the entry's agent answered during this probe, not earlier
	thisProcessAnswered bool // this process answered at the address
	// unidentified is set if the asked agent only knows that other agents reached some process at the address. That
	// process may be this one.
	unidentified bool
	// silentFor is how long the entry's agent has been silent.
	silentFor time.Duration
	// hasLeft is set if the entry is a temporary node whose agent has announced its shutdown.
	hasLeft bool
}

// probeTally counts probe results by who answered at the address.
type probeTally struct{ listedAgentAnswered, thisProcessAnswered, unidentified int }

func tallyOf(results []probeResult) (t probeTally) {
	for _, p := range results {
		switch {
		case p.listedAgentAnswered:
			t.listedAgentAnswered++
		case p.thisProcessAnswered:
			t.thisProcessAnswered++
		case p.unidentified:
			t.unidentified++
		}
	}
	return t
}

// claimBlocked returns why this agent must not yet put its own uid and address into a list entry, or the zero Condition
// if it may. results say who answers at the entry's present address.
func (r *registrar) claimBlocked(entry awa.Node, results []probeResult) awa.Condition {
	seen := tallyOf(results)
	if seen != (probeTally{}) {
		r.silentAddr = ""
	} else if r.silentAddr != entry.Addr() {
		r.silentAddr = entry.Addr()
		r.silentSince = time.Now()
	}
	if entry.UID == r.uid {
		return r.moveBlocked(entry, results)
	}
	return r.takeOverBlocked(entry, results)
}

// moveBlocked returns why this agent must not move its own entry to a new address yet, or the zero Condition. The move
// is allowed as soon as one agent reaches this process at the old address, because the other agents may never be able
// to reach that address.
func (r *registrar) moveBlocked(entry awa.Node, results []probeResult) awa.Condition {
	r.updateCloneMarker(results)
	seen := tallyOf(results)
	switch {
	case seen.listedAgentAnswered > 0, r.IsCopy():
		return r.ownCopyCondition(entry)
	case seen.thisProcessAnswered > 0:
		return awa.Condition{}
	case seen.unidentified == 0 && r.majorityConfirmsSilence(results, r.cfg.Timing.MoveAfter):
		return awa.Condition{}
	}
	return r.awaitsMoveCondition(entry)
}

// takeOverBlocked returns why this agent must not take over an entry yet that has its name but not its uid, or the zero
// Condition.
func (r *registrar) takeOverBlocked(entry awa.Node, results []probeResult) awa.Condition {
	seen := tallyOf(results)
	mostReachUs := 2*seen.thisProcessAnswered > len(results)
	addedByHand := entry.UID == ""
	occupantUnknown := seen.unidentified > 0 && seen.thisProcessAnswered == 0
	addedForUs := addedByHand && !occupantUnknown
	// A sole voter that is not on the list got its list from a restore.
	restored := r.list.Meta().OnlyVoter()
	if slices.ContainsFunc(results, func(p probeResult) bool { return p.listedAgentAnswered && p.isFresh }) {
		r.noteNamesake(entry)
	}
	hasLeft := slices.ContainsFunc(results, func(p probeResult) bool { return p.hasLeft })
	switch {
	case seen.listedAgentAnswered > 0:
		return duplicateNameCondition(entry, r.cfg.Node().Addr())
	case mostReachUs, addedForUs, restored:
		return awa.Condition{}
	case r.isNamesake(entry) && !hasLeft:
		return duplicateNameCondition(entry, r.cfg.Node().Addr())
	case r.majorityConfirmsSilence(results, r.cfg.Timing.TakeOverAfter):
		return awa.Condition{}
	}
	return r.awaitsTakeOverCondition(entry)
}

// majorityConfirmsSilence reports whether most results show that the entry's agent has been silent for at least d, or
// has left the cluster.
func (r *registrar) majorityConfirmsSilence(results []probeResult, d time.Duration) bool {
	missing := 0
	for _, p := range results {
		ownPingsFail := p.ownPing && time.Since(r.silentSince) >= d
		if p.silentFor >= d || ownPingsFail || p.hasLeft {
			missing++
		}
	}
	return 2*missing > len(results)
}

// probeListedAddress finds out which process answers at a list entry's address. timeout limits each round of requests. Just
// after this agent's start, other agents may still report this server's previous process, so it asks them again once
// those results have expired.
func (r *Replica) probeListedAddress(ctx context.Context, entry awa.Node, timeout time.Duration) []probeResult {
	expired := r.started.Add(maxSightingAge)
	mayBeStale := time.Now().Before(expired)
	results := r.probeOnce(ctx, entry, timeout)
	seenByOthers := slices.ContainsFunc(results, func(p probeResult) bool { return p.listedAgentAnswered && !p.ownPing })
	if !mayBeStale || !seenByOthers {
		return results
	}
	if err := backoff.Wait(ctx, time.Until(expired)); err != nil {
		return results
	}
	return r.probeOnce(ctx, entry, timeout)
}

// probeOnce pings the agent of an entry, and asks other agents to do so too. This agent's own result counts only if the
// entry's agent answers it, or if no other agent gives a result.
func (r *Replica) probeOnce(ctx context.Context, entry awa.Node, timeout time.Duration) []probeResult {
	others := make(chan []probeResult, 1)
	go func() { others <- r.probeFromOthersWithin(ctx, entry, timeout) }()
	own := r.probeFromHere(ctx, entry, timeout)
	results := <-others
	if len(results) > 0 && !own.listedAgentAnswered {
		return results
	}
	return []probeResult{own}
}

// probeFromHere pings the agent of an entry. It tries twice, so that a lost packet can't make a living agent look dead.
func (r *Replica) probeFromHere(ctx context.Context, entry awa.Node, timeout time.Duration) probeResult {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	who, _ := r.whoAnswers(ctx, entry)
	if who == nobody {
		who, _ = r.whoAnswers(ctx, entry)
	}
	return probeResult{ownPing: true, isFresh: true, thisProcessAnswered: who == thisProcess,
		listedAgentAnswered: who == listedAgent}
}

// probeFromOthers asks a few other agents, preferably online ones, to ping the agent of an entry. If an asked agent
// fails but names third agents that reach the entry, those are asked too.
func (r *Replica) probeFromOthers(ctx context.Context, entry awa.Node) []probeResult {
	return r.probeFromOthersWithin(ctx, entry, statusTimeout)
}

// probeFromOthersWithin asks a few other agents to ping the agent of an entry, and then asks the third agents that they
// name as reaching it. timeout limits each of the two rounds.
func (r *Replica) probeFromOthersWithin(ctx context.Context, entry awa.Node, timeout time.Duration) []probeResult {
	var online, rest []awa.Node
	for _, n := range r.otherAgents() {
		if n.ID == entry.ID {
			continue
		}
		if r.isOnline(n.UID) {
			online = append(online, n)
		} else {
			rest = append(rest, n)
		}
	}
	agents := append(online, rest...)
	asked := min(len(agents), maxAgentsAsked)
	results, named := r.probeFrom(ctx, agents[:asked], entry, timeout)
	witnesses := slices.DeleteFunc(agents[asked:], func(n awa.Node) bool { return !slices.Contains(named, n.Name) })
	more, _ := r.probeFrom(ctx, witnesses[:min(len(witnesses), maxAgentsAsked)], entry, timeout)
	return append(results, more...)
}

// probeFrom asks agents concurrently to ping the agent of an entry, and returns their results. witnesses names the
// third agents that they report as reaching some process at the entry's address.
func (r *Replica) probeFrom(ctx context.Context, agents []awa.Node, entry awa.Node,
	timeout time.Duration) (results []probeResult, witnesses []string) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answers := askAll(agents, func(agent awa.Node) (awa.ClusterStatus, bool) {
		st, err := r.cfg.Peers.ClusterStatus(ctx, r.addrOf(agent.UID), false, entry.Name)
		return st, err == nil
	})
	for _, st := range answers {
		p, ok := r.probeResultOf(st, entry)
		if ok {
			results = append(results, p)
		}
		if p.unidentified {
			n, _ := statusOf(st, entry)
			witnesses = append(witnesses, n.SeenBy...)
		}
	}
	return results, witnesses
}

// statusOf returns entry's status in st. ok is false unless st has the entry with the same uid and address.
func statusOf(st awa.ClusterStatus, entry awa.Node) (n awa.NodeStatus, ok bool) {
	for _, n := range st.Nodes {
		if n.Node.ID == entry.ID && n.Node.UID == entry.UID && n.Node.Addr() == entry.Addr() {
			return n, true
		}
	}
	return awa.NodeStatus{}, false
}

// probeResultOf extracts the result for entry from another agent's status. It returns false if that
// agent has another history or entry.
func (r *Replica) probeResultOf(st awa.ClusterStatus, entry awa.Node) (p probeResult, ok bool) {
	n, ok := statusOf(st, entry)
	if !ok || !r.isOwnHistory(st.Cluster, st.History) {
		return probeResult{}, false
	}
	witnessed := n.Verdict == awa.Unreachable && len(n.SeenBy) > 0
	mayBeThisProcess := entry.IsAgent(&awa.Self{UID: r.uid, Name: r.cfg.Node().Name})
	otherAgentAnswers := n.Self != nil && n.Self.UID != entry.UID
	switch {
	case n.Self != nil && n.Self.Instance == r.cfg.Instance:
		p.thisProcessAnswered = true
	case n.Verdict == awa.Online && entry.IsOutboundOnly():
		// An older report may be from this server's previous process.
		p.listedAgentAnswered = n.Age+statusTimeout < time.Since(r.started)
		p.isFresh = p.listedAgentAnswered
		p.unidentified = !p.listedAgentAnswered
	case n.Verdict == awa.Online:
		p.listedAgentAnswered = true
		p.isFresh = n.Self != nil && n.Age == 0 && !n.Background
	// The asked agent has a newer list, so other agents may have reached this agent at a newly registered address.
	case witnessed && st.State > r.list.State():
		return probeResult{}, false
	case witnessed && !mayBeThisProcess:
		p.listedAgentAnswered = true
	case witnessed:
		p.unidentified = true
	case n.Verdict == awa.Unreachable:
		// No agent reaches the entry's agent. Only its requests were seen, and they may come from this agent.
	case n.Verdict == awa.Offline, otherAgentAnswers: // the entry's agent is not at the address
		p.hasLeft = n.HasLeft()
		if !n.Since.IsZero() && !st.SweptAt.IsZero() { // both times are from the asked agent's clock
			p.silentFor = max(0, st.SweptAt.Sub(n.Since))
		}
	}
	return p, true
}

// occupant says which process answers at a node's address.
type occupant int

const (
	nobody occupant = iota
	thisProcess
	listedAgent // another process, which is the node's agent
	otherAgent
)

// whoAnswers pings the address of a node, unless it is outbound-only. It also returns the answer.
func (r *Replica) whoAnswers(ctx context.Context, n awa.Node) (occupant, awa.Self) {
	if n.IsOutboundOnly() {
		return nobody, awa.Self{}
	}
	self, err := r.ping(ctx, n.Addr())
	switch {
	case err != nil:
		return nobody, awa.Self{}
	case self.Instance == r.cfg.Instance:
		return thisProcess, self
	case n.IsAgent(&self):
		return listedAgent, self
	}
	return otherAgent, self
}
