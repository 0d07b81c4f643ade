package awa

import "cmp"

// Whole is what the causes and the advice for some nodes depend on in the rest of the list.
//
// Deprecated: it and its fields are internal to this project's diagnosis. Use report.Evaluate, which reads them.
type Whole struct {
	// CutOff names what may be cut off from the silent nodes: the agent, the agents on its side, or their label.
	CutOff string
	// CantResolve is set if the agent can't look up the names of the other agents, although its network works.
	CantResolve bool
	OtherAgents int // the registered agents apart from the queried one
	KeyLead     int // how many more agents have the queried agent's key than another
	// Agents are the queried agent, and those that reach an unreachable node or should watch an unwatched one.
	Agents []NodeStatus
}

func (w *Whole) check() error {
	if w == nil {
		return nil
	}
	return cmp.Or(
		checkRange("other_agents", w.OtherAgents, MaxRead),
		checkRange("the size of key_lead", max(w.KeyLead, -w.KeyLead), MaxRead),
		checkEach("agents", w.Agents, NodeStatus.check),
	)
}
