package sim_test

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// lapseShare is the measured share of random stories with a lapse.
const lapseShare = 0.05

// Random faults overlap, and must do no lasting harm: hide a death, leave a false OK or an untold problem, or keep an alarm
// open. Brief wrong words are only counted.
func TestRandom(t *testing.T) {
	seeds := testaid.Seeds(t, 40)
	if testing.Short() {
		seeds = min(seeds, 4)
	}
	var mu sync.Mutex
	total := map[string]int{}
	t.Cleanup(func() {
		for _, what := range slices.Sorted(maps.Keys(total)) {
			t.Logf("%8d %s", total[what], what)
		}
		if most := 1 + int(2*lapseShare*float64(seeds)); total[sim.Lapses] > most {
			t.Errorf("%d %s, want at most %d", total[sim.Lapses], sim.Lapses, most)
		}
		if twice, all := total[sim.RepeatedEvents], total[sim.AllEvents]; all > 2000 && twice*5 > all {
			t.Errorf("%d of %d events told people nothing new, want at most a fifth", twice, all)
		}
	})
	for seed := range testaid.SeedRange(t, seeds) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			counts := playSeed(t, seed)
			mu.Lock()
			defer mu.Unlock()
			for what, n := range counts {
				total[what] += n
			}
		})
	}
}

// playSeed plays the story of a seed, and returns the judge's statistics.
func playSeed(t *testing.T, seed uint64) (counts map[string]int) {
	random := rand.New(rand.NewPCG(seed, 50))
	options := sim.Options{Agents: 1 + random.IntN(7), Ports: random.IntN(4), Pings: random.IntN(4), Seed: seed}
	lasts := 12 * time.Minute
	switch {
	case seed%20 == 19: // the agents share the work
		options.Agents = 1 + 2*random.IntN(2)
		options.StandIns = 260
		lasts = 3 * time.Minute
	case seed%10 == 4: // more nodes than a check pings at first
		options.Agents = 1 + random.IntN(3)
		options.Pings = 40
		lasts = 6 * time.Minute
	case seed%10 == 7: // most agents neither vote nor probe
		options.Agents = 8 + random.IntN(33)
		options.Pings++
		lasts = 4 * time.Minute
	}
	if seed%5 == 2 && seed%20 != 17 && options.Agents > 1 { // half of the large clusters too
		options.OutboundOnly = 1 + random.IntN(options.Agents-1)
	}
	sim.Run(t, options, func(w *sim.World) {
		f := newFate(w, random, options)
		f.spreadOverSites()
		f.arrangeNodes()
		f.arrangeChannels()
		f.hideDevices(int(lasts.Seconds()))
		f.closePorts(int(lasts.Seconds()))
		f.omitPath(int(lasts.Seconds()))
		f.leaveUnrepaired(int(lasts.Seconds()))
		counts = w.Judge().Counts
		w.CountLapses()
		w.Begin()
		f.play(t, int(lasts.Seconds()))
		if seed%40 != 10 { // the warning's hour makes a run four times as long
			w.DismissCrashes()
		}
		if !t.Failed() {
			w.Finish(f.unrepaired...)
		}
	})
	return counts
}

// fate causes faults in a world, and repairs them.
type fate struct {
	*sim.World
	*rand.Rand
	options       sim.Options
	nodes, agents []string
	sites         map[string][]string // the nodes of each

	second int
	agenda map[int][]func() // by second
	// busyUntil has the second until which a server, or another thing, has a fault.
	busyUntil  map[string]int
	unrepaired []string // the nodes whose faults remain
}

func newFate(w *sim.World, random *rand.Rand, options sim.Options) *fate {
	return &fate{World: w, Rand: random, options: options, nodes: w.Names(), agents: w.Names()[:options.Agents],
		sites: map[string][]string{}, agenda: map[int][]func(){}, busyUntil: map[string]int{}}
}

func oneOf[T any](f *fate, all ...T) T { return all[f.IntN(len(all))] }

func (f *fate) oneIn(n int) bool { return f.IntN(n) == 0 }
func (f *fate) anyNode() string  { return oneOf(f, f.nodes...) }
func (f *fate) anyAgent() string { return oneOf(f, f.agents...) }
func (f *fate) anySite() string  { return oneOf(f, "a", "b") }

// siteWithProber returns a site that has an agent which is not outbound-only.
func (f *fate) siteWithProber() string {
	if f.options.Agents-f.options.OutboundOnly == 1 {
		return "a"
	}
	return f.anySite()
}

// ordinaryAgents returns the agents that are not outbound-only.
func (f *fate) ordinaryAgents() []string { return f.agents[:len(f.agents)-f.options.OutboundOnly] }

// devices returns the nodes without an agent.
func (f *fate) devices() []string { return f.nodes[len(f.agents):][:f.options.Ports+f.options.Pings] }

func (f *fate) spreadOverSites() {
	for i, name := range f.nodes {
		site := []string{"a", "b"}[i%2]
		f.sites[site] = append(f.sites[site], name)
	}
	f.Label("site", "a", f.sites["a"]...)
	f.Label("site", "b", f.sites["b"]...)
}

// arrangeNodes gives some nodes a peculiarity.
func (f *fate) arrangeNodes() {
	f.SetSiteDelay(oneOf[time.Duration](f, 0, 0, 0, 20, 80, 300, 700) * time.Millisecond)
	for _, name := range f.agents {
		if !f.oneIn(5) {
			f.NoteCrashes(name)
		}
		if f.oneIn(2) {
			f.SetCheck(name, awa.CheckOK)
		}
	}
	for i, name := range f.devices() {
		if f.oneIn(4) && len(f.agents) > 1 {
			f.WatchFrom(name, f.siteWithProber())
		}
		if f.oneIn(3) && i < f.options.Ports {
			f.DropPing(name, true)
		}
	}
	for range f.IntN(3) {
		f.UseHostName(f.anyNode())
	}
}

