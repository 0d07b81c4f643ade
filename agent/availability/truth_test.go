package availability_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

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
	// byOneRecord is how much more than the detection time a single record may be off.
	byOneRecord time.Duration
	// byFlapping is how much more than the detection time any report may be off.
	byFlapping    time.Duration
	isSwitchedOff bool // the victims' own records know of it, but not of its exact start
	isUnwatched   bool // no other agent knows its exact start either
	// mayBeUnseen is set if the combined report may say that the time is not recorded.
	mayBeUnseen bool
	// cutOff are the nodes that were up for cutOffFor, but only for agents that missed half of the running ones.
	cutOff    []string
	cutOffFor time.Duration
}

// fault is a fault that lasts for d, in a cluster whose agents are split by their kind.
type fault struct {
	*sim.World
	ordinary, outbound []string
	victim             string
	d                  time.Duration
}

func (f fault) isOnlyOrdinary() bool { return slices.Equal(f.ordinary, []string{f.victim}) }

// blinded returns the agents that can't see the cluster while the victim is away.
func (f fault) blinded() []string {
	if f.isOnlyOrdinary() {
		return f.Names()
	}
	return []string{f.victim}
}

func (f fault) switchOff() truth {
	f.PowerOff(f.victim)
	f.Advance(f.d)
	f.PowerOn(f.victim)
	return f.switchedOff()
}

func (f fault) switchedOff() truth {
	return truth{victims: []string{f.victim}, unsure: f.blinded(), isSwitchedOff: true, mayBeUnseen: f.isOnlyOrdinary()}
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
	return truth{victims: []string{f.victim}, planned: f.d, unsure: f.blinded(), mayBeUnseen: f.isOnlyOrdinary()}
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
	is.mayBeUnseen = len(f.Names())-len(victims) == 1 || f.isOnlyOrdinary()
	return is
}

// line cuts off site b. If that has ordinary agents, it is an island that works on, and nobody was down.
func (f fault) line() truth {
	if len(f.outbound) == 0 && len(f.ordinary) < 4 {
		return f.cable()
	}
	f.CutSites(true)
	f.Advance(f.d)
	f.CutSites(false)
	if len(f.outbound) == 0 {
		return truth{unsure: f.Names(), cutOff: f.ordinary[len(f.ordinary)-2:], cutOffFor: f.d}
	}
	f.victim = f.outbound[0]
	return f.silenceOf(f.outbound...)
}

// reinstall is a death, after which the server has a new record. The only ordinary agent loses the only one that counts.
func (f fault) reinstall() truth {
	if f.isOnlyOrdinary() {
		return f.death()
	}
	f.PowerOff(f.victim)
	f.WipeDisk(f.victim)
	f.Advance(f.d)
	f.PowerOn(f.victim)
	// In a pair, only its own record has the other server.
	return truth{victims: []string{f.victim}, unplanned: f.d, unsure: []string{f.victim}, mayBeUnseen: len(f.ordinary) == 1}
}

// blackout is a power cut of all servers. One of them is reinstalled later, and so forgets it.
func (f fault) blackout() truth {
	f.PowerOff(f.Names()...)
	f.Advance(f.d)
	for _, name := range f.Names() {
		f.PowerOn(name)
		f.Advance(time.Second)
	}
	f.Advance(2 * time.Minute)
	if !f.isOnlyOrdinary() {
		f.PowerOff(f.victim)
		f.WipeDisk(f.victim)
		f.PowerOn(f.victim)
	}
	// In a pair, the other server still has both in its record.
	return truth{victims: f.Names(), unplanned: f.d, unsure: f.Names(), byOneRecord: ownCrash, isUnwatched: true}
}

// patchNight reboots all servers, one after the other.
func (f fault) patchNight() truth {
	const each = 70 * time.Second
	for _, name := range f.Names() {
		f.Stop(name, awa.StopReboot)
		f.PowerOff(name)
		f.Advance(each)
		f.PowerOn(name)
		f.Advance(20 * time.Second)
	}
	return truth{victims: f.Names(), planned: each, unsure: f.Names(), mayBeUnseen: len(f.ordinary) == 1}
}

