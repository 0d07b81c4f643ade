package channels

import (
	"cmp"
	"maps"
	"slices"

	"are-we-alive/pkg/awa"
)

// shortIDLength is how much of a channel's id people see.
const shortIDLength = 8

// ShortID returns the start of a channel's id.
func ShortID(id string) string { return id[:min(len(id), shortIDLength)] }

// Spread says which servers have a channel.
type Spread struct {
	ID      string
	Servers []string
	Failing []string // among Servers
	// Reachable and Unreachable split Servers by whether they can connect to the service.
	Reachable, Unreachable []string
	// IsElsewhere is set if a server whose channels are unknown has it too, as one of Servers has heard.
	IsElsewhere bool
}

// Spreads returns the known channels of some agents, by id, and the names of the agents whose channels are unknown.
func Spreads(agents []Agent) (all []Spread, unknown []string) {
	byID := map[string]Spread{}
	heardOf := map[string]int{} // how many servers have each channel, as far as one of them knows
	for _, a := range agents {
		if a.Self == nil || (a.Notifies && a.Self.Channels == nil) {
			unknown = append(unknown, a.Name)
			continue
		}
		failing := failingIn(*a.Self)
		for _, c := range a.Self.Channels {
			s := byID[c.ID]
			s.ID = c.ID
			s.Servers = append(s.Servers, a.Name)
			if slices.Contains(failing, c.ID) {
				s.Failing = append(s.Failing, a.Name)
			}
			if c.NoWay {
				s.Unreachable = append(s.Unreachable, a.Name)
			} else {
				s.Reachable = append(s.Reachable, a.Name)
			}
			byID[c.ID] = s
			heardOf[c.ID] = max(heardOf[c.ID], 1+c.Others)
		}
	}
	all = slices.SortedFunc(maps.Values(byID), func(a, b Spread) int { return cmp.Compare(a.ID, b.ID) })
	for i := range all {
		all[i].IsElsewhere = len(unknown) > 0 && heardOf[all[i].ID] > len(all[i].Servers)
	}
	return all, unknown
}

// failingIn returns the ids of an agent's failing channels. The heartbeat URL has no state, and comes last.
func failingIn(self awa.Self) (ids []string) {
	for _, c := range self.Channels {
		if c.State == awa.ChannelFailing || c.State == awa.ChannelUnusable {
			ids = append(ids, c.ID)
		}
	}
	if ids == nil && len(self.Channels) > 0 && slices.Contains(self.Health, awa.NotNotified) {
		return []string{self.Channels[len(self.Channels)-1].ID}
	}
	return ids
}

// Loss is what a cluster loses with some of its servers.
type Loss struct {
	// Channels are those that no remaining server is known to have.
	Channels []Spread
	// Unknown names the removed servers whose channels are unknown, unless a remaining agent notifies.
	Unknown []string
}

// LossOf returns what the agents lose if the named ones are removed.
func LossOf(agents []Agent, removed []string) (loss Loss) {
	remains := func(name string) bool { return !slices.Contains(removed, name) }
	all, unknown := Spreads(agents)
	for _, s := range all {
		mayRemain := s.IsElsewhere && slices.ContainsFunc(unknown, remains)
		if !mayRemain && !slices.ContainsFunc(s.Servers, remains) {
			loss.Channels = append(loss.Channels, s)
		}
	}
	if !slices.ContainsFunc(agents, func(a Agent) bool { return a.Notifies && remains(a.Name) }) {
		loss.Unknown = slices.DeleteFunc(unknown, remains)
	}
	return loss
}
