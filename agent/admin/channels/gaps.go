package channels

import (
	"slices"

	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
)

// Survey is what one server knows of the cluster's channels.
type Survey struct {
	Agents []Agent
	Nodes  []awa.Node // including nodes without an agent
	Known

	// hosts has the names of the nodes on which each channel's service runs, by id. Locate fills it in.
	hosts map[string][]string
	// onlyProven has, by id, the server that has delivered a new channel's test, if no second one has.
	onlyProven map[string]string
}

// Known has the channels that this server can tell from their ids.
type Known struct {
	Targets               []notifyconfig.Target
	ScriptID, HeartbeatID string
}

// GapKind is why a death would go unreported.
type GapKind int

// The kinds of gap.
const (
	NoSender     GapKind = iota // no server reaches the service
	OnlyHolder                  // no other server has the channel
	OnlySender                  // no other server reaches the service
	OnlyProven                  // no other server has delivered a test
	HostsService                // the service runs on the node
)

// Gap is a death that a channel can't report.
type Gap struct {
	ID   string // of the channel
	Kind GapKind
	Node string // "" for NoSender
}

// Gaps returns whose death no channel would report, and the channels that report nothing at all.
func (s Survey) Gaps() (gaps []Gap) {
	spreads, _ := Spreads(s.Agents)
	for _, spread := range spreads {
		if spread.ID == s.HeartbeatID { // it is meant to fall silent with its servers
			continue
		}
		if len(spread.Reachable) == 0 {
			gaps = append(gaps, Gap{ID: spread.ID, Kind: NoSender})
			continue
		}
		isUnreported := func(name string) bool {
			// If the only agent dies, nothing is left to send an alarm, so another channel would not close that gap.
			isOnlyAgent := len(s.Agents) == 1 && s.Agents[0].Name == name
			return !isOnlyAgent && !slices.ContainsFunc(spreads, func(other Spread) bool {
				return other.ID != spread.ID && s.reports(other, name)
			})
		}
		hosts := s.hosts[spread.ID]
		if i := slices.IndexFunc(hosts, isUnreported); i >= 0 { // the others are the same server
			gaps = append(gaps, Gap{ID: spread.ID, Kind: HostsService, Node: hosts[i]})
		}
		if gap, ok := s.soleSender(spread); ok && isUnreported(gap.Node) && !slices.Contains(hosts, gap.Node) {
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// soleSender reports whether only one agent is known to be able to send to a channel, and returns the gap that this
// agent's death leaves. At least one agent must reach the channel.
func (s Survey) soleSender(spread Spread) (_ Gap, ok bool) {
	isAlone := len(spread.Reachable) == 1
	switch proven := s.onlyProven[spread.ID]; {
	case isAlone && len(spread.Unreachable) > 0:
		return Gap{ID: spread.ID, Kind: OnlySender, Node: spread.Reachable[0]}, true
	case proven != "":
		return Gap{ID: spread.ID, Kind: OnlyProven, Node: proven}, true
	}
	return Gap{ID: spread.ID, Kind: OnlyHolder, Node: spread.Reachable[0]}, isAlone && !spread.IsElsewhere
}

// reports reports whether a channel is known to get an alarm if the named node dies. A channel whose filter is unknown is
// not.
func (s Survey) reports(spread Spread, dead string) bool {
	node := awa.Node{Name: dead}
	if i := slices.IndexFunc(s.Nodes, func(n awa.Node) bool { return n.Name == dead }); i >= 0 {
		node = s.Nodes[i]
	}
	isSelected := spread.ID == s.ScriptID
	if i := indexOf(s.Targets, spread.ID); i >= 0 {
		isSelected = s.Targets[i].Routes.Select(&node, awa.SeverityCritical)
	}
	hasSender := slices.ContainsFunc(spread.Reachable, func(name string) bool { return name != dead })
	diesToo := slices.Contains(s.hosts[spread.ID], dead) || s.onlyProven[spread.ID] == dead
	return isSelected && hasSender && !diesToo && len(spread.Failing) == 0
}

// Without returns the survey as it is after the named nodes were removed.
func (s Survey) Without(removed []string) Survey {
	isRemoved := func(name string) bool { return slices.Contains(removed, name) }
	s.Agents = slices.DeleteFunc(slices.Clone(s.Agents), func(a Agent) bool { return isRemoved(a.Name) })
	s.Nodes = slices.DeleteFunc(slices.Clone(s.Nodes), func(n awa.Node) bool { return isRemoved(n.Name) })
	return s
}

// Warning returns two sentences without full stops. channel is what people call the channel.
func (g Gap) Warning(channel string) (text, remedy string) {
	switch g.Kind {
	case NoSender:
		return "No server is known to reach the service of " + channel + ", so no alarm gets there",
			"Check the service, and the servers' firewall, proxy and CA"
	case OnlyHolder:
		return "Only " + g.Node + " has " + channel + ", so nothing is sent there if it dies", "Add it on a second server"
	case OnlySender:
		return "Only " + g.Node + " is known to reach the service of " + channel + ", so nothing is sent there if it dies",
			"Let a second server through the firewall, or give it the proxy or the CA"
	case OnlyProven:
		return "Only " + g.Node + " has delivered a test to " + channel + ", so its death may go unreported",
			"Make sure that awa-agent notify test works on a second server"
	}
	return "The service of " + channel + " runs on " + g.Node + ", so no channel reports the death of " + g.Node,
		"Add a channel whose service runs elsewhere"
}
