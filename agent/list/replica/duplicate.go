package replica

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// Every request from an agent carries its uid and address. A caller that does not match the list is
// either unlisted or one of two agents that claim a node: a second server has the node's name or a
// copy of its data directory. A request alone proves nothing, so both the caller and the node are
// pinged.

// mismatchedCaller is an agent whose requests do not match the list.
type mismatchedCaller struct {
	from        awa.Caller
	first, last time.Time
	condition   awa.Condition // zero until verifyCaller has found a problem
}

func (r *Replica) mismatchedCallers() []mismatchedCaller {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peers.callers()
}

// watchCallers runs until ctx ends. Every few seconds it pings the agents whose requests don't match the list, and, if
// there are signs of it, checks whether another process uses this agent's uid.
func (r *Replica) watchCallers(ctx context.Context) error {
	for backoff.Wait(ctx, r.raft.Metronome.Next(5*r.cfg.Timing.Tick)) == nil {
		r.verifyCallers(ctx)
		if r.isOutboundOnly(r.uid) || r.cfg.Node().IsOutboundOnly() { // no agent calls it, listed or not
			r.seekAgents(ctx)
		}
		r.mu.Lock()
		claimed := r.registrationCondition.Code == awa.Duplicate
		r.mu.Unlock()
		if r.isVoteBlocked.Load() || claimed || r.mayBeUnnoticedCopy() || len(r.peer(r.uid).callers) > 0 {
			r.isVoteBlocked.Store(r.mustNotVote(ctx, statusTimeout))
		}
	}
	return nil
}

// verifyCallers checks the agents whose requests don't match the list. It forgets those that have stopped calling
// or match by now, pings up to maxInFlight of the others, and stores the problems that it finds.
func (r *Replica) verifyCallers(ctx context.Context) {
	r.mu.Lock()
	r.peers.prune(time.Now(), r.isListed)
	r.forgetMatchingCallers()
	callers := r.peers.callers()
	r.mu.Unlock()
	var all sync.WaitGroup
	for _, k := range callers[:min(len(callers), maxInFlight)] {
		all.Go(func() {
			condition := r.verifyCaller(ctx, k)
			if condition.Code != "" && condition.Code != k.condition.Code {
				r.log.Warn("a request came from an agent that does not match the node list",
					"code", string(condition.Code), "why", condition.Text)
			}
			r.updatePeer(k.from.UID, func(p *peer) {
				current := p.callers[k.from.Instance]
				current.condition = condition
				p.callers[k.from.Instance] = current
			})
		})
	}
	all.Wait()
}

// forgetMatchingCallers forgets the callers that have since answered at their listed address, as every agent does after it
// has joined or restarted. Verifying one costs each agent two TLS handshakes. The caller holds r.mu.
func (r *Replica) forgetMatchingCallers() {
	for _, k := range r.peers.callers() {
		node, listed := r.list.Agent(k.from.UID)
		last := r.peers.all[k.from.UID].answer
		matches := listed && k.from.Addr == node.Addr() && last.addr == node.Addr() && last.instance == k.from.Instance
		if matches && k.condition.Code == "" {
			r.peers.update(k.from.UID, time.Now(), func(p *peer) { delete(p.callers, k.from.Instance) })
		}
	}
}

// isListed reports whether a key of the peer table belongs to a listed node. The key is a uid, or an address for a node
// whose agent has not registered.
func (r *Replica) isListed(key string) bool {
	_, listed := r.list.Agent(key)
	return listed || r.list.HasUnregistered(key)
}

// verifyCaller pings a caller whose requests don't match the list, and the node that it claims to be. It returns the
// problem that it finds, such as two agents with one uid, or the zero Condition.
func (r *Replica) verifyCaller(ctx context.Context, k mismatchedCaller) awa.Condition {
	self, at, reached := r.pingCaller(ctx, k.from)
	if reached {
		r.RecordAnswer(at, self)
	}
	node, listed := r.list.Agent(k.from.UID)
	switch {
	case !listed:
		return r.verifyUnlisted(ctx, k, self, at, reached)
	case !reached: // the node or the caller has moved
		return awa.Condition{}
	case k.from.UID == r.uid && at == node.Addr(): // the caller has the listed address, so this agent is the copy
		return r.ownCopyCondition(node)
	case r.areTwoProcesses(ctx, node, k.from):
		r.returnNodeToOriginal(ctx, node, k.from.Addr)
		return duplicateUIDCondition(node, at)
	}
	return awa.Condition{}
}

