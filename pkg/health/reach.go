package health

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// blocked returns a NotReached condition if an offline node's agent still calls this agent. That agent can't report
// the condition itself, because no other agent reaches it.
func (a Agent) blocked(n awa.NodeStatus) awa.Condition {
	if n.Verdict != awa.Offline || n.Goodbye != nil || n.Since.IsZero() || !a.Peers.CallsSince(n.Node.UID, n.Since) {
		return awa.Condition{}
	}
	return awa.Condition{Code: awa.NotReached, Agent: n.Node.Name, Text: cmp.Or(a.moved(n.Node), a.blockedText(n.Node))}
}

// blockedText returns the advice for an agent that calls but can't be reached.
func (a Agent) blockedText(n awa.Node) string {
	name := ""
	if _, err := netip.ParseAddr(n.Host); err != nil && a.callerOf(n).IsValid() {
		name = fmt.Sprintf("if %s has another address than %s, from which it calls, correct that name. If not, ", n.Host,
			a.callerOf(n))
	}
	return fmt.Sprintf("the agent of %s runs, but others can't reach it at %s: %sopen that port in its firewall, "+
		"or correct its my_host and my_port", n.Name, n.Addr(), name)
}

// callerOf returns the source address of the last call from n's agent, or the zero Addr if it has not called.
func (a Agent) callerOf(n awa.Node) netip.Addr {
	ip, _ := netip.ParseAddr(a.Peers.CallerIP(n.UID)) // "" yields the zero Addr
	return ip.Unmap().WithZone("")
}

// moved returns a message if n's agent calls from an address other than its listed address, otherwise "".
func (a Agent) moved(n awa.Node) string {
	now := a.callerOf(n)
	listed, unnamed := netip.ParseAddr(n.Host)
	listed = listed.Unmap().WithZone("")
	if !now.IsValid() || unnamed != nil || now == listed || now.IsLoopback() || now.BitLen() != listed.BitLen() {
		return ""
	}
	return fmt.Sprintf("%s calls from %s, the list has %s: set my_host on %[1]s, or run awa-agent node set %[1]s --host %[2]s",
		n.Name, now, n.Host)
}

// onlyMoved is like moved if there is only one other agent and it is unreachable. Several agents don't move at
// once.
func (a Agent) onlyMoved(nodes []awa.NodeStatus) string {
	others := slices.DeleteFunc(slices.Clone(nodes), func(n awa.NodeStatus) bool {
		return n.Node.UID == "" || n.Node.UID == a.UID
	})
	if len(others) != 1 || others[0].Verdict != awa.Unreachable {
		return ""
	}
	return a.moved(others[0].Node)
}

// unreached returns a NotReached condition if other agents can't reach this agent at its listed address.
func (a Agent) unreached() awa.Condition {
	n := a.NotReached
	if n.Of == 0 {
		return awa.Condition{}
	}
	own := a.Name
	lost := slices.ContainsFunc(a.Nodes, func(s awa.NodeStatus) bool {
		return s.Node.UID == a.UID && s.Stage == awa.StageConnect
	})
	text := fmt.Sprintf("%d of %s can't reach this agent at %s (%s: %s): %s; %s",
		len(n.By), Count(n.Of, "agent"), n.Addr, n.Stage, n.Error, SomeOf(n.By), reachAdvice(own, n, lost))
	return awa.Condition{Code: awa.NotReached, Agent: own, Text: text}
}

// reachAdvice returns the advice for an agent that others can't reach. lost is set if the agent can't connect to
// its own address either.
func reachAdvice(own string, n NotReached, lost bool) string {
	host, _, _ := net.SplitHostPort(n.Addr)
	switch {
	case SaysLoopback(host):
		return "that is a loopback address, so set my_host to the name or address of the server"
	case n.Verdict == awa.Mismatch:
		return "something else answers there, so correct my_host and my_port"
	case n.Stage == awa.StageResolve:
		return "set my_host to a name that their name servers know, or to an address"
	case n.Stage == awa.StageConnect && !hasAddress(host):
		return own + " has no such address: set my_host and my_port to an address that they can reach"
	case n.Stage == awa.StageConnect && lost:
		return fmt.Sprintf("%s can't either, so it probably has another address now: correct %s in DNS, or set my_host", own, host)
	case n.Stage == awa.StageConnect:
		return "open that port in the firewall (awa-agent doctor prints the command), or correct my_host and my_port"
	}
	return "check the firewalls and the network between them and " + own
}

// hasAddress reports whether host is an address of this server. It returns true for a DNS name, and if it can't
// tell.
func hasAddress(host string) bool {
	addr, err := netip.ParseAddr(host)
	all, failed := net.InterfaceAddrs()
	return err != nil || failed != nil || slices.ContainsFunc(all, func(a net.Addr) bool {
		own, err := netip.ParsePrefix(a.String())
		return err == nil && own.Addr() == addr.Unmap().WithZone("")
	})
}

// ownFault returns a message if an isolated agent is provably at fault: the other agents call it, or it can't
// resolve their names although its network works. Otherwise it returns "", because a network outage also breaks
// DNS.
func ownFault(own string, nodes []awa.NodeStatus) string {
	var unresolved, callers []string
	connected := heardOf(nodes)
	for _, n := range nodes {
		nameServer := n.Error == awa.NoSuchHost || strings.HasSuffix(n.Error, awa.Refused) // the name server's host answers
		connected = connected || nameServer || n.Verdict == awa.Unreachable
		switch {
		case n.Node.UID == "" || n.Verdict == awa.Online:
		case n.Stage == awa.StageResolve:
			unresolved = append(unresolved, n.Node.Name)
		case n.Verdict == awa.Unreachable:
			callers = append(callers, n.Node.Name)
		}
	}
	switch {
	case len(unresolved) > 0 && connected:
		return fmt.Sprintf("%s can't resolve %s: fix its DNS or /etc/hosts", own, SomeOf(unresolved))
	case len(callers) == 1:
		return fmt.Sprintf("%s can't reach %s, whose agent calls it: "+checkWay, own, callers[0])
	case len(callers) > 1:
		return fmt.Sprintf("%s can't reach %s, whose agents call it: "+checkWay, own, SomeOf(callers))
	}
	return ""
}

// checkWay is the advice for an agent that can't reach others. Its first argument is the agent's name.
const checkWay = "check the firewall and the routes of %[1]s"

// heardOf reports whether anything answers at the address of a node that is not online, which proves that this
// agent's network works.
func heardOf(nodes []awa.NodeStatus) bool {
	return slices.ContainsFunc(nodes, func(n awa.NodeStatus) bool { return n.AgentDown() || n.Verdict == awa.Mismatch })
}

// LastAlive reports whether an isolated agent may be the last one alive rather than cut off. That is so if a server
// answers without its agent, an agent said goodbye, or there is only one other agent.
func LastAlive(own string, nodes []awa.NodeStatus) bool {
	others, gone := 0, heardOf(nodes)
	for _, n := range nodes {
		if n.Node.UID != "" && n.Node.UID != own {
			others++
			gone = gone || n.Goodbye != nil
		}
	}
	return ownFault("", nodes) == "" && (gone || others <= 1)
}

// SaysLoopback reports whether host is a loopback address or "localhost". It does not resolve names, because a
// server's own name often resolves to loopback only on that server.
func SaysLoopback(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback() || strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}
