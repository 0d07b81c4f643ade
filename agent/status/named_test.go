package status_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/sim"
)

func TestCheck_namingANodeKeepsItsCauseAndAdvice(t *testing.T) {
	seeds := 42
	if testing.Short() {
		seeds = 21
	}
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			sim.Run(t, sim.Options{Agents: 4, Ports: 1, Pings: 14, Seed: seed}, func(w *sim.World) {
				w.Label("site", "b", "n2", "n3", "n4")
				w.WatchFrom("p1", "b")
				w.WatchFrom("p2", "nowhere")
				w.Begin()
				breakSomething(w, seed)
				w.Advance(time.Minute)
				full := diagnosis.Diagnose(*w.Check("n1", sim.Usual).Status, time.Now())
				for _, name := range w.Names() {
					part := diagnosis.DiagnosePart(*w.Check("n1", sim.Usual, name).Status, time.Now())
					if got, want := findingOf(part, name), findingOf(full, name); got != want {
						t.Errorf("Check(%s) finds %q, want %q as in the full check", name, got, want)
					}
				}
			})
		})
	}
}

// breakSomething gives one kind of fault to all other nodes, or to a random part of them.
func breakSomething(w *sim.World, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	for _, name := range w.Names()[1:] {
		switch {
		case random.Uint64N(7) < seed%7:
		case seed%3 == 0:
			w.Block("n1", name, true)
		case seed%3 == 1 && name[0] == 'n':
			w.Stop(name, awa.StopReboot)
		default:
			w.PowerOff(name)
		}
	}
}

func findingOf(all []diagnosis.Finding, name string) string {
	for _, f := range all {
		if f.IsAboutNodes() && f.Name() == name {
			return fmt.Sprintln(f.Cause, f.CutOff, f.Grace, f.Advice())
		}
	}
	return ""
}