// verifyUnlisted returns the problem with a caller whose uid is not on the list, or the zero Condition. self, at and
// reached are the results of pingCaller.
func (r *Replica) verifyUnlisted(ctx context.Context, k mismatchedCaller, self awa.Self, at string,
	reached bool) awa.Condition {
	theirs := peerList{
		State:   k.from.State,
		Digest:  k.from.Digest,
		cluster: k.from.Cluster,
		history: k.from.History,
	}
	if reached {
		theirs = listFromAnswer(self, at)
	}
	// A change that this agent lacks may have added the caller to the list.
	if theirs.State > r.list.State() || r.compareLists(theirs) != "" {
		return awa.Condition{}
	}
	var namesake awa.Node
	nodes := r.list.Nodes()
	if i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.Key() == awa.NameKey(self.Name) }); i >= 0 {
		namesake = nodes[i]
		if r.areTwoProcesses(ctx, namesake, k.from) {
			return duplicateNameCondition(namesake, at)
		}
	}
	// A new agent gets time to register. A caller that can't be pinged is reported for as long as it keeps calling.
	isNew := time.Since(k.first) < 15*r.cfg.Timing.Tick
	isGone := !reached && time.Since(k.last) > recentRequest
	if isNew || isGone {
		return awa.Condition{}
	}
	return r.unlistedCondition(self.Name, at, namesake)
}

// areTwoProcesses reports whether the node's agent and a caller that has just answered are two running processes. It pings
// the caller again, because the node's agent may be the caller after a restart.
func (r *Replica) areTwoProcesses(ctx context.Context, n awa.Node, from awa.Caller) bool {
	who, self := r.whoAnswers(ctx, n)
	isOwnNode := n.UID == r.uid
	anotherProcessAnswers := who == listedAgent && self.Instance != from.Instance
	if !isOwnNode && !anotherProcessAnswers {
		return false
	}
	_, _, stillThere := r.pingCaller(ctx, from)
	return stillThere
}

// pingCaller pings a caller at the address that it states, and then at the IP address that it called from.
func (r *Replica) pingCaller(ctx context.Context, from awa.Caller) (self awa.Self, at string, reached bool) {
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

// stopVotingIfCopy keeps Raft stopped while another agent with the same uid answers at this agent's listed
// address, because two voters with one uid could vote twice.
func (r *Replica) stopVotingIfCopy(ctx context.Context) error {
	if r.mustNotVote(ctx, time.Second) {
		r.isVoteBlocked.Store(true)
		return r.updateVoteBlock()
	}
	return nil
}

// updateVoteBlock stops Raft if another agent uses this agent's uid. It restarts Raft only when that agent is gone and
// the list has this agent's address, because during a partition the other agent may just be unreachable. A sole voter
// does not wait for its address to be listed, because it can't edit the list before it leads.
func (r *Replica) updateVoteBlock() error {
	copied := r.isVoteBlocked.Load()
	held := r.raft.Held()
	switch {
	case copied && !held:
		r.log.Error("another agent uses a copy of this data directory: not voting")
		return r.raft.Hold(true)
	case !copied && held:
		listedHere := r.listedAddr(r.uid) == r.cfg.Node().Addr()
		if !listedHere && !r.list.Meta().OnlyVoter() {
			return nil
		}
		r.log.Info("the agent with a copy of this data directory is gone: voting again")
		return r.raft.Hold(false)
	}
	return nil
}

// mustNotVote reports whether this agent is a copy, or another process with the same uid answers at its listed address.
// If some agents reach this process there and others reach the other process, the process that more agents reach is the
// original. In a tie neither may vote. timeout limits each round of requests.
func (r *Replica) mustNotVote(ctx context.Context, timeout time.Duration) bool {
	entry, ok := r.list.Agent(r.uid)
	if !ok {
		return false
	}
	results := r.probeListedAddress(ctx, entry, timeout)
	r.updateCloneMarker(results)
	seen := tallyOf(results)
	return r.IsCopy() || (seen.listedAgentAnswered > 0 && seen.listedAgentAnswered >= seen.thisProcessAnswered)
}
