package notify_test

import (
	"testing"
	"time"

	"are-we-alive/test/support/sim"
)

// behindFirewall runs a test in a world whose agents all have one notify URL, and in which the named ones can't reach it.
func behindFirewall(t *testing.T, o sim.Options, walled []string, test func(w *sim.World, p *sim.Service)) {
	t.Helper()
	sim.Run(t, o, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone", IsShared: true})
		w.SetService("phone", sim.IsOutOfReach, walled...)
		w.Begin()
		p.Want(time.Minute)
		test(w, p)
	})
}

func wantTrouble(w *sim.World, want bool, agents ...string) {
	w.T().Helper()
	for _, name := range agents {
		if trouble := w.Dispatcher(name).Trouble(); (trouble != "") != want {
			w.T().Errorf("%s has the trouble %q, want NOT_NOTIFIED: %t", name, trouble, want)
		}
	}
}

func TestReachability_agentWithoutItGoesLast(t *testing.T) {
	for name, o := range map[string]sim.Options{"ordinary": {Agents: 4}, "outbound-only": {Agents: 4, OutboundOnly: 1}} {
		t.Run(name, func(t *testing.T) {
			behindFirewall(t, o, []string{"n1", "n2", "n3"}, func(w *sim.World, p *sim.Service) {
				w.Kill("n2")
				p.Want(soon, "n4: n2 is offline*")
				p.Want(3 * time.Minute)
				wantTrouble(w, false, "n1", "n3", "n4")
				w.Start("n2")
				p.Want(2*time.Minute, "n4: n2 is back*")
			})
		})
	}
}

func TestReachability_noneForAMinuteWarns(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"})
		w.SetService("phone", sim.IsOutOfReach)
		w.Begin()
		w.Advance(45 * time.Second)
		wantTrouble(w, false, w.Names()...)
		w.Advance(30 * time.Second)
		wantTrouble(w, true, w.Names()...)
		w.Advance(20 * time.Minute)
		w.SetService("phone", sim.Accepts, "n3")
		p.Want(50 * time.Second)
		wantTrouble(w, false, w.Names()...)
		p.Want(5 * time.Minute) // the warning is over before it could arrive
	})
}

func TestReachability_theOnlyOneDies(t *testing.T) {
	behindFirewall(t, sim.Options{Agents: 3}, []string{"n1", "n2"}, func(w *sim.World, p *sim.Service) {
		w.PowerOff("n3")
		p.Want(75 * time.Second)
		wantTrouble(w, true, "n1", "n2")
		w.SetService("phone", sim.Accepts, "n2")
		p.Want(time.Minute, "*n3 is offline*")
		p.Want(time.Minute)
		wantTrouble(w, false, "n1", "n2")
	})
}

// After an uplink's outage, the service can return a moment before the servers behind that uplink do.
func TestReachability_awaitsNodesThatReturnWithIt(t *testing.T) {
	behindFirewall(t, sim.Options{Agents: 3}, nil, func(w *sim.World, p *sim.Service) {
		w.Advance(25 * time.Second)
		w.Kill("n3")
		w.Advance(15 * time.Second)
		w.SetService("phone", sim.Accepts)
		p.Want(2 * time.Second)
		wantTrouble(w, false, "n1", "n2") // their tests were waiting for the service
		p.Want(10 * time.Second)
		w.Start("n3")
		p.Want(time.Minute)
	})
}

// The warning about a failed alarm ends once another agent could deliver it, as after an uplink's outage.
func TestReachability_warningEndsWithItsReturn(t *testing.T) {
	behindFirewall(t, sim.Options{Agents: 3}, []string{"n1", "n2"}, func(w *sim.World, p *sim.Service) {
		w.Kill("n3")
		w.Advance(3 * time.Minute)
		wantTrouble(w, true, "n1", "n2")
		w.Start("n3")
		w.Advance(10 * time.Second)
		wantTrouble(w, false, w.Names()...)
		p.Want(time.Minute, "*n3 was offline*")
	})
}
