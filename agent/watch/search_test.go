package watch_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// withHiddenDevices runs a judged test in which only the last agents reach t1 and p1. The phone gets critical problems.
func withHiddenDevices(t *testing.T, agents, admitted int, test func(w *sim.World, phone *sim.Service)) {
	sim.Run(t, sim.Options{Agents: agents, Ports: 1, Pings: 1}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone", Routes: notifyconfig.Routes{{CriticalOnly: true}}})
		blockFor(w, "t1", w.Names()[:agents-admitted]...)
		blockFor(w, "p1", w.Names()[:agents-admitted]...)
		w.Judge()
		w.Begin()
		phone.Want(time.Minute)
		test(w, phone)
	})
}

func reboot(w *sim.World, agent string) {
	w.Stop(agent, awa.StopReboot)
	w.PowerOff(agent)
}

func TestSearch_findsTheOtherWitness(t *testing.T) {
	testaid.Slow(t)
	for _, agents := range []int{7, 15, 30} {
		withHiddenDevices(t, agents, 2, func(w *sim.World, phone *sim.Service) {
			for _, agent := range w.Names()[agents-2 : agents] {
				reboot(w, agent)
				for range 60 {
					phone.Want(time.Second)
					wantVerdictIn(t, w.Cached("n2"), "t1", awa.Unreachable, awa.Unjudged)
					wantVerdictIn(t, w.Cached("n2"), "p1", awa.Unreachable, awa.Unjudged)
				}
				wantVerdictIn(t, w.Cached("n2"), "p1", awa.Unreachable)
				w.PowerOn(agent)
				phone.Want(20 * time.Second)
			}
		})
	}
}

func TestOnlyWitness_explainsThatItsNodesAreNotChecked(t *testing.T) {
	testaid.Slow(t)
	for _, agents := range []int{2, 3, 12} {
		withHiddenDevices(t, agents, 1, func(w *sim.World, phone *sim.Service) {
			witness := fmt.Sprint("n", agents)
			reboot(w, witness)
			phone.Want(2 * time.Minute)
			for _, agent := range w.Names()[:agents-1] {
				wantVerdictIn(t, w.Check(agent, sim.Usual), "t1", awa.Unjudged)
				wantVerdictIn(t, w.Check(agent, sim.Usual, "p1"), "p1", awa.Unjudged)
			}
			w.PowerOn(witness)
			phone.Want(time.Minute)
			w.PowerOff(witness)
			phone.Want(time.Minute, "n1: "+say.Offline(witness)+" / * / As a result: "+say.NotChecked("p1 and t1")+". / *")
			w.PowerOn(witness)
			phone.Want(time.Minute, "n1: "+say.Back(witness)+" *")
			w.PowerOff("p1")
			phone.Want(time.Minute, "n*: "+say.Offline("p1")+" / *")
		})
	}
}

func TestOnlyWitness_isRememberedByTheOthers(t *testing.T) {
	withHiddenDevices(t, 5, 1, func(w *sim.World, phone *sim.Service) {
		reboot(w, "n5")
		phone.Want(30 * time.Second)
		reboot(w, "n1")
		w.PowerOn("n1")
		phone.Want(2 * time.Minute)
		wantVerdictIn(t, w.Cached("n1"), "p1", awa.Unjudged)
	})
}

func TestOnlyWitness_outlastsTheRestartOfAllOthers(t *testing.T) {
	withHiddenDevices(t, 5, 1, func(w *sim.World, phone *sim.Service) {
		others := w.Names()[:4]
		reboot(w, "n5")
		for _, agent := range others {
			phone.Want(20 * time.Second)
			reboot(w, agent)
			w.PowerOn(agent)
		}
		phone.Want(time.Minute)
		for _, agent := range others {
			wantVerdictIn(t, w.Cached(agent), "t1", awa.Unjudged)
			wantVerdictIn(t, w.Cached(agent), "p1", awa.Unjudged)
		}
		w.PowerOn("n5")
		phone.Want(time.Minute)
		w.PowerOff("p1")
		phone.Want(time.Minute, "n*: "+say.Offline("p1")+" / *")
	})
}

// A watcher is sure that it has no way to a port only after the witness's next connection. n3 fails too late for the first.
func TestOnlyWitness_isKnownOnceOneWatcherIsSure(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5, Ports: 1}, func(w *sim.World) {
		blockFor(w, "t1", w.Names()[:4]...)
		w.LackDescriptors("n3", true)
		w.Begin()
		w.LackDescriptors("n3", false)
		w.Advance(12 * time.Second)
		wantVerdictIn(t, w.Cached("n1"), "t1", awa.Unreachable)
		wantVerdictIn(t, w.Cached("n3"), "t1", awa.Online)
		reboot(w, "n5")
		w.Advance(time.Minute)
		for _, agent := range w.Names()[:4] {
			wantVerdictIn(t, w.Cached(agent), "t1", awa.Unjudged)
		}
	})
}

// The agent that happened to reach a node last is not the only one that could.
func TestSearch_nodeThatDiesWithItsWitnessIsOffline(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 12, Ports: 1, Pings: 1}, func(w *sim.World) {
		w.Begin()
		reboot(w, "n1")
		w.PowerOff("t1", "p1")
		w.Advance(30 * time.Second)
		for _, agent := range []string{"n2", "n12"} {
			wantVerdictIn(t, w.Cached(agent), "t1", awa.Offline)
			wantVerdictIn(t, w.Cached(agent), "p1", awa.Offline)
		}
	})
}

