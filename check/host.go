package main

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
)

// This file checks a host that Icinga or Nagios already has, and that may or may not be a node. Each problem belongs to
// one role, so that it is notified once.

// role is the value of --as.
type role string

const (
	roleHost    role = "host"    // the node's status, or else a ping
	roleService role = "service" // the warnings and local checks of a node that is alive
	rolePause   role = "pause"   // WARNING while the host's other services should not be checked
	roleCluster role = "cluster" // whether the agents can be asked
)

// hostTimeout is the default of -t with --as. Each of the two requests gets a quarter, and the ping gets the rest.
const hostTimeout = 20 * time.Second

// host is a host of the monitoring system.
type host struct {
	name      string
	addresses []string // at least one; the first is pinged
}

// hostCheck is one run of check_awa --as.
type hostCheck struct {
	cfg    config
	agents fetcher
}

// hostStatus is what the agents know about a host.
type hostStatus struct {
	node      *awa.NodeStatus // nil if the agents have no status for the host
	result    report.Result   // of the node
	why       string          // why node is nil or in doubt
	isNotNode bool
	// isInDoubt is set if the node is offline only for an agent that may be cut off. A ping then decides.
	isInDoubt bool
}

// checkHost runs the check that cfg.role names, prints its result and returns the exit code.
func checkHost(ctx context.Context, connect func(config) (fetcher, error), cfg config, p printer) int {
	c := hostCheck{cfg: cfg}
	c.cfg.timeout /= 4
	if c.cfg.cantAsk == nil {
		c.agents, c.cfg.cantAsk = connect(c.cfg)
	}
	if c.cfg.cantAsk == nil {
		defer c.agents.Close()
	}
	limited, cancel := context.WithDeadline(ctx, cfg.started.Add(cfg.timeout))
	defer cancel()
	result, line := c.run(limited)
	switch {
	case ctx.Err() != nil:
		return p.fail(stoppedBySignal)
	case line != nil:
		return p.printLine(*line)
	}
	return p.print(result)
}

// run returns the result of the check, or a line with performance data of its own.
func (c hostCheck) run(ctx context.Context) (report.Result, *pluginLine) {
	if c.cfg.role == roleCluster {
		_, result := c.list(ctx)
		return result, nil
	}
	status := c.status(ctx)
	switch {
	case c.cfg.role == roleService:
		return status.asService(c.cfg.last), nil
	case c.cfg.role == rolePause:
		return report.Result{}, new(c.asPause(ctx, status))
	case status.node != nil && !status.isInDoubt:
		return status.result, nil
	}
	line := ping(ctx, c.cfg.host.addresses[0])
	if status.isInDoubt && line.state != report.OK {
		return status.result, nil
	}
	line.text += " (ping only, because " + status.why + ")"
	return report.Result{}, &line
}

// lister asks for the last background check, which has all nodes and costs no pings.
type lister struct{ fetcher }

// ClusterStatus implements fetcher.
func (l lister) ClusterStatus(ctx context.Context, addr string, _ bool, _ ...string) (awa.ClusterStatus, error) {
	return l.fetcher.ClusterStatus(ctx, addr, true)
}

// list returns an answer with all nodes, or nil, and the result of the cluster's service.
func (c hostCheck) list(ctx context.Context) (*answer, report.Result) {
	if c.cfg.cantAsk != nil {
		return nil, stated(report.Unknown, c.cfg.cantAsk.Error())
	}
	cfg := c.cfg
	cfg.selection = report.Selection{}
	a, errs := ask(ctx, lister{c.agents}, cfg, time.Now())
	if a == nil {
		return nil, cfg.failureResult(errs)
	}
	text := "the agent " + a.status.Agent + " answers"
	cut := diagnosis.PartitionOf(a.status, time.Now())
	if cut.Exists() && len(cut.Missing) > 1 { // a single node is that host's problem
		return a, stated(report.Warning, fmt.Sprintf("%s, but may be cut off: it misses %d nodes", text, len(cut.Missing)))
	}
	return a, stated(report.OK, text)
}

// status finds the host's node, and asks for a live check of it.
func (c hostCheck) status(ctx context.Context) hostStatus {
	listed, result := c.list(ctx)
	if listed == nil {
		return notAsked(result)
	}
	name, missing := c.findNode(ctx, listed.status.Nodes)
	if name == "" {
		return missing
	}
	cfg := c.cfg
	cfg.selection = report.Selection{Names: []string{name}}
	cfg.agents = slices.Concat(cfg.agents[listed.agent:], cfg.agents[:listed.agent]) // don't wait for a dead one again
	result = checkOnce(ctx, c.agents, cfg, time.Now()).result
	if result.Status == nil || len(result.Status.Nodes) == 0 {
		return notAsked(result)
	}
	node := &result.Status.Nodes[0]
	if node.Verdict == awa.Unjudged && !node.Node.InMaintenance(time.Now()) {
		return hostStatus{why: result.Text()}
	}
	mayBeCutOff := func(f diagnosis.Finding) bool { return f.IsAboutNodes() && f.CutOff != "" }
	isInDoubt := result.State == report.Critical &&
		slices.ContainsFunc(diagnosis.DiagnosePart(*result.Status, time.Now()), mayBeCutOff)
	return hostStatus{node: node, result: result, why: result.Text(), isInDoubt: isInDoubt}
}

