package watch

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// maxWatchers is how many agents probe a node's ports. Three agents behind one address stay below the limit of ufw, and
// leave room for two logins.
const maxWatchers = 3

// roster has the agents that may probe an assigned node, in the order of the node list. All agents that see the same
// agents online have the same roster, so they need not agree on it.
type roster struct {
	// watchers probe the node all the time. They are the first maxWatchers agents, without those that this agent
	// can't ask.
	watchers []awa.Node
	// spares are the others. They probe it only when they are asked.
	spares []awa.Node
}

// find reports whether the named agent is a watcher or a spare, and returns it.
func (r *roster) find(name string) (agent awa.Node, ok bool) {
	for _, agents := range [][]awa.Node{r.watchers, r.spares} {
		if i := slices.IndexFunc(agents, named(name)); i >= 0 {
			return agents[i], true
		}
	}
	return awa.Node{}, false
}

// isWatcher reports whether the named agent is a watcher.
func (r *roster) isWatcher(name string) bool { return slices.ContainsFunc(r.watchers, named(name)) }

// isLedBy reports whether the named agent is the first watcher.
func (r *roster) isLedBy(name string) bool { return len(r.watchers) > 0 && r.watchers[0].Name == name }

func named(name string) func(awa.Node) bool {
	return func(n awa.Node) bool { return n.Name == name }
}

// rosterKey is the same for nodes that have the same roster.
type rosterKey struct {
	kind awa.NodeKind
	from string
}

// rosterOf returns the roster of node i. The caller holds w.mu.
func (s *sweep) rosterOf(i int) *roster {
	key := rosterKey{s.agentless[i], string(s.nodes[i].Extra[awa.KeyFrom])}
	if s.rosters[key] == nil {
		s.rosters[key] = s.newRoster(key.kind, s.nodes[i].From())
	}
	return s.rosters[key]
}

// newRoster returns the roster for a kind of node that is watched from these labels.
//
// A watcher that only this agent can't reach keeps its place, or there would be one too many. Released agents probe
// ports without a limit, so they are only spares.
func (s *sweep) newRoster(kind awa.NodeKind, from map[string]string) *roster {
	var current, released []awa.Node
	cutOff := map[uint64]bool{}
	for _, n := range s.agentsWith(from) {
		verdict, self := s.lastAnswer(n)
		if verdict == awa.Unreachable {
			cutOff[n.ID] = true
		}
		isDown := verdict == awa.Offline || verdict == awa.Mismatch
		isUnable := self != nil && !s.canJudge(self, kind)
		if isDown || isUnable {
			continue
		}
		isReleased := self != nil && !self.Ping && n.UID != s.ours.UID
		if isReleased {
			released = append(released, n)
		} else {
			current = append(current, n)
		}
	}
	reachable := func(agents ...[]awa.Node) []awa.Node {
		return slices.DeleteFunc(slices.Concat(agents...), func(n awa.Node) bool { return cutOff[n.ID] })
	}
	candidates := current[:min(maxWatchers, len(current))]
	if len(reachable(candidates)) == 0 {
		current = reachable(current)
	}
	first := min(maxWatchers, len(current))
	return &roster{watchers: reachable(current[:first]), spares: reachable(current[first:], released)}
}

// agentsWith returns the agents that have these labels. It includes this agent even if that is not on the list.
func (s *sweep) agentsWith(labels map[string]string) []awa.Node {
	var agents []awa.Node
	for _, n := range s.list {
		if n.UID != "" && n.HasLabels(labels) {
			agents = append(agents, n)
		}
	}
	if s.own.ID == 0 && s.own.HasLabels(labels) {
		agents = append(agents, s.own)
	}
	return agents
}

// lastAnswer returns an agent's verdict and its last answer, from this sweep or else an earlier one. They are "" and
// nil if it has never been pinged. The caller holds w.mu.
func (s *sweep) lastAnswer(agent awa.Node) (verdict awa.Verdict, self *awa.Self) {
	if agent.UID == s.ours.UID {
		return awa.Online, &s.ours
	}
	if g := s.w.sightingOf(agent); g != nil {
		verdict = g.Verdict
		self = g.self
	}
	i, isInSweep := s.index(agent.ID)
	if !isInSweep || s.statuses[i].Since.IsZero() {
		return verdict, self
	}
	st := &s.statuses[i]
	switch {
	case st.Verdict == awa.Online && st.Self != nil:
		return awa.Online, st.Self
	case verdict == awa.Unreachable: // the second opinions of this sweep may still be missing
		return verdict, self
	default:
		return st.Verdict, self
	}
}

// canJudge reports whether an agent has our list, and can probe a kind of node. kind is "" for an agent.
func (s *sweep) canJudge(agent *awa.Self, kind awa.NodeKind) bool {
	if agent.Cluster != s.ours.Cluster || agent.History != s.ours.History {
		return false
	}
	switch kind {
	case awa.KindTCP:
		return agent.TCP || agent.UID == s.ours.UID
	case awa.KindPing:
		return agent.Ping && !agent.CantPing
	}
	return kind == "" || agent.Knows(kind)
}
