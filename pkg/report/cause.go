package report

import (
	"cmp"
	"fmt"

	"are-we-alive/pkg/awa"
)

// cause is why a node is not online, in a few words that fit several nodes.
type cause struct {
	text     string
	silent   bool // nothing answers
	serverUp bool // its server refuses the connection
}

// before puts the cause before the nodes that have it.
func (c cause) before(nodes string) string {
	if c.silent {
		return c.text + " from " + nodes
	}
	return c.text + " on " + nodes
}

// causeOf returns why a node is not online.
func (r Result) causeOf(n awa.NodeStatus) cause {
	why, _ := r.diagnose(n)
	return why
}

// diagnose returns why a node is not online, and what to do. It chooses both by the verdict and by awa.Cause.
func (r Result) diagnose(n awa.NodeStatus) (why cause, advice string) {
	asked := r.asked()
	switch code := n.Cause(); {
	case n.Verdict == awa.Unjudged:
		return cause{}, asked + " can't ask all nodes in time: give the check more time with -t"
	case n.Verdict == awa.Unreachable && n.Stage == awa.StageResolve:
		return cause{text: whoReaches(n)}, asked + " can't resolve the name: fix its DNS or /etc/hosts"
	case n.Verdict == awa.Unreachable:
		return cause{text: whoReaches(n)}, "check routes and firewalls between " + asked + " and this node"
	case code == awa.CauseOtherCluster:
		return cause{text: awa.FromOtherCluster}, "if the server belongs here, stop its agent, move its data " +
			"directory away and start it with join. If not, " + correctAddress(n)
	case n.LostData():
		return cause{text: "agent lost its data"},
			"its agent lost its data, and takes over its node once the node list can be changed"
	case n.Verdict == awa.Mismatch:
		return failureOf(n), r.mismatchAdvice(n)
	case n.Goodbye != nil:
		return cause{text: "agent stopped " + whyStopped(n.Goodbye.Reason)}, r.stoppedAdvice(n)
	case n.AgentDown():
		return cause{text: "agent not running", serverUp: true},
			"run journalctl -u awa-agent to see why the agent stopped, then systemctl start awa-agent"
	case code == awa.CausePortClosed:
		return cause{text: awa.PortClosed, serverUp: true},
			"start the service on its port, or name another port with awa-agent node set --port"
	case n.Stage == awa.StageConnect, n.Told > 0:
		return failureOf(n), "check its power and network, and whether a firewall blocks port " + n.Node.Port.String()
	case n.Stage == awa.StageResolve:
		return failureOf(n), "check the name servers of " + asked + ", or " + correctAddress(n)
	case code == awa.CauseTimeout:
		return failureOf(n), "the server or the agent hangs: check its load, then run systemctl restart awa-agent"
	case n.Stage == awa.StageTLS:
		return failureOf(n), "compare its key file with the file on " + asked + ", and check its log"
	}
	return failureOf(n), "check its log: journalctl -u awa-agent"
}

// failureOf returns how a node's ping failed. A failure without words of its own is quoted.
func failureOf(n awa.NodeStatus) cause {
	var why string
	switch code := n.Cause(); {
	case code == awa.CauseNoAnswer, n.Told > 0:
		return cause{text: "no answer", silent: true}
	case code == awa.CauseTimeout:
		return cause{text: "no answer after connecting", silent: true}
	case code == awa.CauseNoSuchHost:
		why = "name unknown"
	case n.Stage == awa.StageReply:
		why = brief(n.Error)
	case n.Stage == awa.StageTLS:
		why = withoutAdvice(brief(n.Error))
	default:
		why = brief(n.Failure())
	}
	return cause{text: cmp.Or(clip(why, maxWhy), "no reason given")}
}

// whoReaches describes the evidence that an unreachable node is alive.
func whoReaches(n awa.NodeStatus) string {
	switch {
	case onlyCalls(n):
		return "its own calls arrive"
	case len(n.SeenBy) > 1:
		return fmt.Sprintf("%d others reach it", len(n.SeenBy))
	case len(n.SeenBy) == 1:
		return safe(n.SeenBy[0]) + " reaches it"
	}
	return "others reach it"
}

// onlyCalls reports whether no agent was seen to reach an unreachable node.
func onlyCalls(n awa.NodeStatus) bool { return n.Asked+n.Told+len(n.SeenBy) == 0 }

// whyStopped is why an agent was stopped.
func whyStopped(reason awa.StopReason) string {
	switch reason {
	case awa.StopRestart, awa.StopShutdown, awa.StopReboot:
		return "for a " + string(reason)
	}
	return reason.String()
}

// stoppedAdvice says what to do about a node whose agent said that it was being stopped.
func (r Result) stoppedAdvice(n awa.NodeStatus) string {
	reason := n.Goodbye.Reason
	wentDown := reason == awa.StopShutdown || reason == awa.StopReboot
	switch {
	case n.Goodbye.Restarting(r.sweptAt()):
		return "wait: the agent is starting again"
	case reason == awa.StopRestart:
		return "systemd restarted the agent, and it did not come back: journalctl -u awa-agent says why"
	case wentDown && n.AgentDown():
		return "the server is up, but its agent is not: if this lasts, run systemctl start awa-agent"
	case wentDown:
		return "the server went down and has not come back: check its power and its console"
	}
	return "the agent was stopped: to start it, run systemctl start awa-agent"
}

// mismatchAdvice says what to do if something else answers at a node's address. Of two keys, it assumes that the one
// that more agents have is right.
func (r Result) mismatchAdvice(n awa.NodeStatus) string {
	const reload = ", and run systemctl reload awa-agent there"
	switch asked, code := r.asked(), n.Cause(); {
	case n.Stage != awa.StageTLS: // only a handshake says something about keys
	case code == awa.CauseOtherKey && r.keyLead < 0:
		return asked + " has the wrong key: copy " + awa.ClusterKeyFile + " from one of these to " + asked + reload
	case code == awa.CauseOtherKey && r.keyLead > 0:
		return "the key there is wrong: copy " + awa.ClusterKeyFile + " from " + asked + reload
	case code == awa.CauseOtherKey:
		return "its key differs from the key of " + asked + ": copy the file that most servers have to the other " +
			"server" + reload
	case code == awa.CauseCallerKeyless:
		return asked + " has no key: copy the key file of another server to " + asked + reload
	case code == awa.CauseCalledKeyless:
		return "if that is an agent, it has no key: copy the key file from " + asked + ", and run systemctl reload " +
			"awa-agent. If not, " + correctAddress(n)
	case code == awa.CauseClock:
		return "compare its clock with the clock of " + asked + ", and set the wrong one"
	}
	return correctAddress(n) + ", or stop what answers there"
}

// hasOtherKey reports whether a node's agent and the queried agent have different keys.
func hasOtherKey(n awa.NodeStatus) bool {
	return n.Verdict == awa.Mismatch && n.Cause() == awa.CauseOtherKey
}

// hasSameKey reports whether a node has an agent that accepts the queried agent's key.
func hasSameKey(n awa.NodeStatus) bool { return n.Verdict == awa.Online && n.Node.TCP() == nil }

// correctAddress says how to correct a node's address. An agent registers its configured address at each start, which
// would undo awa-agent node set.
func correctAddress(n awa.NodeStatus) string {
	if n.Node.UID == "" {
		return "correct the address with awa-agent node set --host"
	}
	return "correct my_host in its configuration, and restart its agent"
}
