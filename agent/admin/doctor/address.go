package doctor

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"

	"are-we-alive/agent/host"
	"are-we-alive/pkg/awa"
)

// fromOutside checks that other agents reach the local agent at its listed address.
func fromOutside(ctx context.Context, e *exam) []Finding {
	var reach, fail []awa.Node
	var seen awa.NodeStatus // by an agent that fails, if there is one
	for _, v := range e.views() {
		if v.Verdict != awa.Online {
			fail = append(fail, v.by)
			seen = v.NodeStatus
			continue
		}
		reach = append(reach, v.by)
		if fail == nil {
			seen = v.NodeStatus
		}
	}
	switch {
	case e.OutboundOnly || e.ownNode().IsOutboundOnly():
		return e.reportsArrive(reach, fail)
	case fail != nil:
		return e.notReached(ctx, fail, seen)
	case reach == nil:
		return nil
	}
	return Fine(fmt.Sprintf("%s %s %s at %s", names(reach), verb(len(reach), "reaches", "reach"), seen.Node.Name,
		seen.Node.Addr()))
}

// notReached explains why other agents can't reach the local agent.
func (e *exam) notReached(ctx context.Context, by []awa.Node, v awa.NodeStatus) []Finding {
	who := names(by)
	node := v.Node
	own := ownAddresses()
	currentHost := cmp.Or(host.AddressTo(ctx, by[0].Addr()), e.Host)
	configuredIP, configuredIsHere := e.leadsHere(ctx, e.Host, own)
	listedIP, listedIsHere := e.leadsHere(ctx, node.Host, own)
	callerIP, isReachedThere := e.asSeenBy(ctx, by[0])
	if isReachedThere && !callerIP.Equal(listedIP) && e.Host == node.Host {
		text := fmt.Sprintf("%s can't reach %s at %s, but at %s", who, node.Name, node.Host, callerIP)
		return e.then("restart", Fault(text, "Register that address", e.Set("my_host", callerIP.String())))
	}
	isBehindNAT := !listedIsHere && callerIP.Equal(listedIP)
	configIsRight := configuredIsHere && configuredIP != nil
	listIsWrong := listedIP == nil || !listedIsHere || e.Port != node.Port
	if configIsRight && listIsWrong { // the agent has just restarted
		return Fault(fmt.Sprintf("The node list still has %s at %s, not at %s", node.Name, node.Addr(), awa.Addr(e.Host, e.Port)),
			"The agent corrects that within a minute. To do it now",
			fmt.Sprintf("awa-agent node set %s --host %s --port %s", node.Name, e.Host, e.Port))
	}
	if v.Stage == awa.StageResolve {
		return withOutboundOnly(e.then("restart", Fault(fmt.Sprintf("%s can't look up %s: %s", who, node.Host, v.Error),
			"Register the address of "+node.Name+" instead", e.Set("my_host", currentHost))))
	}
	cannot := fmt.Sprintf("%s can't reach %s at ", who, node.Name)
	if !listedIsHere && !isBehindNAT {
		return e.then("restart", Fault(cannot+listedIP.String()+", which is not its address", "Register its new address",
			e.Set("my_host", currentHost)))
	}
	self, err := e.Ask.Ping(ctx, node.Addr(), true)
	if !isBehindNAT && (err != nil || self.UID != e.local().self.UID) { // it may not reach its own public address
		if e.KeyFile == "" && !e.Insecure {
			return nil // keyFile reports this
		}
		return e.then("restart", Fault(cannot+node.Addr()+", where its agent does not listen",
			"Make it listen on all addresses", e.Set("listen", "")))
	}
	if v.Verdict == awa.Mismatch { // something answers, so no firewall is in the way
		return Fault(fmt.Sprintf("%s %s an unexpected answer from %s at %s: %s", who, verb(len(by), "gets", "get"), node.Name,
			node.Addr(), v.Error), "Show the details", "check_awa -v -H "+by[0].Addr())
	}
	isIPv6 := listedIP != nil && listedIP.To4() == nil
	remedy, commands := e.openPort(ctx, node.Port, isIPv6, who)
	text := cannot + node.Addr() + ", and its agent runs: a firewall blocks the port"
	return withOutboundOnly(Fault(text, remedy, commands...))
}

