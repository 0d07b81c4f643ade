package watch_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// wantWord checks a node's verdict, its symptom and the agents whose word that is.
func wantWord(t *testing.T, w *sim.World, agent, node, want string) awa.NodeStatus {
	t.Helper()
	st := statusIn(w.Check(agent, checkTime), node)
	if got := fmt.Sprint(st.Verdict, " ", st.Symptom.Name(), " ", st.ReportedBy); got != want {
		t.Errorf("%s says %q, want %q", agent, got, want)
	}
	return st
}

func blockFrom(w *sim.World, agents []string, node string) {
	for _, agent := range agents {
		w.Block(agent, node, true)
	}
}

func TestAssigned_checkStaysLive(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5, Ports: 1}, func(w *sim.World) {
		w.Begin()
		if st := wantWord(t, w, "n1", "t1", "online  []"); st.Age < 14*time.Second || st.Age > 16*time.Second {
			t.Errorf("the result is %v old, want 15 s", st.Age)
		}
		wantWord(t, w, "n5", "t1", "online  [n1]")
		w.Advance(7 * time.Second)
		w.PowerOff("t1")
		wantWord(t, w, "n5", "t1", "offline no_answer [n1 n2 n3]")
		w.PowerOn("t1")
		wantWord(t, w, "n1", "t1", "online  []")
	})
}

func TestAssigned_from(t *testing.T) {
	for device, o := range map[string]sim.Options{"t1": {Agents: 4, Ports: 1}, "p1": {Agents: 4, Pings: 1}} {
		sim.Run(t, o, func(w *sim.World) {
			w.Label("site", "b", "n4")
			w.WatchFrom(device, "b")
			w.Begin()
			began := time.Now()
			wantWord(t, w, "n1", device, "online  [n4]")
			if took := time.Since(began); took > 10*time.Millisecond {
				t.Errorf("the check took %v, want at most 10 ms", took)
			}
			w.Advance(10 * time.Second)
			w.PowerOff(device)
			wantWord(t, w, "n1", device, "offline no_answer [n4]")
			w.PowerOff("n4")
			wantWord(t, w, "n1", device, "unjudged no_watcher []")
			w.PowerOn(device)
			w.Advance(time.Minute)
			wantWord(t, w, "n1", device, "unjudged no_watcher []")
			w.PowerOn("n4")
			wantWord(t, w, "n1", device, "online  [n4]")
		})
	}
}

// A host that is added while it is off is found when it boots, even if only the last of many agents reaches it.
func TestAssigned_sparesTryInTurn(t *testing.T) {
	testaid.Slow(t)
	sim.Run(t, sim.Options{Agents: 20, Ports: 1}, func(w *sim.World) {
		blockFrom(w, w.Names()[:19], "t1")
		w.DropPing("t1", true)
		w.PowerOff("t1")
		w.Begin()
		w.Advance(45 * time.Second)
		w.PowerOn("t1")
		w.Advance(17*6*time.Second + limitWindow)
		wantWord(t, w, "n11", "t1", "online  [n20]")
		wantWord(t, w, "n1", "t1", "unreachable no_answer []")
	})
}

func TestPing_nodes(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 9, Pings: 1}, func(w *sim.World) {
		blockFrom(w, w.Names()[:8], "p1")
		w.ForbidPing("n2", true)
		w.Begin()
		w.Advance(5 * time.Second)
		for range 20 {
			wantWord(t, w, "n1", "p1", "unreachable no_answer []")
		}
		wantWord(t, w, "n2", "p1", "online  [n9]")
		wantWord(t, w, "n9", "p1", "online  []")
		w.Advance(10 * time.Second)
		w.PowerOff("p1")
		wantWord(t, w, "n1", "p1", "offline no_answer [n9 n4 n3]")
	})
}

