package diagnosis

import (
	"fmt"
	"net"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// NotReached reports that other agents can't reach this agent, although it reaches them. The zero value means they
// can.
type NotReached struct {
	Addr string // of this agent's entry
	// Foreign is set if Addr has an IP address that doesn't belong to this server.
	Foreign bool
	// NewAddress is set if an interface has replaced Addr with it, and the node doesn't move. That needs no witness.
	NewAddress string
	// FollowsLease is set if Addr is a lost lease that join chose. A my_host would keep the node from ever moving again.
	FollowsLease bool
	// By names the agents that can't reach it. Of counts the agents that watch it and answered.
	By []string
	Of int
	// Since is when the first of those agents said so, if they are outbound-only. Otherwise it is zero, and Verdict, Stage
	// and Error are the result of a fresh ping by one of them.
	Since   time.Time
	Verdict awa.Verdict
	Stage   awa.Stage
	Error   string
}

// unreached returns a NotReached condition if other agents can't reach this agent at its listed address.
func (a Agent) unreached() awa.Condition {
	n := a.NotReached
	own := a.Status.Agent
	if n.NewAddress != "" {
		detail := fmt.Sprintf("%s is listed at %s, but its address has changed to %s", own, n.Addr, n.NewAddress)
		c := awa.NewConditionOf(awa.NotReached, own, detail, newAddressAdvice(n))
		c.NewAddress = n.NewAddress
		return c
	}
	if n.Of == 0 {
		return awa.Condition{}
	}
	if !n.Since.IsZero() {
		detail := fmt.Sprintf("%s can open no new connection to %s at %s", words.Some(n.By), own, n.Addr)
		c := awa.NewConditionOf(awa.NotReached, own, detail, openPortOrCheck(words.Some(n.By)))
		c.Since = n.Since.Unix()
		return c
	}
	missesItself := slices.ContainsFunc(a.Status.Nodes, func(s awa.NodeStatus) bool {
		return s.Node.UID == a.UID && s.Stage == awa.StageConnect
	})
	detail := fmt.Sprintf("%s can't reach %s at %s (%s: %s)", words.Some(n.By), own, n.Addr, n.Stage, n.Error)
	do := reachAdvice(own, n, missesItself)
	if len(n.By) < n.Of {
		do = orAcceptPaths(do, own, n.By)
	}
	return awa.NewConditionOf(awa.NotReached, own, detail, do)
}

// orAcceptPaths adds the sentence that follows the advice for a node that only some agents miss.
func orAcceptPaths(advice words.Advice, node string, missedBy []string) words.Advice {
	if len(missedBy) == 0 {
		return advice
	}
	return advice.And(". If those paths were closed on purpose, run {step}", acceptPaths(shortAcceptCommand(node, missedBy)))
}

// missedByOf returns, for the id of a node, the names of the agents that say that they miss it, unless that is accepted.
func missedByOf(nodes []awa.NodeStatus) map[uint64][]string {
	missedBy := map[uint64][]string{}
	for i := range nodes {
		agent := &nodes[i]
		if agent.Self == nil || !agent.Node.AcceptsCalls() {
			continue
		}
		closed := agent.Node.ClosedPaths()
		for _, id := range agent.Self.NotOnline() {
			if id != agent.Node.ID && !slices.Contains(closed, id) {
				missedBy[id] = append(missedBy[id], agent.Node.Name)
			}
		}
	}
	return missedBy
}

// reachAdvice returns the advice for an agent that others can't reach. missesItself is set if the agent can't connect
// to its own address either.
func reachAdvice(own string, n NotReached, missesItself bool) words.Advice {
	host, _, _ := net.SplitHostPort(n.Addr)
	switch {
	case n.FollowsLease:
		return words.Advise("run {step}, unless the node moves to its new DHCP address by itself", awa.RunDoctor)
	case IsLoopbackHost(host):
		return words.Advise("that is a loopback address, so set my_host to the name or address of the server")
	case n.Verdict == awa.Mismatch:
		return words.Advise("something else answers there, so correct my_host and my_port")
	case n.Stage == awa.StageResolve:
		return words.Advise("set my_host to a name that their name servers know, or to an address")
	case n.Stage == awa.StageConnect && n.Foreign:
		return words.Advise("set my_host and my_port to an address that they can reach, because " + own +
			" doesn't have that address")
	case n.Stage == awa.StageConnect && missesItself:
		return words.Advise(fmt.Sprintf("correct %s in DNS, or set my_host: %s can't reach itself either, so its address has "+
			"probably changed", host, own))
	case n.Stage == awa.StageConnect && n.Of == 1: // with only two agents, either can be at fault
		return openPortOrCheck(n.By[0])
	case n.Stage == awa.StageConnect:
		return words.Advise("run {step} and open the port in the firewall", awa.RunDoctor)
	}
	return words.Advise("check the firewalls and the network between them and " + own)
}

// newAddressAdvice returns the advice for an agent that has lost its listed address. The others may have lost theirs too.
func newAddressAdvice(n NotReached) words.Advice {
	const runJoin = "run {step}, with the present address of another server for HOST"
	join := words.Step{Purpose: "Run", Command: "awa-agent join HOST"}
	if n.FollowsLease {
		return words.Advise(runJoin, join)
	}
	return words.Advise("set my_host to "+n.NewAddress+", and restart the agent. If all servers have new addresses, then "+
		runJoin, join)
}

// openPortOrCheck returns the advice for a blocked port if the callers can be at fault too.
func openPortOrCheck(callers string) words.Advice {
	return words.Advise("run {step} and open the port in the firewall. If it is open, check the outbound rules of "+callers,
		awa.RunDoctor)
}
