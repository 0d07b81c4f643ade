package sim_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// night is a healthy cluster in which one thing happens, and the phone of the person on call.
type night struct {
	*fate
	t     *testing.T
	phone *sim.Service
	rings []sim.Arrival
	extra int // the messages that the story has earned beyond the budget of its cause
}

// causes has what can happen, with the least and the most messages that it may bring.
var causes = []struct {
	name        string
	happen      func(*night)
	least, most int
	agents      int // the fewest with which it can happen
}{
	{"patch night", (*night).patch, 0, 0, 2},
	{"maintenance", (*night).repair, 0, 0, 2},
	{"short pause", (*night).pause, 0, 0, 2},
	{"death", (*night).death, 2, 2, 2},
	{"worse cause", (*night).deathAfterAgent, 3, 3, 2},
	{"unplugged server", (*night).unplug, 2, 4, 2}, // both sides can send
	{"cut between sites", (*night).cut, 2, 4, 2},
	{"power cut of a site", (*night).powerCut, 2, 2, 2},
	{"broken path", func(n *night) { n.breakPaths(n.onePath) }, 2, 2, 3},
	{"broken paths with one end", func(n *night) { n.breakPaths(n.starOfPaths) }, 2, 2, 3},
	{"broken line", func(n *night) { n.breakPaths(n.sitePaths) }, 2, 2, 5},
	{"accepted path", (*night).acceptPath, 2, 2, 3},
	{"broken path to a temporary server", (*night).breakTemporaryPath, 0, 4, 3}, // both ends can send
	{"locked-out server", (*night).lockOut, 2, 2, 2},
	{"an hour of flapping", (*night).flap, 1, 4, 2},
}

// One cause is one alarm: this is the other side of TestRandom, under the same judge.
func TestBudget(t *testing.T) {
	seeds := testaid.Seeds(t, 4*len(causes))
	if testing.Short() {
		seeds = min(seeds, 7) // seed 7 is a large cluster
	}
	var mu sync.Mutex
	total := map[string]int{}
	t.Cleanup(func() {
		for _, name := range slices.Sorted(maps.Keys(total)) {
			t.Logf("%8d messages for: %s", total[name], name)
		}
	})
	for seed := range testaid.SeedRange(t, seeds) {
		cause := causes[seed%uint64(len(causes))]
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			withNight(t, seed, cause.agents, func(n *night) {
				cause.happen(n)
				if got, most := len(n.rings), cause.most+n.extra; got < cause.least || got > most {
					t.Errorf("%s: the phone got %d messages, want %d to %d", cause.name, got, cause.least, most)
				}
				mu.Lock()
				defer mu.Unlock()
				total[cause.name] += len(n.rings)
			})
		})
	}
}

func withNight(t *testing.T, seed uint64, fewestAgents int, test func(*night)) {
	random := rand.New(rand.NewPCG(seed, 72))
	options := sim.Options{Agents: 2 + random.IntN(5), Ports: random.IntN(3), Pings: random.IntN(4), Seed: seed}
	options.Agents = max(options.Agents, fewestAgents)
	if seed%20 == 7 {
		options.Agents = 8 + random.IntN(33)
	}
	sim.Run(t, options, func(w *sim.World) {
		n := &night{fate: newFate(w, random, options), t: t, phone: w.AddChannel(sim.Channel{Name: "phone"})}
		n.spreadOverSites()
		w.NoteCrashes(n.agents...)
		w.Judge()
		w.Begin()
		n.wait(20, 30)
		test(n)
	})
}

// wait lets a random number of seconds pass.
func (n *night) wait(least, most int) {
	n.rings = append(n.rings, n.phone.Take(time.Duration(least+n.IntN(1+most-least))*time.Second)...)
}

// calmDown waits for the last good news.
func (n *night) calmDown() { n.wait(150, 150) }

// patch reboots all servers: a few at a time, or all at once. If all are away, a server that boots much longer than the
// first one is an alarm, because no agent may have its goodbye.
func (n *night) patch() {
	const bootsDiffer = 240
	few := 1 + len(n.agents)/7
	for batch := range slices.Chunk(n.shuffled(n.agents), oneOf(n.fate, few, few+1, len(n.agents))) {
		for _, name := range batch {
			n.Stop(name, awa.StopReboot)
			n.PowerOff(name)
			n.wait(0, 2/few)
		}
		n.wait(20, 100)
		for _, name := range n.shuffled(batch) {
			n.PowerOn(name)
			n.wait(0, choose(len(batch) == len(n.agents), bootsDiffer/len(batch), 100/few))
		}
		n.wait(5, 30)
	}
	n.calmDown()
}

