package status

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// Detours knows from a sweep which agents this agent can't reach, and who can.
type Detours struct {
	agents   map[string]*awa.Node       // by name
	statuses map[uint64]*awa.NodeStatus // by id
}

// NewDetours returns the detours for a list, given the statuses of a sweep.
func NewDetours(nodes []awa.Node, statuses []awa.NodeStatus) Detours {
	d := Detours{agents: map[string]*awa.Node{}, statuses: make(map[uint64]*awa.NodeStatus, len(statuses))}
	for _, agent := range agentsOf(nodes) {
		d.agents[agent.Name] = agent
	}
	for i := range statuses {
		d.statuses[statuses[i].Node.ID] = &statuses[i]
	}
	return d
}

// Via returns the agent to ask for what an owner has: the owner, or an agent that reaches it. It returns nil for an offline
// owner, so that nobody waits for it.
func (d Detours) Via(owner *awa.Node) *awa.Node {
	st := d.statuses[owner.ID]
	switch {
	case st == nil:
		return owner
	case st.Verdict == awa.Offline:
		return nil
	}
	for _, name := range slices.Concat(st.ReportedBy, st.SeenBy) {
		if agent := d.agents[name]; agent != nil && d.isReached(agent) {
			return agent
		}
	}
	return owner
}

// isReached reports whether an agent is online without the word of another agent.
func (d Detours) isReached(agent *awa.Node) bool {
	st := d.statuses[agent.ID]
	return st != nil && st.Verdict == awa.Online && len(st.ReportedBy) == 0
}