// asSeenBy returns the address from which an agent gets this server's calls, or nil if that is unknown or one of its own.
// It also reports whether that agent reaches the local agent there, as with 1:1 NAT.
func (e *exam) asSeenBy(ctx context.Context, agent awa.Node) (callerIP net.IP, isReached bool) {
	client, isMember := e.Member.(reacher)
	if !isMember {
		return nil, false
	}
	ip, _ := client.CallerIP(ctx, agent.Addr())
	addr := awa.Addr(ip, e.Port)
	if !host.IsForeign(addr) || host.IsUnfit(ip) {
		return nil, false
	}
	reached, err := client.Reach(ctx, agent.Addr(), addr)
	return net.ParseIP(ip), err == nil && reached.Failure == nil && reached.Instance == e.local().self.Instance
}

// OpenPort returns the remedy and the commands that open a TCP port on this server, which is called name. by names the
// agents that can't reach the port.
func OpenPort(ctx context.Context, name string, port awa.Port, v6 bool, by string) (remedy string, commands []string) {
	e := exam{Server: Server{Name: name, Firewall: runTool}}
	return e.openPort(ctx, port, v6, by)
}

// ownAddresses returns this server's global unicast addresses.
func ownAddresses() (all []net.IP) {
	found, _ := net.InterfaceAddrs() // on error, return none
	for _, a := range found {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			all = append(all, n.IP)
		}
	}
	return all
}

// LookupOutside resolves host as other servers would, by DNS only. Debian puts a server's own name in its /etc/hosts.
func LookupOutside(ctx context.Context, host string) (found []net.IP) {
	ctx, cancel := context.WithTimeout(ctx, oneCall)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "getent", "-s", "dns", "ahosts", "--", host).Output() // some systems lack getent
	for line := range strings.Lines(string(out)) {
		addr, _, _ := strings.Cut(line, " ")
		if ip := net.ParseIP(addr); ip != nil {
			found = append(found, ip)
		}
	}
	return found
}

// leadsHere resolves host and reports whether it is this server. A name that doesn't resolve, or resolves to loopback
// only locally, counts as this server, because it may resolve correctly elsewhere.
func (e *exam) leadsHere(ctx context.Context, host string, own []net.IP) (at net.IP, here bool) {
	found := []net.IP{net.ParseIP(host)}
	if found[0] == nil {
		found, _ = net.DefaultResolver.LookupIP(ctx, "ip", host)
		if slices.ContainsFunc(found, net.IP.IsLoopback) {
			// A public address may be forwarded to a server that has none.
			isPublic := func(ip net.IP) bool { return ip.To4() != nil && !ip.IsPrivate() }
			outside := LookupOutside(ctx, host)
			mayBeForwarded := slices.ContainsFunc(outside, isPublic) && !slices.ContainsFunc(own, isPublic)
			if len(outside) > 0 && !mayBeForwarded {
				found = outside
			}
		}
	}
	for _, ip := range found {
		if ip.IsLoopback() || slices.ContainsFunc(own, ip.Equal) {
			return ip, true
		}
		at = ip
	}
	return at, at == nil
}

// outsideView is another agent's view of the local agent.
type outsideView struct {
	by awa.Node
	awa.NodeStatus
}

// askOthers asks the witnesses to ping the local agent, if it runs. It returns the views that have a verdict.
func (e *exam) askOthers(ctx context.Context) []outsideView {
	if !e.local().runs() {
		return nil
	}
	own := e.ownNode().Name
	all := make([]outsideView, len(e.witnesses()))
	var asked sync.WaitGroup
	for i, by := range e.witnesses() {
		asked.Go(func() {
			seen := e.sweep(ctx, by.Addr(), own).Nodes
			// The witness may share a sweep from before the agent started.
			if len(seen) == 1 && seen[0].Cause() == awa.CauseRefused {
				if again := e.sweep(ctx, by.Addr(), own).Nodes; len(again) == 1 {
					seen = again
				}
			}
			if len(seen) == 1 && seen[0].Verdict != awa.Unjudged {
				all[i] = outsideView{by, seen[0]}
			}
		})
	}
	asked.Wait()
	return slices.DeleteFunc(all, func(v outsideView) bool { return v.by.Name == "" })
}
