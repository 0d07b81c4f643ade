package notify_test

import (
	"testing"
	"time"

	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// In a pair, each agent blames the other. An outbound-only agent gets the clocks of its peers from its contact.
func TestWrongClock_isOneAlarm(t *testing.T) {
	testaid.Slow(t)
	for _, options := range []sim.Options{{Agents: 2}, {Agents: 5, OutboundOnly: 2}} {
		withPhone(t, options, func(w *sim.World, p *sim.Service) {
			w.SetSkew("n1", time.Minute)
			p.Want(2*time.Minute, "n1: The clock*")
			w.SetSkew("n1", 0)
			p.Want(2*time.Minute, "n1: The clock* again*")
		})
	}
}
