package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/command"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// cause is why an agent does not answer as it should.
type cause int

// The causes, in the order in which they are reported.
const (
	well   cause = iota
	moved        // it answers, but not at its listed address
	misled       // its name resolves wrongly here, but other agents reach it
	otherKey
	nameServers // the name servers don't answer
	noName
	notRunning
	noKey // the agent has none
	otherProgram
	otherAgent
	otherCluster
	hangs
	wrongTime
	closedWay // only other agents reach it
	silent
	unlisted // an address in join fails, but the cluster is reachable without it
	tooMany  // this process ran out of resources
	unclear
)

// causeOf returns why an agent does not answer as it should.
func (e *exam) causeOf(a answer) cause {
	ping, _ := errors.AsType[*awa.PingError](a.err)
	cluster := e.local().self.Cluster
	switch {
	case a.err == nil && a.node.UID != "" && a.self.UID != "" && a.self.UID != a.node.UID:
		return otherAgent
	case a.err == nil && cluster != "" && a.self.Cluster != "" && a.self.Cluster != cluster:
		return otherCluster
	case a.err == nil:
		return well
	case errors.Is(a.err, awa.ErrShortage):
		return tooMany
	case errors.Is(a.err, trust.ErrOtherKey), errors.Is(a.err, awa.ErrForbidden), errors.Is(a.err, trust.ErrNoCertificate):
		return otherKey
	case errors.Is(a.err, trust.ErrExpired):
		return wrongTime
	case errors.Is(a.err, errKeyless):
		return noKey
	case errors.Is(a.err, awa.ErrPlainHTTP): // this side has none
		return otherKey
	case errors.Is(a.err, awa.ErrNoAgent), errors.Is(a.err, trust.ErrNoTLS):
		return otherProgram
	case ping == nil:
		return unclear
	case ping.Stage == awa.StageResolve && ping.Err.Error() == awa.NoSuchHost:
		return noName
	case ping.Stage == awa.StageResolve:
		return nameServers
	case ping.Stage == awa.StageConnect && ping.Err.Error() == awa.Refused:
		return notRunning
	case ping.Stage == awa.StageConnect:
		return silent
	case awa.IsTimeout(a.err):
		return hangs
	}
	return unclear
}

// others reports how many agents answer, and why the rest don't.
func others(ctx context.Context, e *exam) []Finding {
	go e.places() // start early, because it is slow; ends with ctx
	all := e.answers()
	now := time.Now()
	groups := map[cause][]answer{}
	answered, looked, resting := 0, 0, 0
	for _, a := range all {
		why := e.causeOf(a)
		switch {
		case why == well:
		case a.joining && len(e.list().nodes) > 0:
			why = unlisted
		case a.node.InMaintenance(now):
			resting++
			continue
		}
		if why != unlisted {
			looked++
		}
		if why == well {
			answered++
		} else if !a.own { // agentHere reports the local agent
			groups[why] = append(groups[why], a)
		}
	}
	text := fmt.Sprintf("%d of %s", answered, words.Count(looked, "agent")+" "+verb(looked, "answers", "answer"))
	if resting > 0 {
		text += fmt.Sprintf(" (%d more under maintenance)", resting)
	}
	var found []Finding
	if answered > 0 {
		found = Fine(text)
	}
	if len(groups[silent])+len(groups[nameServers]) > 0 {
		if network := e.cutOff(ctx); network != nil {
			return append(found, network...)
		}
	}
	e.split(ctx, groups)
	for why := moved; why <= unclear; why++ {
		if group := groups[why]; len(group) > 0 {
			found = append(found, e.explain(why, group, answered)...)
		}
	}
	return found
}

