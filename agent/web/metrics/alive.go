package metrics

import (
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// alive adds what counts as uptime and downtime.
func (s scrape) alive(nodes []awa.NodeStatus) {
	if s.SweptAt.IsZero() {
		return
	}
	isCutOff := diagnosis.IsCutOff(s.ClusterStatus)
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
