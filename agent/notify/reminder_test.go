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
