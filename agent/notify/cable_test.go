package notify_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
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

// If the cable returns in the middle of a sweep, the others answer an echo although their pings have failed.
func TestCable_returnRaisesNoAlarmBesideABranch(t *testing.T) {
	testaid.Slow(t)
	for seed := range uint64(60) {
		sim.Run(t, sim.Options{Agents: 5, OutboundOnly: 2, Pings: 1, Seed: seed}, func(w *sim.World) {
			chat := w.AddChannel(sim.Channel{Name: "chat"}, "n2", "n3")
			w.Label("site", "branch", "n4", "n5", "p1")
			w.WatchFrom("p1", "branch")
			w.Begin()
			w.Advance(time.Duration(60+seed%5) * time.Second)
			w.SetLink("n2", false)
			chat.Want(time.Duration(70+seed%12)*time.Second, "n3: "+say.Offline("n2")+" / *")
			w.SetLink("n2", true)
			chat.Want(15 * time.Second)
		})
	}
}

// Without a carrier, a server knows that the partner's silence is its own fault.
func TestLooseCable_inAPairBlamesNoPartner(t *testing.T) {
	for victim, partner := range map[string]string{"n1": "n2", "n2": "n1"} {
		withPhone(t, sim.Options{Agents: 2}, func(w *sim.World, p *sim.Service) {
			for i := range 20 {
				w.SetLink(victim, i%2 == 1)
				w.Advance(13 * time.Second)
			}
			p.Want(time.Minute, partner+": "+victim+" keeps "+diagnosis.GoingOffline+" / *")
		})
	}
}

func TestFailingSwitch_isToldInAPair(t *testing.T) {
	withPhone(t, sim.Options{Agents: 2}, func(w *sim.World, p *sim.Service) {
		for i := range 12 {
			w.SetLink("n1", i%2 == 1)
			w.SetLink("n2", i%2 == 1)
			w.Advance(13 * time.Second)
		}
		p.TakeSome(time.Minute)
	})
}
