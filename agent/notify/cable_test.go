package notify_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// The agent on a loose cable never sees its own node flap, and each time takes the others for offline.
func TestLooseCable_isOneWarningAboutItsServer(t *testing.T) {
	testaid.Slow(t)
	for name, test := range map[string]struct {
		options sim.Options
		holders []string
	}{
		"the leader":            {sim.Options{Agents: 3}, []string{"n1", "n2", "n3"}},
		"the sender":            {sim.Options{Agents: 3}, []string{"n2", "n3"}},
		"a contact of a branch": {sim.Options{Agents: 5, OutboundOnly: 2}, []string{"n2", "n3"}},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, test.options, func(w *sim.World) {
				chat := w.AddChannel(sim.Channel{Name: "chat"}, test.holders...)
				w.Judge()
				w.Begin()
				w.Advance(time.Minute)
				victim := test.holders[0]
				for i := range 20 {
					w.SetLink(victim, i%2 == 1)
					w.Advance(14 * time.Second)
				}
				chat.Want(0, "n*: "+victim+" keeps "+diagnosis.GoingOffline+" / *")
			})
		})
	}
}