func notAsked(failure report.Result) hostStatus {
	return hostStatus{why: "the agents can't be asked: " + failure.Text()}
}

// findNode returns the name of the host's node, or else the status of a host without one. An equal name is enough. A
// short and a full name must also lead to the same server, because two sites can each have a web1.
func (c hostCheck) findNode(ctx context.Context, nodes []awa.NodeStatus) (string, hostStatus) {
	name := c.cfg.host.name
	isGiven := len(c.cfg.selection.Names) > 0
	if isGiven {
		name = c.cfg.selection.Names[0]
	}
	var similar []awa.Node
	for _, n := range nodes {
		switch {
		case n.Node.Key() == awa.NameKey(name):
			return n.Node.Name, hostStatus{}
		case !isGiven && alias.Match(n.Node.Name, name):
			similar = append(similar, n.Node)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.timeout/2)
	defer cancel()
	missing := hostStatus{why: name + " is not a node", isNotNode: true}
	for _, node := range similar {
		isSame, err := c.cfg.host.isAt(ctx, node.Host)
		switch {
		case isSame:
			return node.Name, hostStatus{}
		case err != nil:
			missing = hostStatus{why: fmt.Sprintf("%s can't be compared with the node %s: %v", name, node.Name, err)}
		case missing.isNotNode:
			missing.why = fmt.Sprintf("%s is not a node: the node %s is at %s", name, node.Name, node.Host)
		}
	}
	return "", missing
}

// isAt reports whether a node's address leads to the host. An error means that the answer is unknown.
func (h host) isAt(ctx context.Context, nodeAddress string) (isSame bool, err error) {
	if strings.Contains(h.name, ".") && strings.EqualFold(h.name, nodeAddress) {
		return true, nil
	}
	resolver := alias.System()
	resolver.Lookup = lookUp
	for _, address := range h.addresses {
		same, lookupErr := resolver.SameMachine(ctx, address, nodeAddress)
		if same {
			return true, nil
		}
		if lookupErr != nil {
			err = lookupErr
		}
	}
	return false, err
}

// lookUp returns the addresses of a DNS name, even if the first name server is dead.
func lookUp(ctx context.Context, name string) (addresses []netip.Addr, err error) {
	names := api.NewNames(nil)
	defer names.Close()
	found, err := names.Lookup(ctx, name)
	for _, text := range found {
		if address, err := netip.ParseAddr(text); err == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses, err
}

// asService returns the result of the host's service. It keeps its last state while another role has the problem,
// because any change would be notified.
func (s hostStatus) asService(last lastState) report.Result {
	switch {
	case s.isNotNode:
		return stated(report.OK, s.why)
	case s.node == nil:
		return stated(last.state, "state unchanged, because "+s.why)
	case s.result.Counts.Dead() > 0:
		return stated(last.state, "state unchanged, because the host check reports the problem: "+s.result.Text())
	}
	return s.result
}

// asPause returns WARNING if the host's other services should pause: during planned work, and while neither the agent
// nor a ping reaches the node. A host that is UP doesn't suppress their notifications. With planned=1, Icinga also
// pauses its reminders.
func (c hostCheck) asPause(ctx context.Context, s hostStatus) pluginLine {
	const pausing = "the other services pause: "
	switch {
	case s.node == nil:
		return pluginLine{report.OK, "no pause, because " + s.why, "planned=0"}
	case s.result.IsPlanned(*s.node):
		return pluginLine{report.Warning, pausing + s.result.Text(), "planned=1"}
	case s.node.Verdict != awa.Online && ping(ctx, c.cfg.host.addresses[0]).state == report.Critical:
		return pluginLine{report.Warning, pausing + s.result.Text(), "planned=0"}
	}
	return pluginLine{report.OK, "no pause", "planned=0"}
}

// stated returns a result that is only a state and a sentence.
func stated(state report.State, sentence string) report.Result {
	r := report.NoResult(sentence, time.Now())
	r.State = state
	return r
}

// pluginLine is a result whose performance data are not about nodes.
type pluginLine struct {
	state    report.State
	text     string
	perfdata string
}

// printLine writes a line and returns its exit code.
func (p printer) printLine(l pluginLine) int {
	line := stated(l.state, l.text).Headline()
	if l.perfdata != "" {
		line += " | " + l.perfdata
	}
	if err := p.write([]byte(line + "\n")); err != nil {
		return report.Unknown.ExitCode()
	}
	return l.state.ExitCode()
}
