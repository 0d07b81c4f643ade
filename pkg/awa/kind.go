package awa

// NodeKind is the way in which a node is watched. Later versions may add kinds, so compare with KindAgent to find
// the nodes without an agent.
type NodeKind string

// The kinds of node.
const (
	// KindAgent is a node that is meant to have an agent, even if none has registered yet.
	KindAgent NodeKind = "agent"
	// KindTCP is a node without an agent that is watched by its ports. See Node.TCP.
	KindTCP NodeKind = "tcp"
)

// Kind returns how n is watched. A node becomes KindAgent when an agent registers for it.
func (n Node) Kind() NodeKind {
	if len(n.TCP()) > 0 {
		return KindTCP
	}
	return KindAgent
}

// CountAgents returns how many of the nodes are meant to have an agent.
func CountAgents(nodes []NodeStatus) (agents int) {
	for i := range nodes {
		if nodes[i].Node.Kind() == KindAgent {
			agents++
		}
	}
	return agents
}