func (n *night) repair() {
	name := n.anyNode()
	n.Maintain(name, 6*time.Minute)
	if len(n.agents) == 2 && slices.Contains(n.agents, name) { // it can't tell its own cable from the other's death
		n.extra = 2
	}
	n.wait(1, 10)
	n.isolate(name, true)
	n.wait(30, 280)
	n.isolate(name, false)
	n.calmDown()
}

// isolate cuts a server off from all others, but not from the phone.
func (n *night) isolate(name string, isCut bool) {
	for _, other := range n.nodes {
		if other != name {
			n.Block(name, other, isCut)
			n.Block(other, name, isCut)
		}
	}
}

func (n *night) pause() {
	name := n.anyNode()
	n.SetLink(name, false)
	n.wait(1, 18)
	n.SetLink(name, true)
	n.calmDown()
}

func (n *night) death() {
	name := n.anyAgent()
	n.PowerOff(name)
	n.wait(35, 35)
	if len(n.rings) == 0 {
		n.t.Errorf("the phone is silent 35 s after the death of %s, want an alarm", name)
	}
	n.wait(10, 240)
	n.PowerOn(name)
	n.calmDown()
}

func (n *night) deathAfterAgent() {
	name := n.agents[1+n.IntN(len(n.agents)-1)]
	n.Kill(name)
	n.wait(40, 120)
	n.PowerOff(name)
	n.wait(40, 120)
	n.PowerOn(name)
	n.calmDown()
}

func (n *night) unplug() {
	name := n.anyAgent()
	n.isolate(name, true)
	n.wait(45, 240)
	n.isolate(name, false)
	n.calmDown()
}

func (n *night) lockOut() {
	agents := n.shuffled(n.agents)
	setShut := func(isShut bool) {
		for _, from := range agents[1:] {
			n.BlockNew(from, agents[0], isShut)
		}
	}
	setShut(true)
	n.wait(110, 240)
	setShut(false)
	n.calmDown()
}

func (n *night) cut() {
	n.CutSites(true)
	n.wait(45, 240)
	n.CutSites(false)
	n.calmDown()
}

func (n *night) setBlocked(directions [][2]string, blocked bool) {
	for _, d := range directions {
		n.Block(d[0], d[1], blocked)
	}
}

func (n *night) breakPaths(pick func() [][2]string) {
	paths := pick()
	n.setBlocked(paths, true)
	n.wait(60, 240)
	n.setBlocked(paths, false)
	n.calmDown()
}

func (n *night) acceptPath() {
	path := n.onePath()
	n.setBlocked(path, true)
	n.wait(60, 120)
	n.AcceptPath(path[0][0], path[0][1])
	n.calmDown()
	n.setBlocked(path, false)
	n.calmDown()
}

func (n *night) breakTemporaryPath() {
	n.breakPaths(func() [][2]string {
		path := n.onePath()
		n.MakeTemporary(path[0][n.IntN(2)])
		return path
	})
}

func (n *night) powerCut() {
	site := n.sites[n.anySite()]
	n.PowerOff(site...)
	n.wait(45, 240)
	began := time.Now()
	for _, name := range n.shuffled(site) {
		n.PowerOn(name)
		n.wait(0, 30)
	}
	// The last node counts as back after 20 s, and no recovery waits longer than 5 min for the others.
	n.extra = int((time.Since(began) + 20*time.Second) / (5 * time.Minute))
	n.calmDown()
}

func (n *night) flap() {
	name := n.nodes[1+n.IntN(len(n.nodes)-1)]
	away, back := oneOf(n.fate, 15, 50, 120), oneOf(n.fate, 15, 70, 200)
	lasts := time.Hour / time.Duration(1+len(n.agents)/8) // a large cluster is slow to simulate
	// Before the node counts as flapping, one crash can be too short for an alarm. It has a message of its own.
	if away < 20 && slices.Contains(n.agents, name) {
		n.extra++
	}
	for began := time.Now(); time.Since(began) < lasts; {
		n.PowerOff(name)
		n.wait(away, away*3/2)
		if away >= 120 { // an outage of minutes is news
			n.extra++
		}
		n.PowerOn(name)
		n.wait(back, back*5/4)
	}
}
