//go:build !race

package sim_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

var everyStory = flag.Bool("every-story", false, "TestOneFault plays all its stories, not a sample")

// After one fault, every check and every message must be right and on time. A story is a kind of fault, a set-up, a victim,
// a course and a moment. The sample has one victim and one moment for each of the rest.
func TestOneFault(t *testing.T) {
	for seed := range testaid.SeedRange(t, 1) {
		for k, kind := range kinds {
			for s, setUp := range setUps {
				for c, course := range courses {
					stories := storiesOf(kind, setUp, course, seed)
					if testing.Short() && (setUp.name != "three" || course.name != "repaired") {
						continue
					}
					if !*everyStory && len(stories) > 0 {
						stories = stories[(k+4*s+7*c)%len(stories):][:1]
					}
					for _, story := range stories {
						t.Run(story.name, func(t *testing.T) {
							t.Parallel()
							story.play(t)
						})
					}
				}
			}
		}
	}
}

// moments are when a fault strikes, in the 5 s from one sweep to the next.
var moments = []time.Duration{0, 2 * time.Second, 4 * time.Second}

// storiesOf returns a story for each moment, and each victim that can have the fault.
func storiesOf(kind kind, setUp setUp, course course, seed uint64) (all []*story) {
	for _, moment := range moments {
		for _, victim := range setUp.victims {
			s := &story{plot: plot{setUp, victim}, course: course, moment: moment}
			s.fault = kind.fault(s.plot)
			s.name = fmt.Sprint(kind.name, "/", setUp.name, "/", course.name, "/", victim, "/", moment)
			s.options.Seed = seed + uint64(len(all))
			if s.fault != nil && course.fits(s) {
				s.options.Websites = s.websites
				all = append(all, s)
			}
		}
	}
	return all
}

// setUp is an ordinary cluster.
type setUp struct {
	name    string
	options sim.Options
	sites   map[string][]string
	victims []string
	onlyWay string // if it is not "", a firewall keeps all other agents from the chat
}

// All agents have the channel, so the leader sends if it has a way. Only in the stories about the sender, the leader
// lacks the channel.
const (
	leader = "n1"
	sender = "n2"
)

var setUps = []setUp{
	{name: "pair", options: sim.Options{Agents: 2}, victims: []string{leader, "n2"}},
	{name: "three", options: sim.Options{Agents: 3}, victims: []string{leader, sender, "n3"}},
	{name: "sites", options: sim.Options{Agents: 12}, victims: []string{leader, sender, "n12"},
		sites: map[string][]string{
			"a": {"n1", "n4", "n7", "n10"},
			"b": {"n2", "n5", "n8", "n11"},
			"c": {"n3", "n6", "n9", "n12"},
		}},
	{name: "branch", options: sim.Options{Agents: 5, OutboundOnly: 2, Pings: 1}, victims: []string{leader, sender, "n5", "p1"},
		sites: map[string][]string{
			"hub":    {"n1", "n2", "n3"},
			"branch": {"n4", "n5", "p1"},
		}},
	{name: "devices", options: sim.Options{Agents: 4, Ports: 2, Pings: 2}, victims: []string{leader, sender, "n4", "t1", "p1"}},
	{name: "egress", options: sim.Options{Agents: 5}, victims: []string{leader, "n5"}, onlyWay: "n3"},
}

// plot is a set-up, and the node that a fault strikes.
type plot struct {
	setUp
	victim string
}

func numbered(prefix string, count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint(prefix, i+1))
	}
	return names
}

func without(all []string, some ...string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(some, name) })
}

func (p plot) agents() []string { return numbered("n", p.options.Agents) }

// ordinaryAgents returns the agents that are not outbound-only.
func (p plot) ordinaryAgents() []string {
	return numbered("n", p.options.Agents-p.options.OutboundOnly)
}

func (p plot) nodes() []string {
	o := p.options
	return slices.Concat(p.agents(), numbered("t", o.Ports), numbered("p", o.Pings), numbered("w", o.Websites))
}

func (p plot) isPair() bool                    { return p.options.Agents == 2 }
func (p plot) isAgent(name string) bool        { return name[0] == 'n' }
func (p plot) isPort(name string) bool         { return name[0] == 't' }
func (p plot) isPinged(name string) bool       { return name[0] == 'p' }
func (p plot) isOrdinary(name string) bool     { return slices.Contains(p.ordinaryAgents(), name) }
func (p plot) isInBranch(name string) bool     { return p.siteOf(name) == "branch" }
func (p plot) isOutboundOnly(name string) bool { return p.isAgent(name) && !p.isOrdinary(name) }

func (p plot) siteOf(name string) string {
	for site, names := range p.sites {
		if slices.Contains(names, name) {
			return site
		}
	}
	return ""
}

// holders returns the agents that have the channel.
func (p plot) holders() []string {
	if p.victim == sender && !p.isPair() {
		return without(p.agents(), leader)
	}
	return p.agents()
}

// arrange sets the labels and distances of the set-up.
func (p plot) arrange(w *sim.World) {
	w.NoteCrashes(p.agents()...)
	for site, names := range p.sites {
		w.Label("site", site, names...)
		w.SetSiteDelay(20 * time.Millisecond)
	}
	if p.isInBranch("p1") {
		w.WatchFrom("p1", "branch")
	}
}