// flapping kills the victim's agent again and again, and waits until it has settled.
func (f fault) flapping() truth {
	if f.isOnlyOrdinary() {
		return f.death()
	}
	const times, each = 8, 45 * time.Second
	for range times {
		f.PowerOff(f.victim)
		f.Advance(each)
		f.PowerOn(f.victim)
		f.Advance(each)
	}
	f.Advance(20 * time.Minute)
	return truth{victims: []string{f.victim}, unplanned: times * each, unsure: f.Names(), byOneRecord: times * ownCrash,
		byFlapping: times * detection, mayBeUnseen: len(f.Names()) == 2}
}

// wrongDate is a death, after which the server has a wrong date until NTP corrects it.
func (f fault) wrongDate() truth {
	const day = 24 * time.Hour
	skews := []time.Duration{-40 * day, -f.d, 365 * day}
	f.PowerOff(f.victim)
	f.Advance(f.d)
	f.SetSkew(f.victim, skews[int(f.d/time.Second)%len(skews)])
	f.PowerOn(f.victim)
	f.Advance(20 * time.Second)
	f.SetSkew(f.victim, 0)
	is := f.switchedOff()
	is.unplanned = f.d
	return is
}

// deathBesideWrongClock is a death while the clock of another server is ahead. It takes a third to tell whose is right.
func (f fault) deathBesideWrongClock() truth {
	if len(f.ordinary) < 3 {
		return f.death()
	}
	other := f.ordinary[0]
	if other == f.victim {
		other = f.ordinary[1]
	}
	f.SetSkew(other, f.d)
	f.Advance(time.Minute)
	is := f.death()
	f.Advance(f.d + time.Minute)
	f.SetSkew(other, 0)
	f.Advance(f.d)
	is.unsure = append(is.unsure, other)
	is.byOneRecord = f.d
	return is
}

var faults = map[string]func(fault) truth{
	"death": fault.death, "reboot": fault.reboot, "maintenance": fault.maintenance, "stop": fault.agentStop,
	"pause": fault.pause, "cable": fault.cable, "line": fault.line, "reset": fault.reset, "reinstall": fault.reinstall,
	"patch night": fault.patchNight, "flapping": fault.flapping, "wrong date": fault.wrongDate,
	"wrong clock": fault.deathBesideWrongClock, "blackout": fault.blackout,
}

// All agents give the same report, which is exact except for detection delays, flapping, and time that no agent could
// see. A single agent's record may also lack the time that it marks as not recorded.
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
	w.NoteCrashes(agents...)
	w.Begin()
	kinds := slices.Sorted(maps.Keys(faults))
	for _, i := range random.Perm(len(kinds)) {
		f.victim = agents[random.IntN(len(agents))]
		f.d = time.Duration(120+random.IntN(180)) * time.Second
		began := time.Now()
		w.Advance(90 * time.Second)
		is := faults[kinds[i]](f)
		w.Advance(2 * time.Minute)
		story := fmt.Sprintf("%s of %s for %v", kinds[i], f.victim, f.d)
		q := awa.AvailabilityQuery{Since: []time.Time{began}, Until: time.Now(), Outages: true}
		report := w.Report(agents[0], q)
		for _, n := range report.Nodes {
			margin := detection + is.byFlapping
			if is.isUnwatched || (is.isSwitchedOff && f.isOnlyOrdinary()) {
				margin = ownCrash
			}
			if !is.allows(n, q, margin, is.mayBeUnseen) || !is.shows(n, q) {
				t.Errorf("%s: the report has %+v, and the truth is %+v", story, n, is)
			}
		}
		for _, agent := range agents {
			if other := w.Report(agent, q); !reflect.DeepEqual(other, report) {
				t.Errorf("%s: %s reports %+v, and %s %+v", story, agent, other, agents[0], report)
			}
			for _, n := range w.OwnReport(agent, q) {
				if !is.allowsOwn(agent, n, q) {
					t.Errorf("%s: %s has recorded %+v, and the truth is %+v", story, agent, n, is)
				}
			}
		}
	}
}

// shows reports whether a node's row in the combined report has its time on an island, and differs from that of a node
// without a fault if it should.
func (is truth) shows(n awa.NodeAvailability, q awa.AvailabilityQuery) bool {
	u := n.Uptimes[0]
	var cutOff time.Duration
	if slices.Contains(is.cutOff, n.Name) {
		cutOff = is.cutOffFor - time.Duration(u.Unplanned)
	}
	if (time.Duration(u.CutOff)-cutOff).Abs() > detection || (cutOff == 0 && u.CutOff > 0) {
		return false
	}
	spotless := time.Duration(u.Online - u.CutOff)
	hadFault := slices.Contains(is.victims, n.Name) || cutOff > 0
	return !hadFault || spotless < q.Until.Sub(q.Since[0])-detection
}

