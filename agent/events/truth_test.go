package events_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// How far the report of one outage may be from the truth.
const (
	// detection is how long an outbound-only agent may be silent, plus the sweeps that pass that on.
	detection = 35 * time.Second
	// ownCrash is how often an agent notes that it is running.
	ownCrash = time.Minute + awa.DefaultWatch
)

// truth is what a fault has done to its victims. All other nodes were online.
type truth struct {
	victims                         []string
	planned, unplanned, maintenance time.Duration
	// unsure are the agents that may say that they have not recorded the time. All others must know.
	unsure []string
}

// fault is a fault that lasts for d, in a cluster whose agents are split by their kind.
type fault struct {
	*sim.World
	ordinary, outbound []string
	victim             string
	d                  time.Duration
}

// blinded returns the agents that can't see the cluster while the victim is away.
func (f fault) blinded() []string {
	if slices.Equal(f.ordinary, []string{f.victim}) {
		return f.Names()
	}
	return []string{f.victim}
}

func (f fault) switchOff() truth {
	f.PowerOff(f.victim)
	f.Advance(f.d)
	f.PowerOn(f.victim)
	return truth{victims: []string{f.victim}, unsure: f.blinded()}
}

func (f fault) death() truth {
	is := f.switchOff()
	is.unplanned = f.d
	return is
}

func (f fault) reboot() truth {
	f.Stop(f.victim, awa.StopReboot)
	is := f.switchOff()
	is.planned = f.d
	return is
}

func (f fault) maintenance() truth {
	f.Maintain(f.victim, f.d+2*time.Minute)
	f.Advance(75 * time.Second)
	is := f.switchOff()
	is.maintenance = f.d + 2*time.Minute
	return is
}

func (f fault) agentStop() truth {
	f.Stop(f.victim, awa.StopService)
	f.Advance(f.d)
	f.Start(f.victim)
	return truth{victims: []string{f.victim}, planned: f.d, unsure: f.blinded()}
}

func (f fault) pause() truth {
	f.Hang(f.victim)
	f.Advance(f.d)
	f.Resume(f.victim)
	return f.silenceOf(f.victim)
}

func (f fault) cable() truth {
	f.SetLink(f.victim, false)
	f.Advance(f.d)
	f.SetLink(f.victim, true)
	return f.silenceOf(f.victim)
}

// reset is a lost cable that ends with a power cycle.
func (f fault) reset() truth {
	f.SetLink(f.victim, false)
	f.Advance(f.d)
	f.PowerOff(f.victim)
	f.SetLink(f.victim, true)
	f.Advance(time.Second)
	f.PowerOn(f.victim)
	return f.silenceOf(f.victim)
}

// silenceOf returns the truth about agents that run, but don't answer. One that is left alone can't tell whose fault it is.
func (f fault) silenceOf(victims ...string) truth {
	is := truth{victims: victims, unplanned: f.d, unsure: slices.Concat(victims, f.blinded())}
	if len(f.Names())-len(victims) == 1 {
		is.unsure = f.Names()
	}
	return is
}

// line cuts off site b. If that has ordinary agents, both parts work on, and nobody was down.
func (f fault) line() truth {
	if len(f.outbound) == 0 && len(f.ordinary) < 4 {
		return f.cable()
	}
	f.CutSites(true)
	f.Advance(f.d)
	f.CutSites(false)
	if len(f.outbound) == 0 {
		return truth{unsure: f.Names()}
	}
	f.victim = f.outbound[0]
	return f.silenceOf(f.outbound...)
}

var faults = map[string]func(fault) truth{
	"death": fault.death, "reboot": fault.reboot, "maintenance": fault.maintenance, "stop": fault.agentStop,
	"pause": fault.pause, "cable": fault.cable, "line": fault.line, "reset": fault.reset,
}

// Each agent's report differs from the truth only by the detection time, and by what it states as not recorded.
func TestReport_isTrue(t *testing.T) {
	for _, size := range [][2]int{{2, 0}, {2, 1}, {3, 0}, {3, 1}, {3, 2}, {7, 0}, {7, 4}} {
		for seed := range uint64(4) {
			t.Run(fmt.Sprintf("%d agents, %d outbound-only, seed %d", size[0], size[1], seed), func(t *testing.T) {
				t.Parallel()
				if seed > 0 || size[0] > 3 {
					testaid.Slow(t)
				}
				options := sim.Options{Agents: size[0], OutboundOnly: size[1], Records: true, Seed: seed}
				sim.Run(t, options, func(w *sim.World) { playFaults(t, w, options) })
			})
		}
	}
}

func playFaults(t *testing.T, w *sim.World, o sim.Options) {
	random := rand.New(rand.NewPCG(o.Seed, uint64(10*o.Agents+o.OutboundOnly)))
	agents := w.Names()
	f := fault{World: w, ordinary: agents[:o.Agents-o.OutboundOnly], outbound: agents[o.Agents-o.OutboundOnly:]}
	w.Label("site", "a", agents...)
	w.Label("site", "b", agents[o.Agents-cmp.Or(o.OutboundOnly, 2):]...)
	w.Begin()
	kinds := slices.Sorted(maps.Keys(faults))
	for _, i := range random.Perm(len(kinds)) {
		f.victim = agents[random.IntN(len(agents))]
		f.d = time.Duration(120+random.IntN(180)) * time.Second
		began := time.Now()
		w.Advance(90 * time.Second)
		is := faults[kinds[i]](f)
		w.Advance(2 * time.Minute)
		for _, agent := range agents {
			for _, row := range w.Report(agent, events.Period{Since: began, Until: time.Now()}) {
				if !is.allows(agent, row, kinds[i]) {
					t.Errorf("%s of %s for %v: %s reports %+v, and the truth is %+v", kinds[i], f.victim, f.d, agent, row, is)
				}
			}
		}
	}
}

// allows reports whether a row of an agent's report agrees with the truth about a kind of fault.
func (is truth) allows(agent string, row events.PeriodUptime, kind string) bool {
	margin := detection
	isUnsure := slices.Contains(is.unsure, agent)
	if !slices.Contains(is.victims, row.Name) {
		is = truth{}
	} else if row.Name == agent && (kind == "death" || kind == "reboot") {
		margin = ownCrash
		isUnsure = false
	}
	unrecorded := time.Duration(row.Unrecorded)
	isNear := func(got awa.Seconds, want time.Duration) bool {
		return time.Duration(got) <= want+margin && time.Duration(got) >= want-margin-unrecorded
	}
	return isNear(row.Planned, is.planned) && isNear(row.Unplanned, is.unplanned) &&
		isNear(row.Maintenance, is.maintenance) && (isUnsure || unrecorded <= margin)
}
