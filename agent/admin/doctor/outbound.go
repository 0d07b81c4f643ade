package doctor

import (
	"context"
	"fmt"
	"slices"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// withOutboundOnly adds the other way out to the fault of an agent that only connects out.
func withOutboundOnly(found []Finding) []Finding {
	return append(found, Warning("If this server can only connect out, as behind NAT, that remedy won't help",
		`In that case, set "outbound_only": true and restart the agent`)...)
}

// withoutNeedless drops the failed pings that mean nothing, because the local agent has other ways than doctor: it is
// outbound-only, or has borrowed the address of a name that another agent resolves.
func (e *exam) withoutNeedless(ctx context.Context, all []answer) []answer {
	// An outbound-only server keeps all addresses of the printed join command, and needs only one of them.
	hasContact := e.OutboundOnly && slices.ContainsFunc(all, func(a answer) bool { return !a.own && e.isWell(a) })
	return slices.DeleteFunc(slices.Clone(all), func(a answer) bool {
		if a.joining && a.err != nil {
			return hasContact
		}
		isUnknownName := awa.CauseOf(a.err) == awa.CauseNoSuchHost // a failing name server is a fault of its own
		if a.own || a.joining || (!e.OutboundOnly && !isUnknownName) || e.isWell(a) {
			return false
		}
		seen, isKnown := byID(e.status())[a.node.ID]
		if e.OutboundOnly {
			return isKnown
		}
		return seen.Verdict == awa.Online && e.isResolvedElsewhere(ctx, a.node, all)
	})
}

// reacher is an Asker that can have the agent at addr ping target, and tell the caller its address.
type reacher interface {
	Reach(ctx context.Context, addr, target string) (api.Reached, error)
	CallerIP(ctx context.Context, addr string) (string, error)
}

var _ reacher = (*api.Client)(nil)

// isResolvedElsewhere reports whether one of a few agents that answer reaches a node by its name.
func (e *exam) isResolvedElsewhere(ctx context.Context, n awa.Node, all []answer) bool {
	const most = 3
	client, isMember := e.Member.(reacher)
	helpers := slices.DeleteFunc(slices.Clone(all), func(a answer) bool { return a.own || a.err != nil })
	return isMember && slices.ContainsFunc(helpers[max(0, len(helpers)-most):], func(helper answer) bool { // join is last
		reached, err := client.Reach(ctx, helper.node.Addr(), n.Addr())
		return err == nil && reached.Failure == nil
	})
}

// unpingedServers returns the agents for which doctor has no ping, as the local agent last saw them. Without that agent,
// they are not judged.
func (e *exam) unpingedServers() []awa.NodeStatus {
	isPinged := map[uint64]bool{}
	for _, a := range e.answers() {
		isPinged[a.node.ID] = true
	}
	nodes := slices.DeleteFunc(slices.Clone(e.list().nodes), func(n awa.Node) bool {
		isAwaited := n.Key() == awa.NameKey(e.Name) // nodeList explains why this agent doesn't have that node
		return n.Kind() != awa.KindAgent || isPinged[n.ID] || e.isOwnNode(n) || isAwaited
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
	all := slices.DeleteFunc(e.unpingedServers(), func(n awa.NodeStatus) bool { return !n.Node.IsOutboundOnly() })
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