// cutOff returns a fault if no other agent shows any sign of life, which suggests that this server's network is down.
func (e *exam) cutOff(ctx context.Context) []Finding {
	mute, nameless := 0, 0
	for _, a := range e.answers() {
		switch why := e.causeOf(a); {
		case a.own:
		case why == silent && (a.node.InMaintenance(time.Now()) || a.joining && len(e.list().nodes) > 0): // it may be off
		case why == silent:
			mute++
		case why == nameServers && !strings.HasSuffix(a.err.Error(), awa.Refused): // a refusal is a sign of life
			nameless++
		default:
			return nil
		}
	}
	remedy := "The network of " + e.Name + " is probably at fault. Compare its addresses"
	switch {
	case len(e.places()) > 0:
	case nameless == 0 && mute > 1:
		return Fault(fmt.Sprintf("None of the %d other agents answers %s", mute, e.Name),
			remedy+" and routes with another server", "ip -brief address", "ip route")
	case nameless > 0 && !e.agentHearsOthers(ctx):
		return Fault("No name server and no other agent answers "+e.Name, remedy+", routes and DNS with another server",
			"ip -brief address", "ip route", "cat /etc/resolv.conf")
	}
	return nil
}

// agentHearsOthers reports whether the local agent knows another node to be alive. It needs no name server for that,
// because it remembers addresses.
func (e *exam) agentHearsOthers(ctx context.Context) bool {
	return e.local().runs() && slices.ContainsFunc(e.sweep(ctx, e.Addr), func(n awa.NodeStatus) bool {
		return n.Node.UID != e.local().self.UID && (n.Verdict == awa.Online || n.Verdict == awa.Unreachable)
	})
}

// sweep asks the agent at addr to ping the named nodes, or all nodes. It returns nil if the agent does not reply.
func (e *exam) sweep(ctx context.Context, addr string, names ...string) []awa.NodeStatus {
	ctx, cancel := context.WithTimeout(ctx, lookOfOthers)
	defer cancel()
	status, _ := e.Ask.ClusterStatus(ctx, addr, false, names...)
	return status.Nodes
}

// split regroups the failed agents that answer other agents, or answer at a different address.
func (e *exam) split(ctx context.Context, groups map[cause][]answer) {
	places := e.places()
	if len(groups[silent]) == 0 && len(places) == 0 {
		return
	}
	online := map[uint64]bool{} // as the first witness that replies sees it
	for _, by := range e.witnesses() {
		for _, n := range e.sweep(ctx, by.Addr()) {
			online[n.Node.ID] = n.Verdict == awa.Online
		}
		if len(online) > 0 {
			break
		}
	}
	if len(online) == 0 && len(e.witnesses()) > 0 { // the listed addresses may still work for the witnesses
		places = nil
	}
	for why := otherKey; why <= silent; why++ {
		all := groups[why]
		if why == nameServers || why == noName { // the names may resolve on other servers
			continue
		}
		groups[why] = nil
		for _, a := range all {
			to, isFound := why, places[a.node.UID] != ""
			reached := online[a.node.ID] && !a.joining
			switch {
			case isFound && !reached:
				to = moved
			case isFound && net.ParseIP(a.node.Host) == nil:
				to = misled
			case why == silent && reached:
				to = closedWay
			}
			groups[to] = append(groups[to], a)
		}
	}
}

