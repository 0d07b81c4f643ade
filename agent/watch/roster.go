package watch

import (
	"slices"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// Who probes a node without an agent, and whom to ask about it. The caller of each function here holds w.mu.

// roster has the agents that may probe a node without an agent, in the order of the node list. All agents that see the same
// agents online have the same roster, so they need not agree on it.
type roster struct {
	// watchers probe the node all the time. They are the first probe.Watchers agents, without those that this agent
	// can't ask.
	watchers []*awa.Node
	// spares are the others. They probe it only when they are asked.
	spares []*awa.Node
	// relayed names the agents that only others can ask.
	relayed []string
	// relays reach those agents. They are set only if this agent can ask no watcher.
	relays []*awa.Node
	// senders is how many watchers there are while all agents answer.
	senders int
}

// rosterKey is the same for nodes that have the same roster.
type rosterKey struct {
	kind awa.NodeKind
	from string
}

func (s *sweep) rosterOf(t *task) *roster {
	key := rosterKey{t.kind, string(t.entry.Extra[awa.KeyFrom])}
	if s.choices.rosters == nil {
		s.choices.rosters = map[rosterKey]*roster{}
	}
	if s.choices.rosters[key] == nil {
		s.choices.rosters[key] = s.newRoster(t.kind, t.entry.From())
	}
	return s.choices.rosters[key]
}

// newRoster returns the roster for a kind of node that is watched from these labels.
//
// A watcher that only this agent can't reach keeps its place, or there would be one too many. Released agents probe
// ports without a limit, so they are only spares.
func (s *sweep) newRoster(kind awa.NodeKind, from map[string]string) *roster {
	var r roster
	var released []*awa.Node
	places := probe.Watchers
	for agent := range s.eachAgent {
		if !s.scope.isWhole() && len(r.spares) >= probe.Watchers+s.maxSearched() {
			break // a check of one node must not read a long list
		}
		if !agent.HasLabels(from) {
			continue
		}
		r.senders = min(r.senders+1, probe.Watchers)
		self, answers := s.standing(agent)
		switch {
		case self != nil && !s.canJudge(self, kind):
		case !answers:
			if relay := s.whoReaches(agent); relay != nil {
				r.relayed = append(r.relayed, agent.Name)
				r.relays = append(r.relays, relay)
				places--
			}
		case self != nil && !self.Ping && agent != s.own:
			released = append(released, agent)
		case places > 0:
			r.watchers = append(r.watchers, agent)
			places--
		default:
			r.spares = append(r.spares, agent)
		}
	}
	if len(r.watchers) == 0 {
		promoted := min(probe.Watchers, len(r.spares))
		r.watchers, r.spares = r.spares[:promoted], r.spares[promoted:]
	}
	r.spares = append(r.spares, released...)
	r.relays = r.relays[:min(len(r.relays), agentsAsked)]
	if len(r.watchers) > 0 {
		r.relays = nil
	}
	return &r
}

// eachAgent yields the agents that accept connections, and this agent even if it is not on the list.
func (s *sweep) eachAgent(yield func(*awa.Node) bool) {
	for _, agent := range s.list.agents {
		if !yield(agent) {
			return
		}
	}
	if s.list.own == nil {
		yield(s.own)
	}
}

// whoReaches returns an agent that reaches another agent, which doesn't answer this one, or nil.
func (s *sweep) whoReaches(agent *awa.Node) *awa.Node {
	last, _ := s.w.nodeOf(agent).evidence.Last()
	opinions := last.Opinions
	if t := s.taskOf(agent.ID); t != nil && t.isReached() {
		opinions = t.Opinions
	}
	if i := slices.IndexFunc(opinions, (*verdict.Evidence).IsAnswer); i >= 0 {
		return s.list.named(opinions[i].By)
	}
	return nil
}

// isProber reports whether this agent probes a node in every sweep. One that can't ping keeps trying, to say why not.
func (s *sweep) isProber(t *task) bool {
	switch {
	case t.IsSelf:
		return true
	case t.HasAgent:
		return !s.list.believes || s.triesAgent(t)
	case s.list.believes:
		return s.probesForBranch(t)
	case t.IsOutboundOnly, t.kind == awa.KindPing && s.ours.CantPing:
		return s.own.HasLabels(t.entry.From())
	}
	return s.isWatcher(t, s.own.Name)
}

// callFor returns what to ask the prober of a node.
func (s *sweep) callFor(t *task) probe.Call {
	if t.branch != nil {
		return probe.Call{Node: *t.entry, IsLive: !s.scope.background, Senders: min(len(t.branch), probe.Watchers)}
	}
	return probe.Call{Node: *t.entry, IsLive: !s.scope.background, Senders: s.rosterOf(t).senders,
		IsSpare: !s.isWatcher(t, s.own.Name)}
}

func (s *sweep) isWatcher(t *task, name string) bool {
	return !t.HasAgent && slices.ContainsFunc(s.rosterOf(t).watchers, func(n *awa.Node) bool { return n.Name == name })
}

// watcherReaches reports whether another watcher has reached a node in this sweep.
func (s *sweep) watcherReaches(t *task) bool {
	return slices.ContainsFunc(t.Opinions, func(e *verdict.Evidence) bool { return e.IsAnswer() && s.isWatcher(t, e.By) })
}

// candidate returns the named agent if it can be asked to probe a node, or else nil.
func (s *sweep) candidate(t *task, name string) *awa.Node {
	agent := s.own
	if name != s.own.Name {
		agent = s.list.named(name)
	}
	if agent == nil || agent.IsOutboundOnly() || !agent.HasLabels(t.entry.From()) {
		return nil
	}
	if self, answers := s.standing(agent); !answers || (self != nil && !s.canJudge(self, t.kind)) {
		return nil
	}
	return agent
}

// witnessOf returns the name of the agent that reached a node last, or "".
func (s *sweep) witnessOf(t *task) string {
	last := t.node.evidence.Witness()
	switch {
	case last == nil: // since this agent's start
		return t.node.OnlyWitness
	case last.IsHearsay:
		return ""
	case last.By == "":
		return s.own.Name
	}
	return last.By
}

// isWitness reports whether this agent was the last to reach a node, lately, and hasn't failed since.
func (s *sweep) isWitness(t *task) bool {
	return s.witnessOf(t) == s.own.Name && t.node.evidence.Own().IsAnswer() && t.node.failure == nil
}

// chooseWatchers returns a node's watchers, its witness, and more agents, without this one if it probes anyway.
func (s *sweep) chooseWatchers(t *task, more ...*awa.Node) []*awa.Node {
	r := s.rosterOf(t)
	witness := s.candidate(t, s.witnessOf(t))
	if witness == s.own && t.node.isWatched { // a spare that answers sooner than the watchers would otherwise stay the witness
		witness = nil
	}
	all := slices.Concat(r.watchers, r.relays, []*awa.Node{witness}, more)
	return slices.DeleteFunc(all, func(agent *awa.Node) bool { return agent == nil || (agent == s.own && t.probes) })
}

// chooseAhead returns whom to ask while this agent pings: nobody if it expects to reach the node itself.
func (s *sweep) chooseAhead(t *task) []*awa.Node {
	switch {
	case t.HasAgent, t.IsSelf, t.probes && s.isWitness(t):
		return nil
	case t.isLost() && s.scope.background:
		return s.chooseWatchers(t, s.spareInTurn(t))
	}
	return s.chooseWatchers(t)
}

// chooseLast returns whom to ask when the watchers have failed: the witnesses that they name, and spares.
func (s *sweep) chooseLast(t *task) []*awa.Node {
	if t.HasAgent || t.isHurried || t.awaitsTurn() {
		return nil
	}
	var more []*awa.Node
	for _, h := range t.asked().hearsay {
		more = append(more, s.candidate(t, h.By))
	}
	if !slices.ContainsFunc(t.Opinions, (*verdict.Evidence).IsCertain) && s.scope.hasTime(s.w.cfg.PingTimeout/4) {
		more = append(more, s.candidate(t, s.own.Name))
	}
	if s.needsSearch(t) {
		spares := s.rosterOf(t).spares
		more = append(more, spares[:min(len(spares), s.maxSearched())]...)
	}
	return s.chooseWatchers(t, more...)
}

// awaitsTurn reports whether no agent has a result for a node that is watched by ping, and one is still at it.
func (t *task) awaitsTurn() bool {
	all := append([]*verdict.Evidence{t.Own}, t.Opinions...)
	isAtIt := func(e *verdict.Evidence) bool { return e != nil && e.Doubt == verdict.ShortWait }
	hasResult := slices.ContainsFunc(all, (*verdict.Evidence).IsCertain)
	return t.kind == awa.KindPing && slices.ContainsFunc(all, isAtIt) && !hasResult
}
