package notify_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

// A warning has arrived although its attempt failed. The check turns critical again just when a reminder is due.
func TestReminder_doesNotOvertakeAnEscalation(t *testing.T) {
	for seconds := 70; seconds < 100; seconds += 3 {
		sim.Run(t, sim.Options{Agents: 1}, func(w *sim.World) {
			p := w.AddChannel(sim.Channel{Name: "phone", Repeat: time.Minute})
			w.Judge()
			w.Begin()
			w.SetCheck("n1", awa.CheckCritical)
			w.Advance(soon)
			w.SetService(p.Name, sim.FailsAfterDelivery)
			w.SetCheck("n1", awa.CheckWarning)
			w.Advance(time.Duration(seconds) * time.Second)
			w.SetCheck("n1", awa.CheckCritical)
			w.Advance(time.Minute)
		})
	}
}

// The sender sees t1 back, and n1 still can't reach it.
func TestReminder_comesFromAgentThatSeesProblem(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 2, Ports: 1}, func(w *sim.World) {
		w.AddChannel(sim.Channel{Name: "script", Repeat: 2 * time.Minute, IsScript: true})
		w.Block("n1", "t1", true)
		w.Judge()
		w.Begin()
		w.Advance(26 * time.Second)
		w.PowerOff("n1", "t1")
		w.Advance(54 * time.Second)
		w.PowerOn("n1")
		w.Advance(2 * time.Second)
		w.PowerOn("t1")
		w.Advance(5 * time.Minute)
	})
}