// hideDevices puts some devices behind a firewall that lets only one to three agents through, for some seconds. The
// servers of those agents are patched meanwhile.
func (f *fate) hideDevices(seconds int) {
	if len(f.agents) < 8 && !f.oneIn(5) {
		return
	}
	probers := f.ordinaryAgents()
	admitted := f.shuffled(probers)[:min(len(probers), 1+f.IntN(3))]
	for _, name := range f.devices()[f.IntN(1+len(f.devices())/2):] {
		for _, agent := range f.agents {
			if !slices.Contains(admitted, agent) && f.claim(agent+" to "+name, seconds) {
				f.Block(agent, name, true)
				f.schedule(seconds, func() { f.Block(agent, name, false) })
			}
		}
	}
	for _, name := range admitted {
		f.schedule(f.IntN(seconds), func() { f.rebootOf(name, f.duration()) })
	}
}

// closePorts lets half of the outbound-only agents reach only one agent. That is not a fault, so it is never repaired.
// seconds is the length of the story.
func (f *fate) closePorts(seconds int) {
	ordinary := f.ordinaryAgents()
	for _, name := range f.agents[len(ordinary):] {
		if f.oneIn(2) {
			continue
		}
		for _, agent := range f.shuffled(ordinary)[1:] {
			if f.claim(name+" to "+agent, seconds) {
				f.Block(name, agent, true)
			}
		}
	}
}

// omitPath gives some clusters a path that doesn't work until some seconds have passed. Half of those are accepted.
func (f *fate) omitPath(seconds int) {
	if len(f.ordinaryAgents()) < 3 || !f.oneIn(3) {
		return
	}
	path := f.onePath()
	for _, d := range path {
		f.claim(d[0]+" to "+d[1], seconds)
		f.Block(d[0], d[1], true)
		f.schedule(seconds, func() { f.Block(d[0], d[1], false) })
	}
	if f.oneIn(2) {
		f.schedule(f.IntN(seconds/2), func() { f.AcceptPath(path[0][0], path[0][1]) })
	}
}

// leaveUnrepaired gives half of the stories one or two faults that begin within some seconds, and never end.
func (f *fate) leaveUnrepaired(seconds int) {
	for range oneOf(f, 0, 0, 1, 2) {
		name := oneOf(f, f.anyNode(), f.anyAgent())
		thing, strike := name, func() { f.PowerOff(name) }
		if slices.Contains(f.agents, name) && f.oneIn(3) {
			thing, strike = "check of "+name, func() { f.SetCheck(name, awa.CheckCritical) }
		}
		f.schedule(f.IntN(seconds), func() {
			if f.claim(thing, math.MaxInt32) {
				f.unrepaired = append(f.unrepaired, name)
				strike()
			}
		})
	}
}

func (f *fate) shuffled(names []string) []string {
	names = slices.Clone(names)
	f.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names
}

func (f *fate) arrangeChannels() {
	f.AddChannel(sim.Channel{Name: "script", IsScript: true, Repeat: oneOf(f, 0, 2*time.Minute)}, f.holders()...)
	f.AddChannel(sim.Channel{Name: "chat", Routes: f.routes(3)}, f.holders()...)
	pager := sim.Channel{Name: "pager", After: oneOf(f, 0, 90*time.Second), Repeat: oneOf(f, 0, 0, 3*time.Minute)}
	pager.Routes = f.routes(1)
	f.AddChannel(pager, f.holders()...)
}

// routes returns one or two random routes with a probability of 1/oneIn, and otherwise nil.
func (f *fate) routes(oneIn int) (all notifyconfig.Routes) {
	if !f.oneIn(oneIn) {
		return nil
	}
	for range 1 + f.IntN(2) {
		r := notifyconfig.Route{CriticalOnly: f.oneIn(2)}
		if !f.oneIn(3) {
			r.Labels = map[string]string{"site": f.anySite()}
		}
		all = append(all, r)
	}
	return all
}

// holders chooses the agents that get a channel: all of them, or some.
func (f *fate) holders() []string {
	if f.oneIn(2) {
		return nil
	}
	return f.shuffled(f.agents)[:1+f.IntN(len(f.agents))]
}

// play causes faults for some seconds, and then waits for their repairs. Meanwhile it runs check_awa, most
// often just after a change.
func (f *fate) play(t *testing.T, seconds int) {
	faults := f.faults()
	pace := seconds / (6 + f.IntN(20)) // the mean time between faults
	for ; (f.second < seconds || len(f.agenda) > 0) && !t.Failed(); f.second++ {
		if f.second < seconds && f.oneIn(pace) {
			oneOf(f, faults...)()
		}
		hasChanged := len(f.agenda[f.second]) > 0
		for i := 0; i < len(f.agenda[f.second]); i++ { // a step can add more
			f.agenda[f.second][i]()
		}
		delete(f.agenda, f.second)
		f.Advance(time.Second)
		if (hasChanged && f.oneIn(2)) || f.oneIn(30) {
			f.check()
		}
	}
}

func (f *fate) check() {
	within := oneOf(f, sim.Usual, sim.Usual, sim.Usual, 9*time.Second, 1800*time.Millisecond, 800*time.Millisecond,
		200*time.Millisecond)
	if f.oneIn(3) {
		f.StartCheck(f.anyAgent(), within, f.anyNode())
	} else {
		f.StartCheck(f.anyAgent(), within)
	}
}
