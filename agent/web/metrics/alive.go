package metrics

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// minMissedAgents is how many silent agents make it likelier that an agent's own network has failed than that they all
// have died. In a pair, the silent server therefore counts as down.
const minMissedAgents = 2

// alive adds what counts as uptime and downtime.
func (s scrape) alive(nodes []awa.NodeStatus) {
	if s.SweptAt.IsZero() {
		return
	}
	isCutOff := s.isCutOff()
	s.gauge("awa_cut_off", "1 if nothing answers the agent and it misses at least two agents, otherwise 0.").
		setWith(s.nodeLabels[s.Agent], boolValue(isCutOff))
	alive := s.gauge("awa_node_alive",
		"1 if any agent reaches the node, otherwise 0; omitted if it is not checked, or while awa_cut_off is 1.", "node")
	for _, n := range nodes {
		if !isCutOff && n.Verdict != awa.Unjudged {
			alive.set(boolValue(!diagnosis.IsDead(n.Verdict)), n.Node.Name)
		}
	}
}

// isCutOff reports whether nothing answers the agent, and it misses several agents that announced no stop.
func (s scrape) isCutOff() bool {
	missed := 0
	var silentSince time.Time // of the last of them
	for _, n := range s.Nodes {
		if n.Node.UID == "" || !diagnosis.IsSilent(&n) || n.Goodbye != nil {
			continue
		}
		missed++
		if n.Since.After(silentSince) {
			silentSince = n.Since
		}
	}
	if !s.Isolated || missed < minMissedAgents {
		return false
	}
	// Devices are not probed in every sweep, so one can still be online by an answer from before the cut.
	isOutdated := func(n awa.NodeStatus) bool {
		return n.Verdict == awa.Online && n.Age > max(0, s.SweptAt.Sub(silentSince))
	}
	current := s.ClusterStatus
	current.Nodes = slices.DeleteFunc(slices.Clone(s.Nodes), isOutdated)
	return !diagnosis.Answered(current)
}