// Time without a watcher is recorded, and never counts as flapping.
func TestAssigned_notCheckedIsAnEvent(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 2, Ports: 1}, func(w *sim.World) {
		w.Label("site", "b", "n2")
		w.WatchFrom("t1", "b")
		w.Begin()
		want := []awa.EventKind{awa.EventOnline}
		for range 6 {
			w.PowerOff("n2")
			wantWord(t, w, "n1", "t1", "unjudged no_watcher []")
			w.PowerOn("n2")
			wantWord(t, w, "n1", "t1", "online  [n2]")
			want = append(want, awa.EventKind(awa.Unjudged), awa.EventOnline)
		}
		events := w.Events("n1", "t1")
		if !slices.EqualFunc(events, want, func(e awa.Event, kind awa.EventKind) bool { return e.Kind == kind }) {
			t.Errorf("the events are %v, want %v", events, want)
		}
	})
}

// If the only agent with a route can't probe, the failures of the others prove nothing.
func TestAssigned_shortageIsNotADeath(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Ports: 1}, func(w *sim.World) {
		blockFrom(w, []string{"n2", "n3"}, "t1")
		w.DropPing("t1", true)
		w.Begin()
		w.Advance(5 * time.Second)
		w.LackDescriptors("n1", true)
		w.Advance(30 * time.Second)
		for _, agent := range w.Names()[:3] {
			events := w.Events(agent, "t1")
			if slices.ContainsFunc(events, func(e awa.Event) bool { return e.Verdict == awa.Offline }) {
				t.Errorf("the events of %s are %v, want none that says offline", agent, events)
			}
		}
	})
}

// Stories about how often the spares probe a node. Servers ban clients that connect too often.

// searchers returns how many agents send something to t1 within a time.
func searchers(w *sim.World, within time.Duration) int {
	w.TakeProbes("t1")
	w.Advance(within)
	agents := map[string]bool{}
	for _, probe := range w.TakeProbes("t1") {
		agents[probe.From] = true
	}
	return len(agents)
}

func TestSpares_searchOnlyOnce(t *testing.T) {
	testaid.Slow(t)
	const watchers = 3
	hide := func(w *sim.World) { blockFor(w, "t1", w.Names()[:11]...) }
	for name, test := range map[string]struct {
		before, then func(*sim.World)
		spares       int // in 35 s
	}{
		"silent from the start": {func(w *sim.World) { w.PowerOff("t1") }, nil, 5},
		"a closed port":         {func(w *sim.World) { w.Kill("t1") }, nil, 2},
		"only ping":             {func(w *sim.World) { w.DropTCP("t1", true) }, nil, 2},
		"the witness is away": {hide, func(w *sim.World) {
			reboot(w, "n12")
			w.Advance(40 * time.Second)
		}, 5},
		"it dies behind its witness": {hide, func(w *sim.World) { w.PowerOff("t1") }, 5},
		"a restart": {func(w *sim.World) { w.PowerOff("t1") }, func(w *sim.World) {
			w.Stop("n1", awa.StopRestart)
			w.Start("n1")
		}, 6},
	} {
		sim.Run(t, sim.Options{Agents: 12, Ports: 1}, func(w *sim.World) {
			test.before(w)
			w.Begin()
			w.Advance(40 * time.Second)
			if test.then != nil {
				test.then(w)
			}
			if got := searchers(w, 35*time.Second) - watchers; got > test.spares {
				t.Errorf("%s: %d spares probe it, want at most %d", name, got, test.spares)
			}
		})
	}
}

func TestSpares_areFewInLongList(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 1, StandIns: 260, Pings: 1}, func(w *sim.World) {
		w.SetListed("p1", false)
		w.PowerOff("p1")
		w.Begin()
		w.SetListed("p1", true)
		if st := statusIn(w.Check("n1", 9*time.Second), "p1"); st.Verdict != awa.Offline || st.Asked > 12 {
			t.Errorf("p1 is %s after %d agents were asked", st.Verdict, st.Asked)
		}
	})
}

func TestSearch_waitsForOverloadedAgent(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5, Ports: 1}, func(w *sim.World) {
		w.SetListed("t1", false)
		blockFor(w, "t1", "n1", "n2", "n3", "n4")
		w.Begin()
		w.Advance(time.Second)
		w.SetListed("t1", true)
		w.Hang("n5")
		wantVerdictIn(t, w.Check("n1", sim.Usual, "t1"), "t1", awa.Unjudged)
		w.Advance(20 * time.Second)
		wantVerdictIn(t, w.Cached("n1"), "t1", awa.Offline)
	})
}
