package events_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

// chance is a cluster to which anything happens.
type chance struct {
	*cluster
	*rand.Rand
	known map[string]bool // whether people take a node for dead
	fails bool            // the program, which passes on a part
	even  int             // for how many sweeps all agents have lived, under a leader that could notify people
	log   []string
}

func (c *chance) say(format string, args ...any) { c.log = append(c.log, fmt.Sprintf(format, args...)) }

func (c *chance) tell(_ int, m events.Message) error {
	for _, e := range m.Events {
		if !c.fails || c.IntN(2) == 0 {
			c.say("   %s tells that %s is %s", m.Agent, e.Node, e.Kind)
			c.known[e.Node] = e.Severity != awa.SeverityOK
		}
	}
	if c.fails {
		return errors.New("a part arrived")
	}
	return nil
}

// live has an agent live, or die.
func (c *chance) live(i int, lives bool) {
	c.say("the agent of n%d lives: %v", i+1, lives)
	if m := c.agents[i]; lives {
		m.start()
		c.be(i+1, awa.Online)
	} else {
		m.stop()
		m.duty = false
		c.be(i+1, awa.Offline)
	}
}

// happen has one thing happen, or none. An agent dies only when all others know what it knows.
func (c *chance) happen() {
	node, agent := 4+c.IntN(5), c.IntN(3)
	st, dead := &c.statuses[node-1], c.agents[agent].dead
	onDuty := slices.IndexFunc(c.agents, func(m *member) bool { return m.duty })
	allLive := !slices.ContainsFunc(c.agents, func(m *member) bool { return m.dead })
	switch what := c.IntN(16); {
	case what < 4 && st.Verdict == awa.Online:
		c.be(node, awa.Offline)
	case what < 4:
		c.be(node, awa.Online)
	case what == 4 && st.Node.Maintenance == "":
		st.Node.Maintenance = time.Now().Add(24 * time.Hour).UTC().Format(time.RFC3339)
	case what == 4:
		st.Node.Maintenance = ""
	case what == 5 && (dead || allLive && c.even > 14):
		c.live(agent, dead)
		c.even = 0
	case what == 6:
		c.fails = !c.fails
	case what < 11 && !dead && (onDuty < 0 || c.interim):
		c.lead(agent)
		c.interim = what < 9
	}
	c.say("n%d is %s %s, on duty is %d (interim: %v), fails: %v", node, st.Verdict, st.Node.Maintenance, onDuty+1, c.interim,
		c.fails)
	c.sweep(1)
	able := false
	if onDuty >= 0 {
		_, able = c.agents[onDuty].n.Trouble()
	}
	switch {
	case c.even > 14: // whatever fails now, all know what was before
	case able && allLive && !c.interim:
		c.even++
	default:
		c.even = 0
	}
}

// Whatever happened, in whatever order, people know in the end which nodes are dead and not excused.
func TestNotifier_random(t *testing.T) {
	for seed := range uint64(40) {
		in(t, 3, 8, func(t *testing.T, cl *cluster) {
			c := &chance{cluster: cl, Rand: rand.New(rand.NewPCG(seed, 1)), known: map[string]bool{}}
			c.run = c.tell
			for range 3 {
				for range 200 {
					c.happen()
				}
				c.fails, c.interim, c.even = false, false, 0
				for i, m := range c.agents {
					if m.dead {
						c.live(i, true)
					}
				}
				if !slices.ContainsFunc(c.agents, func(m *member) bool { return m.duty }) {
					c.lead(c.IntN(3))
				}
				c.sweep(100)
				for _, st := range c.statuses {
					if dead := st.Verdict != awa.Online && !st.Node.InMaintenance(time.Now()); dead != c.known[st.Node.Name] {
						t.Fatalf("seed %d: %s is dead: %v, and people think: %v\n%s", seed, st.Node.Name, dead, !dead,
							strings.Join(c.log, "\n"))
					}
				}
			}
		})
	}
}
