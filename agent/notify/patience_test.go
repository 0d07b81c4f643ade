package notify_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/sim"
)

func TestRecovery_waitsAtMost10Minutes(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 2}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone"}, "n1")
		w.Begin()
		for _, within := range []time.Duration{14 * time.Minute, 10 * time.Minute} {
			w.Hang("n2")
			phone.Want(40*time.Second, "*n2 is offline*")
			w.Resume("n2")
			phone.Want(within, "*n2 *")
		}
	})
}

func TestSingleAgent_oneOfSixPortsDies(t *testing.T) {
	for delay := time.Duration(0); delay < 30*time.Second; delay += 7 * time.Second {
		sim.Run(t, sim.Options{Agents: 1, Ports: 6}, func(w *sim.World) {
			phone := w.AddChannel(sim.Channel{Name: "phone"})
			for _, name := range w.Names()[1:] {
				w.DropPing(name, true)
			}
			w.Begin()
			w.Advance(time.Minute + delay)
			w.PowerOff("t3")
			for i := range 30 {
				w.Advance(3 * time.Second)
				if text := w.Cached("n1").Text() + w.Check("n1", sim.Usual, "t3").Text(); strings.Contains(text, "cut off") {
					t.Errorf("after %d s, a check says %q", 3*i, text)
				}
			}
			phone.Want(0, "n1: t3 is offline / No answer. *")
		})
	}
}
