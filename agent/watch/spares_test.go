package watch_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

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