// allowsOwn reports whether a node in one agent's record agrees with the truth.
func (is truth) allowsOwn(agent string, n awa.NodeAvailability, q awa.AvailabilityQuery) bool {
	margin := detection
	isUnsure := slices.Contains(is.unsure, agent)
	if n.Name == agent && slices.Contains(is.victims, agent) && is.isSwitchedOff {
		margin = ownCrash
		isUnsure = false
	}
	return is.allows(n, q, margin+is.byOneRecord, isUnsure)
}

// allows reports whether a node's figures agree with the truth within a margin.
func (is truth) allows(n awa.NodeAvailability, q awa.AvailabilityQuery, margin time.Duration, mayBeUnseen bool) bool {
	if !slices.Contains(is.victims, n.Name) {
		is = truth{}
	}
	u := n.Uptimes[0]
	unrecorded := q.Until.Sub(q.Since[0]) - time.Duration(u.Watched+u.Maintenance)
	isNear := func(got awa.Seconds, want time.Duration) bool {
		return time.Duration(got) <= want+margin && time.Duration(got) >= want-margin-unrecorded
	}
	return isNear(u.Planned, is.planned) && isNear(u.Unplanned, is.unplanned) &&
		isNear(u.Maintenance, is.maintenance) && (mayBeUnseen || unrecorded <= margin)
}

// The oldest agents are all in the office, and so are more of them than are asked at first.
func TestReport_ofThirtyServersOnTwoSites(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	sim.Run(t, sim.Options{Agents: 30, Records: true}, func(w *sim.World) {
		office, cloud := w.Names()[:20], w.Names()[20:]
		w.Label("site", "a", office...)
		w.Label("site", "b", cloud...)
		w.Begin()
		const d = 3 * time.Minute
		for _, c := range []struct {
			story string
			play  func()
			is    truth
		}{
			{"the uplink fails", func() {
				w.CutSites(true)
				w.Advance(d)
				w.CutSites(false)
			}, truth{cutOff: cloud, cutOffFor: d}},
			{"the office loses power", func() {
				w.PowerOff(office...)
				w.Advance(d)
				w.PowerOn(office...)
			}, truth{victims: office, unplanned: d}},
			{"a cloud server dies while the uplink is down", func() {
				w.CutSites(true)
				w.Advance(d)
				w.PowerOff(cloud[9])
				w.Advance(d)
				w.PowerOn(cloud[9])
				w.Advance(d)
				w.CutSites(false)
			}, truth{victims: cloud[9:], unplanned: d, cutOff: cloud, cutOffFor: 3 * d}},
		} {
			began := time.Now()
			w.Advance(90 * time.Second)
			c.play()
			w.Advance(2 * time.Minute)
			q := awa.AvailabilityQuery{Since: []time.Time{began}, Until: time.Now()}
			report := w.Report(office[0], q)
			for _, n := range report.Nodes {
				if !c.is.allows(n, q, detection, false) || !c.is.shows(n, q) {
					t.Errorf("%s: the report has %+v", c.story, n)
				}
			}
			if other := w.Report(cloud[5], q); !reflect.DeepEqual(other, report) {
				t.Errorf("%s: the office reports %+v, and the cloud %+v", c.story, report, other)
			}
		}
	})
}

// Only one of the two cloud servers is among the oldest seven.
func TestReport_isTheSameForTheSamePast(t *testing.T) {
	t.Parallel()
	sim.Run(t, sim.Options{Agents: 8, Records: true}, func(w *sim.World) {
		office, cloud := w.Names()[:6], w.Names()[6:]
		w.Label("site", "a", office...)
		w.Label("site", "b", cloud...)
		w.Begin()
		began := time.Now()
		w.Advance(30 * time.Second)
		w.CutSites(true)
		w.Advance(time.Minute)
		w.CutSites(false)
		w.Advance(30 * time.Second)
		q := awa.AvailabilityQuery{Since: []time.Time{began}, Until: time.Now()}
		is := truth{cutOff: cloud, cutOffFor: time.Minute}
		for _, n := range w.Report(office[0], q).Nodes {
			if !is.allows(n, q, 10*time.Second, false) || !is.shows(n, q) {
				t.Errorf("the report has %+v", n)
			}
		}
	})
}
