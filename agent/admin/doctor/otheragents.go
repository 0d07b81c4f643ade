package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/files"
	"are-we-alive/pkg/words"
)

// others reports that all agents answer, or prints the diagnosis of those that don't.
func others(ctx context.Context, e *exam) []Finding {
	st, hasOpinion := e.confirmed(ctx)
	found := append(e.countAnswers(), e.countReports()...)
	var rest []diagnosis.Finding
	for _, f := range diagnosis.Diagnose(st, time.Now()) {
		isAboutAgent := f.Verdict != "" && f.Verdict != awa.Unjudged
		if !isAboutAgent || f.Maintained || f.Severity == awa.SeverityOK {
			continue
		}
		if f.Cause == diagnosis.Unreachable && slices.Contains(e.ownNode().ClosedPaths(), f.Nodes[0].ID) {
			found = append(found, Fine("The path to "+f.Name()+" is accepted as closed, and other agents reach it")...)
			continue
		}
		// Without a witness's opinion, the listed address may still work for all others.
		if moved := e.explainPlace(f); moved != nil && hasOpinion {
			found = append(found, moved...)
		} else {
			rest = append(rest, f)
		}
	}
	for _, f := range diagnosis.Group(rest, st.Nodes) {
		found = append(found, e.explain(f)...)
	}
	found = append(found, e.spareFailures()...)
	return append(found, e.shortage()...)
}

// countAnswers says how many agents answer, if all do. One that is missing has its own finding.
func (e *exam) countAnswers() []Finding {
	var answered, maintained int
	for _, a := range e.answers() {
		switch {
		case e.isWell(a):
			answered++
		case e.isSpare(a): // spareFailures reports it
		case a.node.InMaintenance(time.Now()):
			maintained++
		default:
			return nil
		}
	}
	if answered == 0 {
		return nil
	}
	text := verb(answered, "1 agent answers", fmt.Sprintf("%d of %[1]d agents answer", answered))
	if maintained > 0 {
		text += fmt.Sprintf(" (%d more under maintenance)", maintained)
	}
	return Fine(text)
}

