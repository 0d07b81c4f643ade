package diagnosis

import (
	"net"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// Network is what a status shows about the network of the agent whose view it is. The zero Network works.
type Network struct {
	// CutOff is the agent's name if nodes are silent and nothing answers from outside its server. If the agent reaches
	// only the nodes with one label, such as its rack, and most nodes are silent, CutOff is that label. The majority of the
	// agents is never cut off from the minority.
	CutOff string
	// Unanswered is set if CutOff is the agent itself.
	Unanswered bool
	// CantResolve is set if the agent reaches no other agent and can't look up their names, although its network works.
	CantResolve bool
	// CantCall is set if the agent reaches no other agent, although some of them call it.
	CantCall bool
}

// AtFault reports whether the agent's own server is known to be the reason why it reaches no other agent.
func (n Network) AtFault() bool { return n.CantResolve || n.CantCall }

// NetworkOf judges the network of the agent whose view a status is. now decides whether a maintenance lasts.
func NetworkOf(st awa.ClusterStatus, now time.Time) Network {
	var network Network
	answered := st.Answered || Answered(st)
	silent := 0
	for i := range st.Nodes {
		n := &st.Nodes[i]
		isExpected := n.Goodbye != nil || n.Node.InMaintenance(now)
		if n.Verdict == awa.Offline && !isExpected && !isOldAnswer(*n) {
			silent++
		}
		if !st.Isolated || n.Node.UID == "" || n.Verdict == awa.Online {
			continue
		}
		if n.Stage == awa.StageResolve && answered { // a network outage also breaks DNS
			network.CantResolve = true
		} else if n.Verdict == awa.Unreachable {
			network.CantCall = true
		}
	}
	switch {
	case silent > 0 && !answered:
		network.CutOff = st.Agent
		network.Unanswered = true
	case 2*silent > len(st.Nodes) && !outnumbersSilent(st, now):
		network.CutOff = islandOf(st.Nodes)
	}
	return network
}

// outnumbersSilent reports whether the other side of a cut has agents too, and they are the minority.
func outnumbersSilent(st awa.ClusterStatus, now time.Time) bool {
	isSilentAgent := func(n awa.NodeStatus) bool {
		return n.Node.UID != "" && isSilent(&n) && !isPlanned(&n, now) && !n.Since.IsZero()
	}
	return slices.ContainsFunc(st.Nodes, isSilentAgent) && MinoritySince(st, now).IsZero()
}

// Answered reports whether the nodes of a status show that something outside the agent's server answered it.
func Answered(st awa.ClusterStatus) bool {
	ownHost := ""
	for i := range st.Nodes {
		if st.Nodes[i].Node.Name == st.Agent {
			ownHost = st.Nodes[i].Node.Host
		}
	}
	onOneServer := ownHost == "" || IsLoopbackHost(ownHost) // such as a demo, which needs no network
	maxAge := recent + sinceLastSilence(st)
	for i := range st.Nodes {
		n := &st.Nodes[i]
		isCurrent := signAge(n) <= maxAge
		local := !onOneServer && (n.Node.Host == ownHost || IsLoopbackHost(n.Node.Host))
		if n.Node.Name != st.Agent && !local && isCurrent && showsAnswer(n) {
			return true
		}
	}
	return false
}

// signAge returns the age of the newest thing that is known about a node's server.
func signAge(n *awa.NodeStatus) time.Duration {
	if n.AnswersPing {
		return 0
	}
	return n.Age
}

// recent is the age up to which a result shows that the network works now.
const recent = 3 * time.Second

// sinceLastSilence returns how long before a sweep the last node fell silent, or 0 if that is unknown. An answer from
// that time shows that the network was not the cause.
func sinceLastSilence(st awa.ClusterStatus) time.Duration {
	var last time.Time
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if n.Verdict != awa.Offline || responds(n) {
			continue
		}
		if n.Since.IsZero() {
			return 0
		}
		if n.Since.After(last) {
			last = n.Since
		}
	}
	if last.IsZero() {
		return 0
	}
	return max(0, st.SweptAt.Sub(last))
}

// showsAnswer reports whether a node's server answered, or another agent or a name server answered about it.
func showsAnswer(n *awa.NodeStatus) bool {
	return responds(n) || n.Asked+n.Told > 0 || nameServerAnswered(n)
}

// isOldAnswer reports whether a node's server answered a while ago, which says nothing about the network now.
func isOldAnswer(n awa.NodeStatus) bool { return n.Age > recent && !n.AnswersPing && responds(&n) }

// responds reports whether anything came from a node's server.
func responds(n *awa.NodeStatus) bool {
	switch {
	case n.Verdict == awa.Unjudged:
		return false
	case n.Verdict != awa.Offline, n.Calls, n.Stage == awa.StageTLS, n.Stage == awa.StageReply:
		return true
	}
	cause := n.Cause()
	return cause == awa.CauseRefused || cause == awa.CausePortClosed || cause == awa.CauseOnlyPing
}

func nameServerAnswered(n *awa.NodeStatus) bool {
	return n.Cause() == awa.CauseNoSuchHost || n.Cause() == awa.CauseNameServerDown
}

// islandOf returns a label that exactly the online nodes have, if nothing comes from any other node.
func islandOf(nodes []awa.NodeStatus) string {
	isNoEvidence := func(n awa.NodeStatus) bool { return n.NotChecked() || isOldAnswer(n) }
	nodes = slices.DeleteFunc(slices.Clone(nodes), isNoEvidence)
	var online []awa.Node
	for i := range nodes {
		n := &nodes[i]
		if n.Verdict == awa.Online {
			online = append(online, n.Node)
		} else if responds(n) {
			return ""
		}
	}
	return CommonLabel(online, nodes)
}

// isUnresolved reports whether a node is offline only because the observer can't look up its name and could ask no
// other agent.
func isUnresolved(n *awa.NodeStatus) bool {
	return n.Verdict == awa.Offline && n.Stage == awa.StageResolve && n.Asked+n.Told == 0
}

// IsLoopbackHost reports whether host is a loopback address or "localhost". It does not resolve names, because a
// server's own name often resolves to loopback only on that server.
func IsLoopbackHost(host string) bool {
	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback()
	}
	return strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}
