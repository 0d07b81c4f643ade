package doctor

import (
	"fmt"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// withOutboundOnly adds the other way out to the fault of an agent that only connects out.
func withOutboundOnly(found []Finding) []Finding {
	return append(found, Warning("If this server can only connect out, as behind NAT, that remedy won't help",
		`In that case, set "outbound_only": true and restart the agent`)...)
}

// outboundServers returns the other outbound-only servers as the local agent last saw them, because doctor can't ping
// them. Without that agent, they are not judged.
func (e *exam) outboundServers() []awa.NodeStatus {
	nodes := slices.DeleteFunc(slices.Clone(e.list().nodes), func(n awa.Node) bool {
		return !n.IsOutboundOnly() || e.isOwnNode(n)
	})
	if len(nodes) == 0 {
		return nil
	}
	seen := byID(e.status())
	all := make([]awa.NodeStatus, len(nodes))
	for i, n := range nodes {
		status, isKnown := seen[n.ID]
		if !isKnown {
			status = awa.NodeStatus{Node: n, Verdict: awa.Unjudged}
		}
		status.Checks = nil // as for the agents that doctor pings
		status.Flapping = 0
		all[i] = status
	}
	return all
}

// countReports says how many other outbound-only servers are online.
func (e *exam) countReports() []Finding {
	all := e.outboundServers()
	online := 0
	for _, n := range all {
		if n.Verdict == awa.Online {
			online++
		}
	}
	if online == 0 {
		return nil
	}
	noun := "outbound-only server"
	if e.ownNode().IsOutboundOnly() {
		noun = "other " + noun
	}
	return Fine(fmt.Sprintf("%d of %s %s", online, words.Count(len(all), noun), verb(online, "reports", "report")))
}

// reportsArrive is fromOutside for an outbound-only server. seeing and missing are the agents that were asked about it.
func (e *exam) reportsArrive(seeing, missing []awa.Node) []Finding {
	own := e.ownNode()
	switch {
	case !own.IsOutboundOnly(): // nodeList or pendingSettings says why the setting doesn't apply yet
		return nil
	case missing != nil:
		return Fault(fmt.Sprintf("%s is outbound-only, but %s %s no reports from it", own.Name, names(missing),
			verb(len(missing), "gets", "get")), "Show the details", "check_awa --node "+own.Name+" -H "+missing[0].Addr())
	case seeing == nil:
		return nil
	}
	return Fine(fmt.Sprintf("%s is outbound-only, and %s %s it online", own.Name, names(seeing),
		verb(len(seeing), "sees", "see")))
}
