package channels

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// enoughServers is how many servers need a channel, so that one is left if two die together.
const enoughServers = 3

// Rule says which servers need a channel. See Lacking.
const Rule = "three servers, one at each site, and the contacts of an outbound-only server that has it"

// Lacking returns the agents that should get a channel, in their order, so that it is on the servers of Rule. Servers
// without a site count as one site. An agent whose channels are unknown may have it already. ids are those of the channel's
// targets.
//
// Once one of these agents has the channel, the result is the rest of them, so that advice can be followed in any order.
func Lacking(agents []Agent, ids ...string) []Agent {
	has := Holders(agents, ids...)
	var chosen []Agent
	isChosen := func(a Agent) bool { return slices.ContainsFunc(chosen, func(c Agent) bool { return c.Name == a.Name }) }
	isHolder := func(a Agent) bool { return slices.Contains(has, a.Name) }
	ranked := slices.SortedStableFunc(slices.Values(agents), func(a, b Agent) int { return a.rank() - b.rank() })
	choose := func(isNeeded func(Agent) bool) {
		for _, a := range ranked {
			if isNeeded(a) && !isChosen(a) {
				chosen = append(chosen, a)
			}
		}
	}
	isContact := func(a Agent) bool {
		return slices.ContainsFunc(chosen, func(c Agent) bool { return slices.Contains(a.ContactOf, c.Name) })
	}
	isAtNewSite := func(a Agent) bool {
		return !slices.ContainsFunc(chosen, func(c Agent) bool { return c.Site == a.Site })
	}
	choose(isHolder)
	choose(func(a Agent) bool { return isAtNewSite(a) && !hasOrdinaryAgent(agents, a.Site) })
	choose(isContact) // before other ordinary agents, because contacts count for their sites too
	choose(isAtNewSite)
	choose(func(Agent) bool { return len(chosen) < enoughServers })
	choose(isContact) // of a server that was chosen to make up the number
	return slices.DeleteFunc(slices.Clone(agents), func(a Agent) bool { return isHolder(a) || !isChosen(a) })
}

// ToCopyFrom returns the names of the agents that use notify URLs, and have a channel that the named agent should get.
func ToCopyFrom(agents []Agent, name string) (names []string) {
	spreads, _ := Spreads(agents)
	for _, s := range spreads {
		if slices.ContainsFunc(Lacking(agents, s.ID), func(a Agent) bool { return a.Name == name }) {
			names = append(names, s.Servers...)
		}
	}
	var senders []string
	for _, a := range agents {
		if slices.Contains(names, a.Name) && a.Self.NotifyURLs {
			senders = append(senders, a.Name)
		}
	}
	return senders
}

func hasOrdinaryAgent(agents []Agent, site string) bool {
	return slices.ContainsFunc(agents, func(a Agent) bool { return a.Site == site && !a.IsOutboundOnly })
}

// rank orders the agents that could get a channel, the best first.
func (a Agent) rank() int {
	switch {
	case a.Self == nil && a.Notifies: // it probably has the channel already
		return 0
	case a.Self == nil: // it is offline
		return 3
	case a.IsOutboundOnly: // its contacts would need the channel too
		return 2
	}
	return 1
}

// Holders returns the names of the agents that have all of these channels. Running agents whose channels are unknown count
// if another agent has heard of that many.
func Holders(agents []Agent, ids ...string) []string {
	var known, hidden []string
	heardOf := 0
	for _, a := range agents {
		switch {
		case a.Self == nil && a.Notifies:
			hidden = append(hidden, a.Name)
		case a.Self != nil && !slices.ContainsFunc(ids, func(id string) bool { return !has(*a.Self, id) }):
			known = append(known, a.Name)
			i := slices.IndexFunc(a.Self.Channels, func(c awa.Channel) bool { return c.ID == ids[0] })
			heardOf = max(heardOf, 1+a.Self.Channels[i].Others)
		}
	}
	if heardOf >= len(known)+len(hidden) {
		return append(known, hidden...)
	}
	return known
}