func TestTurns_dontDependOnTheFirstWatcher(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5, Pings: 1}, func(w *sim.World) {
		w.Block("n1", "n5", true)
		w.Begin()
		blockFor(w, "p1", "n1", "n2", "n3", "n4")
		w.Advance(80 * time.Second)
		wantVerdictIn(t, w.Cached("n2"), "p1", awa.Unreachable)
		wantVerdictIn(t, w.Cached("n5"), "p1", awa.Online)
	})
}

// A device whose only witness is away is not checked. These stories say when the agents believe that, and when it would
// hide a death.

func TestOnlyWitness_dies(t *testing.T) {
	for name, story := range map[string]struct {
		agents          int
		device, witness string
		want            awa.Verdict
		// before ends when the witness loses power. hide sets whether the other agents have no way to the device.
		before func(w *sim.World, hide func(bool))
	}{
		"it is a watcher": {3, "p1", "n1", awa.Unjudged, func(w *sim.World, hide func(bool)) {
			hide(true)
			w.Begin()
			w.Advance(14 * time.Second)
		}},
		"the agents have just started": {4, "t1", "n1", awa.Unjudged, func(w *sim.World, hide func(bool)) {
			w.DropPing("t1", true)
			hide(true)
			w.Begin()
			w.Advance(2 * time.Second)
		}},
		"the device is new": {3, "p1", "n3", awa.Unjudged, func(w *sim.World, hide func(bool)) {
			hide(true)
			w.SetListed("p1", false)
			w.Begin()
			w.SetListed("p1", true)
			w.Advance(11 * time.Second)
		}},
		"the firewall is new": {3, "t1", "n3", awa.Unjudged, func(w *sim.World, hide func(bool)) {
			w.Begin()
			hide(true)
			w.Advance(26 * time.Second)
		}},
		"its last answer is old": {3, "t1", "n2", awa.Unjudged, func(w *sim.World, hide func(bool)) {
			w.Begin()
			hide(true)
			w.Advance(44 * time.Second)
		}},
		"it was only the first to see a return": {4, "t1", "n4", awa.Offline, func(w *sim.World, hide func(bool)) {
			w.DropPing("t1", true)
			w.Begin()
			w.PowerOff("t1")
			hide(true)
			w.Advance(35 * time.Second)
			w.PowerOn("t1")
			w.Advance(33 * time.Second)
			hide(false)
			w.PowerOff("t1")
		}},
		"the node has an agent": {3, "n3", "n2", awa.Offline, func(w *sim.World, hide func(bool)) {
			hide(true)
			w.Begin()
			w.Advance(time.Minute)
			w.PowerOff("n3")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			o := sim.Options{Agents: story.agents, Ports: strings.Count(story.device, "t"), Pings: strings.Count(story.device, "p")}
			sim.Run(t, o, func(w *sim.World) {
				others := slices.DeleteFunc(w.Names(), func(n string) bool { return n == story.witness || n == story.device })
				story.before(w, func(isHidden bool) {
					for _, agent := range others {
						w.Block(agent, story.device, isHidden)
					}
				})
				w.PowerOff(story.witness)
				w.Advance(40 * time.Second)
				for _, agent := range others {
					wantVerdictIn(t, w.Cached(agent), story.device, story.want)
				}
			})
		})
	}
}

func TestWitness_ofOutboundOnlyAgentHidesNoDeath(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4, OutboundOnly: 1}, func(w *sim.World) {
		w.Block("n4", "n3", true)
		w.Begin()
		w.PowerOff("n1", "n4")
		w.Kill("n2")
		w.Start("n2")
		w.Advance(time.Minute)
		wantVerdictIn(t, w.Cached("n3"), "n4", awa.Offline)
	})
}

// n4 wakes up, and remembers the witness of a device that has died meanwhile.
func TestWitness_fromBeforePauseProvesNothing(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4, Ports: 3, Pings: 2}, func(w *sim.World) {
		w.Judge()
		w.Begin()
		w.Advance(26 * time.Second)
		w.Hang("n4")
		w.Advance(19 * time.Second)
		w.PowerOff("n1", "n3", "t1", "t3", "p2")
		w.Block("n4", "n1", true)
		w.Advance(42 * time.Second)
		w.PowerOn("n1")
		w.Advance(13 * time.Second)
		w.Resume("n4")
		w.Advance(5 * time.Second)
		wantVerdictIn(t, w.Cached("n4"), "t1", awa.Offline, awa.Unjudged)
	})
}

// n4 pings a distant device again, minutes after an outage in which it last did.
func TestSpare_oldOutageShortensNoPing(t *testing.T) {
	testaid.Slow(t)
	for timing := range uint64(8) {
		pingAfterOutage(t, timing)
	}
}

func pingAfterOutage(t *testing.T, timing uint64) {
	sim.Run(t, sim.Options{Agents: 4, Pings: 3, Seed: timing}, func(w *sim.World) {
		w.Label("site", "a", "n1", "n3", "p1", "p3")
		w.SetSiteDelay(700 * time.Millisecond)
		w.WatchFrom("p3", "a")
		w.Judge()
		w.Begin()
		w.Advance(20 * time.Second)
		w.CutSites(true)
		w.Advance(31 * time.Second)
		w.CutSites(false)
		w.Advance(87 * time.Second)
		w.Stop("n2", awa.StopReboot)
		w.Advance(20 * time.Second)
	})
}