// explain returns the findings for a group of agents with the same cause. answered is how many agents answer.
func (e *exam) explain(why cause, group []answer, answered int) []Finding {
	nodes := nodesOf(group)
	who, n, first := names(nodes), len(nodes), group[0]
	switch why {
	case moved:
		return e.explainPlace(nodes)
	case misled:
		return Fault(fmt.Sprintf("The agent of %s answers at %s, and the name %s leads %s elsewhere", first.node.Name,
			e.places()[first.node.UID], first.node.Host, e.Name)+more(n), "Correct the name in DNS, or write "+
			verb(n, "its address", "the addresses")+" into /etc/hosts", e.hosts(nodes)...)
	case otherKey:
		if e.local().otherKey() || isFault(e.keyFault()) { // changedKey or keyFile reports this
			return nil
		}
		return e.explainKey(nodes, answered)
	case nameServers, noName:
		remedy := "Correct its name servers, or write the " + verb(n, "address", "addresses")
		if why == noName {
			remedy = "Add the " + verb(n, "name to DNS, or write its address", "names to DNS, or write the addresses")
		}
		remedy += " into /etc/hosts"
		if slices.ContainsFunc(nodes, func(n awa.Node) bool { return e.places()[n.UID] == "" }) {
			remedy += ", in place of ADDRESS"
		}
		return Fault(fmt.Sprintf("%s can't look up %s: %v", e.Name, who, errors.Unwrap(first.err)), remedy, e.hosts(nodes)...)
	case notRunning:
		return Fault("The "+verb(n, "agent is", "agents are")+" not running on "+who, "Start "+verb(n, "it", "them"),
			on(nodes, "systemctl start awa-agent"))
	case noKey:
		return Fault("The "+verb(n, "agent has", "agents have")+" no key on "+who, "Copy the key to "+who,
			e.sendKey(nodes)...)
	case otherProgram:
		return Fault("Another program has the port of the agent on "+who, "See which it is, and stop it",
			on(nodes, "ss -ltnp"))
	case otherAgent:
		if first.self.Name == first.node.Name {
			return Fault("The agent has lost its data on "+who+", and the node list still has its old one",
				"It takes over its node once the node list can be changed. See what it waits for",
				on(nodes[:1], "journalctl -u awa-agent -n 20"))
		}
		return Fault(fmt.Sprintf("At the address of %s (%s) the agent %s answers", first.node.Name, first.node.Addr(),
			first.self.Name)+more(n), "Correct the address: replace ADDRESS with the address of "+first.node.Name,
			"awa-agent node set "+first.node.Name+" --host ADDRESS")
	case otherCluster:
		return Fault("Another cluster has "+who, "If it belongs here, start it with join and an empty data directory. "+
			"First compare the node lists",
			"awa-agent node list", "awa-agent node list --agent "+first.node.Addr())
	case hangs:
		return Fault("The "+verb(n, "agent takes", "agents take")+" connections on "+who+" and "+
			verb(n, "does", "do")+" not answer", "Restart "+verb(n, "it", "them"), on(nodes, "systemctl restart awa-agent"))
	case wrongTime:
		return Fault("The clocks of "+e.Name+" and "+who+" are too far apart for a connection",
			"Turn on time synchronization on all", "timedatectl set-ntp true", on(nodes, "timedatectl set-ntp true"))
	case closedWay:
		return Fault("Other agents reach "+who+", and "+e.Name+" does not", "If a ping is answered, a firewall drops TCP port "+
			first.node.Port.String()+" between the two. If not, correct the route", "ping -c 3 "+first.node.Host)
	case silent:
		return Fault(fmt.Sprintf("%s %s not answer: %v", who, verb(n, "does", "do"), errors.Unwrap(first.err)),
			"See whether "+verb(n, "the server is", "the servers are")+" on. If a ping is answered, a firewall drops TCP port "+
				first.node.Port.String(), "ping -c 3 "+first.node.Host)
	case unlisted:
		return Fault(who+" "+verb(n, "is", "are")+" in join, not on the node list, and "+verb(n, "does", "do")+" not answer",
			"Name agents in join that run", "vi "+command.Quote(e.ConfigFile))
	case tooMany:
		return Fault("This process can't ask "+who+": "+first.err.Error(), "Allow it more open files, and try again",
			"ulimit -n 65536; awa-agent doctor")
	}
	return Fault(fmt.Sprintf("%s %s not answer as agents do: %v", who, verb(n, "does", "do"), first.err),
		"See what the agent says", on(nodes[:1], "systemctl status awa-agent"))
}

func more(n int) string {
	if n == 1 {
		return ""
	}
	return fmt.Sprintf(", and likewise at %d more", n-1)
}

// maxCommands limits the number of similar commands in a finding.
const maxCommands = 5

// hosts returns the commands that set the nodes' addresses in /etc/hosts, replacing old entries. An unknown address
// appears as ADDRESS.
func (e *exam) hosts(nodes []awa.Node) (commands []string) {
	text, _ := awa.ReadFile("/etc/hosts", 1<<20, nil) // on error, there are no entries to replace
	for _, n := range nodes[:min(len(nodes), maxCommands)] {
		if name := regexp.QuoteMeta(n.Host); regexp.MustCompile(`(?m)^[^#\n]*\s` + name + `(\s|$)`).Match(text) {
			commands = append(commands, `sed -i -E 's/(\s)`+name+`(\s|$)/\1\2/' /etc/hosts`)
		}
		commands = append(commands, "echo '"+cmp.Or(e.places()[n.UID], "ADDRESS")+" "+n.Host+"' >>/etc/hosts")
	}
	return commands
}

