package report

import (
	"cmp"
	"fmt"
	"slices"

	"are-we-alive/pkg/awa"
)

// Advice is what to do about nodes that are not online for the same reason.
type Advice struct {
	Nodes string // "web5-web8"
	Text  string // "systemctl start awa-agent starts it, journalctl -u awa-agent says why it ended"
}

// maxAdvice limits the groups that get advice.
const maxAdvice = 3

// Advice returns what to do about the problem nodes, largest group first. It returns nothing if the queried agent's own
// network may be at fault, because viewText covers that case.
func (r Result) Advice() (all []Advice) {
	if r.Status == nil || r.ownFault() != "" || r.unanswered && r.unconfirmed() {
		return nil
	}
	names := map[string][]string{} // node names by advice
	for _, n := range r.Status.Nodes {
		if text := r.adviceOn(n); text != "" {
			names[text] = append(names[text], n.Node.Name)
		}
	}
	for _, text := range largestFirst(names)[:min(maxAdvice, len(names))] {
		all = append(all, Advice{joinNames(names[text], maxWhy), safe(text)})
	}
	return all
}

// adviceOn returns advice for a node based on its ping result, or "".
func (r Result) adviceOn(n awa.NodeStatus) string {
	asked := cmp.Or(r.Status.Agent, "the agent asked")
	switch cause := n.Cause(); {
	case !r.problem(n):
		return ""
	case slices.ContainsFunc(r.healthOf(n), func(c condition) bool { return c.Code == awa.NotReached }):
		return "" // its agent runs, and the health code says what to do
	case n.Verdict == awa.Unjudged:
		return asked + " can't ask all nodes in time: give the check more time with -t"
	case n.Verdict == awa.Unreachable && n.Stage == awa.StageResolve:
		return asked + " can't resolve the name: fix its DNS or /etc/hosts"
	case n.Verdict == awa.Unreachable:
		return "check routes and firewalls between " + asked + " and this node"
	case n.Verdict == awa.Mismatch && n.Stage == awa.StageTLS:
		return r.keyAdvice(n, asked)
	case cause == awa.CauseOtherCluster:
		return "if the server belongs here, stop its agent, move its data directory away and start it with join. If not, " +
			correctAddress(n)
	case n.LostData():
		return "its agent lost its data, and takes over its node once the node list can be changed"
	case n.Verdict == awa.Mismatch:
		return correctAddress(n) + ", or stop what answers there"
	case n.Goodbye.Restarting(r.sweptAt()):
		return "wait: the agent is starting again"
	case n.Goodbye != nil:
		return stoppedAdvice(n)
	case n.AgentDown():
		return "run journalctl -u awa-agent to see why the agent stopped, then systemctl start awa-agent"
	case cause == awa.CausePortClosed:
		return "start the service on its port, or name another port with awa-agent node set --port"
	case n.Stage == awa.StageConnect:
		return fmt.Sprintf("check its power and network, and whether a firewall blocks port %s",
			n.Node.Port)
	case n.Stage == awa.StageResolve:
		return "check the name servers of " + asked + ", or " + correctAddress(n)
	case cause == awa.CauseTimeout:
		return "the server or the agent hangs: check its load, then run systemctl restart awa-agent"
	case n.Stage == awa.StageTLS:
		return "compare its key file with the file on " + asked + ", and check its log"
	}
	return "check its log: journalctl -u awa-agent"
}

// keyAdvice returns advice for a node whose TLS handshake was refused by either side.
func (r Result) keyAdvice(n awa.NodeStatus, asked string) string {
	switch n.Cause() {
	case awa.CauseOtherKey:
		return r.otherKeyAdvice(asked)
	case awa.CauseCallerKeyless:
		return asked + " has no key: copy the key file of another server to " + asked + ", and run systemctl reload awa-agent " +
			"there"
	case awa.CauseCalledKeyless:
		return "if that is an agent, it has no key: copy the key file from " + asked + ", and run systemctl reload " +
			"awa-agent. If not, " + correctAddress(n)
	case awa.CauseClock:
		return "compare its clock with the clock of " + asked + ", and set the wrong one"
	}
	return correctAddress(n) + ", or stop what answers there"
}

// hasOtherKey reports whether a node's agent and the queried agent have different keys.
func hasOtherKey(n awa.NodeStatus) bool {
	return n.Verdict == awa.Mismatch && n.Cause() == awa.CauseOtherKey
}

// keys counts the agents with the same key as the queried agent, including itself, and those with a different key.
func (r Result) keys() (same, other int) {
	for _, n := range r.all {
		if hasOtherKey(n) {
			other++
		} else if n.Verdict == awa.Online && n.Node.TCP() == nil {
			same++
		}
	}
	return same, other
}

// otherKeyAdvice says which key file to replace, assuming that the majority has the right key.
func (r Result) otherKeyAdvice(asked string) string {
	same, other := r.keys()
	const reload = ", and run systemctl reload awa-agent there"
	switch {
	case other > same:
		return asked + " has the wrong key: copy " + awa.ClusterKeyFile + " from one of these to " + asked + reload
	case other < same:
		return "the key there is wrong: copy " + awa.ClusterKeyFile + " from " + asked + reload
	}
	return "its key differs from the key of " + asked + ": copy the file that most servers have to the other server" +
		reload
}

// stoppedAdvice says what to do about a node whose agent said that it was being stopped.
func stoppedAdvice(n awa.NodeStatus) string {
	reason := n.Goodbye.Reason
	wentDown := reason == awa.StopShutdown || reason == awa.StopReboot
	switch {
	case reason == awa.StopRestart:
		return "systemd restarted the agent, and it did not come back: journalctl -u awa-agent says why"
	case wentDown && n.AgentDown():
		return "the server is up, but its agent is not: if this lasts, run systemctl start awa-agent"
	case wentDown:
		return "the server went down and has not come back: check its power and its console"
	}
	return "the agent was stopped: to start it, run systemctl start awa-agent"
}

// correctAddress says how to correct a node's address. An agent registers its configured address at each start, which
// would undo awa-agent node set.
func correctAddress(n awa.NodeStatus) string {
	if n.Node.UID == "" {
		return "correct the address with awa-agent node set --host"
	}
	return "correct my_host in its configuration, and restart its agent"
}