// spareFailures reports the addresses in join that fail, although the cluster is reachable without them.
func (e *exam) spareFailures() []Finding {
	var nodes []awa.Node
	for _, a := range e.answers() {
		if e.isSpare(a) && !e.isWell(a) {
			nodes = append(nodes, a.node)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	does := verb(len(nodes), "does", "do")
	if e.OutboundOnly { // it reports to these addresses, which may be the only ones that work in its branch
		return Fault(fmt.Sprintf("This server reports to %s, which %s not answer", names(nodes), does),
			"Check the agent there, and the line to it. If the address has changed, correct join", e.Open())
	}
	text := fmt.Sprintf("%s %s in join, not on the node list, and %s not answer", names(nodes),
		verb(len(nodes), "is", "are"), does)
	others := slices.DeleteFunc(slices.Clone(e.answers()), func(a answer) bool { return a.own || a.joining })
	if len(others) == 0 || slices.ContainsFunc(others, e.isWell) {
		return Fine(text + ". The agent needs join only without a node list")
	}
	return Fault(text, "List running agents in join", e.Open())
}

// shortage reports the agents that this process lacked the resources to ping.
func (e *exam) shortage() []Finding {
	var unasked []answer
	for _, a := range e.answers() {
		if !a.own && !e.isSpare(a) && errors.Is(a.err, awa.ErrShortage) {
			unasked = append(unasked, a)
		}
	}
	if len(unasked) == 0 {
		return nil
	}
	return Fault("This process can't ask "+names(nodesOf(unasked))+": "+unasked[0].err.Error(),
		"Raise its open-file limit, and try again", "ulimit -n 65536; awa-agent doctor")
}

// explain returns a diagnosis as a fault, with commands that carry out its advice from this server.
func (e *exam) explain(f diagnosis.Finding) []Finding {
	text := f.Line()
	remedy := f.Advice().WithoutPeriod()
	first := f.Nodes[0]
	if f.CutOff != "" {
		commands := []string{"ip -brief address", "ip route"}
		if f.Cause == diagnosis.NoNameServer {
			commands = append(commands, "cat /etc/resolv.conf")
		}
		return Fault(text, remedy+". Compare these with another server", commands...)
	}
	if first.IsOutboundOnly() { // its port and its address don't matter
		return Fault(text, remedy, commandsOf(f)...)
	}
	switch f.Cause {
	case diagnosis.WrongKey, diagnosis.KeysDiffer, diagnosis.OwnKeyWrong, diagnosis.OwnKeyMissing:
		return e.explainKey(f)
	case diagnosis.KeyMissing:
		return Fault(text, remedy, e.sendKey(f)...)
	case diagnosis.Unresolved, diagnosis.NameUnknown, diagnosis.NoNameServer:
		return e.explainLookup(f)
	case diagnosis.NoAnswer, diagnosis.Unreachable, diagnosis.StoppedSilent, diagnosis.RebootOverdue:
		return Fault(text, remedy+". If a ping is answered, a firewall blocks TCP port "+first.Port.String(),
			"ping -c 3 "+first.Host)
	case diagnosis.NoNetwork:
		return Fault(text, remedy, "ip route")
	case diagnosis.NotAgent:
		return Fault(text, remedy+". This shows the program on each port", on(f.Nodes, "ss -ltnp"))
	case diagnosis.LostData:
		return Fault(text, remedy+". Its log shows what it waits for",
			append(commandsOf(f), on(f.Nodes, "journalctl -u awa-agent -n 20"))...)
	case diagnosis.OtherCluster:
		return Fault(text, remedy+". First compare the node lists", "awa-agent node list",
			"awa-agent node list --agent "+words.ShellWord(first.Addr()))
	}
	return Fault(text, remedy, commandsOf(f)...)
}

// maxCommands limits the number of similar commands in a finding.
const maxCommands = 5

// explainLookup returns the fault of names that can't be looked up, with the error of the first.
func (e *exam) explainLookup(f diagnosis.Finding) []Finding {
	text := f.Line()
	remedy := f.Advice().WithoutPeriod()
	if i := slices.IndexFunc(e.answers(), func(a answer) bool { return a.node.Name == f.Name() }); i >= 0 {
		text += " (" + e.evidenceOf(e.answers()[i]).Error + ")"
	}
	if slices.ContainsFunc(f.Nodes, func(n awa.Node) bool { return e.places()[n.UID] == "" }) {
		remedy += ". Test the lookup with getent"
	}
	return Fault(text, remedy, e.hosts(f.Nodes)...)
}

// hosts returns the commands that set the nodes' addresses in /etc/hosts, replacing old entries. For a node whose
// address is unknown, it returns the command that tries the lookup again.
func (e *exam) hosts(nodes []awa.Node) (commands []string) {
	text, _ := files.Read("/etc/hosts", 1<<20, nil) // on error, there are no entries to replace
	for _, n := range nodes[:min(len(nodes), maxCommands)] {
		place := e.places()[n.UID]
		if place == "" {
			commands = append(commands, "getent hosts "+n.Host)
			continue
		}
		name := regexp.QuoteMeta(n.Host)
		hasEntry := regexp.MustCompile(`(?m)^[^#\n]*\s` + name + `(\s|$)`).Match(text)
		entry := place + " " + n.Host
		if hasEntry { // in one command, because sudo would apply to a deletion, but not to >>
			commands = append(commands, `sed -i -E -e '$a `+entry+`' -e 's/(\s)`+name+`(\s|$)/\1\2/' /etc/hosts`)
		} else {
			commands = append(commands, "echo '"+entry+"' >>/etc/hosts")
		}
	}
	return commands
}

// explainPlace returns the fault of an agent that doctor has found at another address than its listed one. It returns
// nil if there is no such address, or if it doesn't explain the finding.
func (e *exam) explainPlace(f diagnosis.Finding) []Finding {
	node := f.Nodes[0]
	place := e.places()[node.UID]
	isName := net.ParseIP(node.Host) == nil
	othersReach := len(f.SeenBy) > 0
	evidence := ". The agent of " + node.Name + " answers at " + place
	switch {
	case place == "", f.Cause == diagnosis.Unresolved, f.Cause == diagnosis.NameUnknown, f.Cause == diagnosis.NoNameServer:
		return nil
	case othersReach && isName:
		return Fault(f.Line()+evidence+", and the name "+node.Host+" points elsewhere on "+f.Observer,
			"Correct the name in DNS, or write its address into /etc/hosts", e.hosts(f.Nodes)...)
	case othersReach:
		return nil
	}
	f.Cause = diagnosis.Moved
	f.CallsFrom = place
	f.Witnesses = 0
	setHost := "awa-agent node set " + node.Name + " --host " + place
	const stopgap = ". Meanwhile, node set corrects the node list until that agent restarts"
	if isName {
		return Fault(f.Headline()+evidence+", and the name "+node.Host+" points elsewhere",
			"Correct the name in DNS or /etc/hosts"+stopgap, setHost)
	}
	text := f.Line()
	remedy := f.Advice().WithoutPeriod() + stopgap
	f.Nodes = []awa.Node{{Name: node.Name, Host: place}} // where ssh finds the server
	return Fault(text, remedy, append(commandsOf(f), setHost)...)
}

// explainKey returns the fault of agents whose key differs from this server's.
func (e *exam) explainKey(f diagnosis.Finding) []Finding {
	text := f.Line()
	remedy := f.Advice().WithoutPeriod()
	switch {
	case e.local().otherKey() || isFault(e.keyFault()): // changedKey or keyFile reports this
		return nil
	case e.CheckKeyFile != "":
		return e.checkKeyRefused(names(f.Nodes))
	case f.Cause == diagnosis.WrongKey:
		return Fault(text, remedy, e.sendKey(f)...)
	case f.Cause == diagnosis.KeysDiffer:
		remedy += ". If the key of " + f.Name() + " is the right one, fetch it"
	}
	path := words.ShellWord(cmp.Or(e.KeyFile, awa.ClusterKeyFile))
	fetch := "scp " + sshHost(f.Nodes[0].Host) + ":" + path + " " + path
	if !e.unit().ours {
		return Fault(text, remedy+" (without the service, send the agent SIGHUP)", fetch)
	}
	return e.then(readKey, Fault(text, remedy, fetch))
}

// sendKey returns the commands that copy this server's key to the nodes of a finding, and have their agents read it.
func (e *exam) sendKey(f diagnosis.Finding) (commands []string) {
	for _, n := range f.Nodes[:min(len(f.Nodes), maxCommands)] {
		commands = append(commands, "scp "+words.ShellWord(e.KeyFile)+" "+sshHost(n.Host)+":"+awa.ClusterKeyFile)
	}
	return append(commands, commandsOf(f)...)
}

// maxCallers is how many hosts findPlaces asks.
const maxCallers = 50

// findPlaces locates agents that don't answer at their listed address, by pinging the hosts that are connected to the
// local agent. It returns their actual addresses by uid.
func (e *exam) findPlaces(ctx context.Context) map[string]string {
	places := map[string]string{}
	missing := map[string]awa.Node{}
	for _, a := range e.answers() {
		// Try only this agent's port number, which almost all agents share, so that no host is port-scanned.
		if !a.own && a.node.UID != "" && a.node.Port == e.Port && !e.isWell(a) {
			missing[a.node.UID] = a.node
		}
	}
	if len(missing) == 0 {
		return places
	}
	ctx, cancel := context.WithTimeout(ctx, oneCall)
	defer cancel()
	callers := e.Callers(e.Addr)
	var (
		pings sync.WaitGroup
		mu    sync.Mutex
	)
	for _, host := range callers[:min(len(callers), maxCallers)] {
		pings.Go(func() {
			self, err := e.Ask.Ping(ctx, awa.Addr(host, e.Port), true)
			n, isMissing := missing[self.UID]
			if err != nil || !isMissing || leadsTo(ctx, n.Host, host) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			places[self.UID] = host
		})
	}
	pings.Wait()
	return places
}

// leadsTo reports whether host resolves to addr.
func leadsTo(ctx context.Context, host, addr string) bool {
	found, _ := net.DefaultResolver.LookupHost(ctx, host) // on error, found is empty
	return slices.Contains(found, addr)
}
