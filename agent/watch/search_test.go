package watch_test

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// withHiddenDevices runs a judged test in which only the last agents reach t1 and p1. The phone gets critical problems.
func withHiddenDevices(t *testing.T, agents, admitted int, test func(w *sim.World, phone *sim.Service)) {
	sim.Run(t, sim.Options{Agents: agents, Ports: 1, Pings: 1}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone", Routes: notify.Routes{{CriticalOnly: true}}})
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
			phone.Want(time.Minute, "n1: "+witness+" is offline / * / As a result: p1 and t1 are not checked. / *")
			w.PowerOn(witness)
			phone.Want(time.Minute, "n1: "+witness+" is back *")
			w.PowerOff("p1")
			phone.Want(time.Minute, "n*: p1 is offline / *")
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
		phone.Want(time.Minute, "n*: p1 is offline / *")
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
