package watch

import (
	"slices"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// The port of a frozen server stays open, so one watcher waits for SSH's greeting now and then (package probe). If that is
// missing, each question about the node says so. The other agents' quiet probes would otherwise keep it alive.

// addGreeting adds to a call what the prober must know about a node's greeting. The caller holds m.mu.
func (s *sweep) addGreeting(t *task, c *probe.Call) {
	if !t.entry.HasOnlySSH() {
		return
	}
	c.AwaitsGreeting = s.awaitsGreeting(t)
	c.HasGreeted = t.node.HasGreeted
	c.LacksGreeting = t.node.LacksGreeting || slices.Contains(s.scope.lackGreeting, t.entry.ID)
}

// awaitsGreeting reports whether this agent is the first watcher that reaches a node. The agents of a branch all wait for
// the greeting, because they can't ask each other. The caller holds m.mu.
func (s *sweep) awaitsGreeting(t *task) bool {
	if t.branchAgents != nil {
		return true
	}
	for _, agent := range s.rosterOf(t).watchers {
		if agent.Name == s.ownEntry.Name {
			return true
		}
		if self, _ := s.lastAnswerOf(agent); self == nil || !(peer{agent, self}).reportsNotOnline(t) {
			return false
		}
	}
	return false
}

// noteGreeting records that a node's SSH has greeted this agent.
func (s *sweep) noteGreeting(t *task) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	t.node.HasGreeted = true
}

// lackingGreeting returns the ids of the nodes whose greeting some agent misses.
func (s *sweep) lackingGreeting(tasks []*task) (ids []uint64) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	for _, t := range tasks {
		if t.lacksGreeting() {
			ids = append(ids, t.entry.ID)
		}
	}
	return ids
}

// lacksGreeting reports whether some agent reaches a node's port, and misses its greeting. The caller holds m.mu.
func (t *task) lacksGreeting() bool {
	misses := func(e *verdict.Evidence) bool { return e != nil && e.Symptom == awa.CauseNoGreeting }
	return t.node.LacksGreeting || misses(t.Own) || slices.ContainsFunc(t.Opinions, misses)
}
