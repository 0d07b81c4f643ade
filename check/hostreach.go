package main

import (
	"context"
	"net"

	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/awa"
)

// This file finds out whether the monitoring host reaches a host that doesn't answer its ping. Another server's reach
// doesn't count: if it kept the host UP, each service of the host would notify, and a host without services never.

// isReached reports whether this machine reaches the host's node at the address that is pinged.
func (c hostCheck) isReached(ctx context.Context, s hostStatus) bool {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.timeout/2)
	defer cancel()
	switch {
	case s.node == nil || s.isOutbound:
		return false
	case s.node.Node.UID != "":
		return c.agentAnswers(ctx, s.node.Node)
	}
	return c.isProbedFromHere(ctx, s) // a device may block those who connect too often, so the plugin leaves it alone
}

// agentAnswers reports whether the node's own agent answers at the host's address. An open port is not enough, because
// a proxy may accept the connection.
func (c hostCheck) agentAnswers(ctx context.Context, node awa.Node) bool {
	status, err := c.agents.ClusterStatus(ctx, awa.Addr(c.cfg.host.addresses[0], node.Port), false, node.Name)
	return err == nil && awa.NameKey(status.Agent) == node.Key()
}

// isProbedFromHere reports whether the asked agent runs on this machine, and itself reaches the node at the host's
// address.
func (c hostCheck) isProbedFromHere(ctx context.Context, s hostStatus) bool {
	if s.node.Verdict != awa.Online || s.node.Stage != awa.StageNone || len(s.node.ReportedBy) > 0 {
		return false
	}
	thisMachine := alias.System()
	thisMachine.Lookup = lookUp
	agentHost, _, _ := net.SplitHostPort(s.agent)
	if isLocal, _ := thisMachine.SameMachine(ctx, agentHost, "127.0.0.1"); !isLocal {
		return false
	}
	byAddress := alias.Resolver{Lookup: lookUp} // two addresses of this machine differ too
	isSame, _ := byAddress.SameMachine(ctx, c.cfg.host.addresses[0], s.node.Node.Host)
	return isSame
}