// explainPlace returns the finding for agents that answer, but not at their listed address.
func (e *exam) explainPlace(nodes []awa.Node) []Finding {
	var commands []string
	for _, n := range nodes[:min(len(nodes), maxCommands)] {
		commands = append(commands, "awa-agent node set "+n.Name+" --host "+e.places()[n.UID])
	}
	first := nodes[0]
	text := fmt.Sprintf("The agent of %s answers at %s, and the ", first.Name, e.places()[first.UID])
	if net.ParseIP(first.Host) != nil {
		return Fault(text+"node list has "+first.Host+more(len(nodes)), "Correct the node list", commands...)
	}
	return Fault(text+"name "+first.Host+" leads elsewhere"+more(len(nodes)), "Correct the name in DNS or /etc/hosts. Until "+
		"then, use the address on the node list", commands...)
}

// explainKey returns the finding for agents whose key differs from this server's. It assumes that the majority is
// right.
func (e *exam) explainKey(nodes []awa.Node, answered int) []Finding {
	if e.local().runs() {
		answered-- // don't count the local agent
	}
	who := names(nodes)
	text, remedy := e.Name+" has another key than "+who, "Copy the key of the cluster"
	switch {
	case e.CheckKeyFile != "":
		return e.checkKeyRefused(who)
	case e.KeyFile == "":
		text = "There is a key on " + who + " and none on " + e.Name
		remedy = "Copy the key to this server and to all others without one"
	case answered >= len(nodes):
		return Fault("The "+verb(len(nodes), "agent has", "agents have")+" another key on "+who, "Copy the key to "+who,
			e.sendKey(nodes)...)
	}
	path := command.Quote(cmp.Or(e.KeyFile, awa.ClusterKeyFile))
	return e.then(readKey, Fault(text, remedy, "scp "+sshHost(nodes[0].Host)+":"+path+" "+path))
}

// sendKey returns the commands that copy this server's key to others.
func (e *exam) sendKey(nodes []awa.Node) (commands []string) {
	for _, n := range nodes[:min(len(nodes), maxCommands)] {
		commands = append(commands, "scp "+command.Quote(e.KeyFile)+" "+sshHost(n.Host)+":"+awa.ClusterKeyFile)
	}
	return append(commands, on(nodes, "systemctl reload-or-restart awa-agent"))
}

// outsideView is another agent's view of the local agent.
type outsideView struct {
	by awa.Node
	awa.NodeStatus
}

const (
	// askedOthers is how many other agents are asked for what they see.
	askedOthers = 3
	// lookOfOthers is the timeout for their answers. They ping twice and ask for second opinions.
	lookOfOthers = 2500 * time.Millisecond
)

// witnesses returns up to askedOthers other agents that answer.
func (e *exam) witnesses() (all []awa.Node) {
	for _, a := range e.answers() {
		if !a.own && e.causeOf(a) == well && !a.self.IsOriginal() && len(all) < askedOthers {
			all = append(all, a.node)
		}
	}
	return all
}

// askOthers asks the witnesses to ping the local agent, if it runs. It returns the views that have a verdict.
func (e *exam) askOthers(ctx context.Context) []outsideView {
	if !e.local().runs() {
		return nil
	}
	own := e.Name
	if i := slices.IndexFunc(e.answers(), func(a answer) bool { return a.own }); i >= 0 {
		own = e.answers()[i].node.Name
	}
	all := make([]outsideView, len(e.witnesses()))
	var asked sync.WaitGroup
	for i, by := range e.witnesses() {
		asked.Go(func() {
			seen := e.sweep(ctx, by.Addr(), own)
			if len(seen) == 1 && seen[0].Error == awa.Refused { // it may share a sweep from before the agent started
				if again := e.sweep(ctx, by.Addr(), own); len(again) == 1 {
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
