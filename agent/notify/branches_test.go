package notify_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

func sendersOf(all []sim.Arrival) string {
	var names []string
	for _, a := range all {
		names = append(names, a.Agent)
	}
	slices.Sort(names)
	return fmt.Sprint(names)
}

// n1 and n2 are the head office, and n3 to n8 are outbound-only.
func TestBranches_deadHeadOffice(t *testing.T) {
	testaid.Slow(t)
	for name, test := range map[string]struct {
		isShared bool
		prepare  func(w *sim.World)
		dead     []string
		want     string
	}{
		"three speak for all":  {true, func(*sim.World) {}, nil, "[n3 n4 n5]"},
		"a channel in files":   {false, func(*sim.World) {}, nil, "[n3 n4 n5 n6 n7 n8]"},
		"not one that is dead": {true, func(w *sim.World) { w.PowerOff("n4") }, nil, "[n3 n5 n6]"},
		"not one that can't reach it": {true, func(w *sim.World) {
			w.SetService("phone", sim.IsOutOfReach, "n3")
			w.Kill("n3")
			w.Start("n3")
		}, nil, "[n4 n5 n6]"},
		"not one in the office": {true, func(w *sim.World) { w.Label("site", "hq", "n1", "n2", "n3") }, []string{"n3"},
			"[n4 n5 n6]"},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Agents: 8, OutboundOnly: 6}, func(w *sim.World) {
				p := w.AddChannel(sim.Channel{Name: "phone", IsShared: test.isShared})
				w.Begin()
				test.prepare(w)
				p.Take(90 * time.Second)
				w.PowerOff(append(test.dead, "n1", "n2")...)
				if got := p.Take(3 * time.Minute); sendersOf(got) != test.want {
					t.Errorf("the messages are %v, want one from each of %s", got, test.want)
				}
			})
		})
	}
}

func TestBranches_spareOnesFollowFarApart(t *testing.T) {
	testaid.Slow(t)
	sim.Run(t, sim.Options{Agents: 6, OutboundOnly: 5}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone", IsShared: true})
		w.Begin()
		p.Want(time.Minute)
		w.PowerOff("n1")
		w.SetService("phone", sim.IsOutOfReach, "n2", "n3", "n4") // their route led through the head office
		p.Want(14 * time.Minute)
		p.Want(3*time.Minute, "n5: n1 is offline*")
		p.Want(12 * time.Minute)
		p.Want(3*time.Minute, "n6: n1 is offline*")
	})
}

func TestBranches_onlyTheyHaveAWay(t *testing.T) {
	testaid.Slow(t)
	behindFirewall(t, sim.Options{Agents: 6, OutboundOnly: 4}, []string{"n1", "n2", "n3"}, func(w *sim.World, p *sim.Service) {
		w.Kill("n2")
		p.Want(soon, "n4: n2 is offline*")
		p.Want(20 * time.Minute)
		wantTrouble(w, false, "n1", "n3", "n4", "n5", "n6")
	})
}

func TestBranches_spareOneTellsItsOwnProblem(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5, OutboundOnly: 4}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone", IsShared: true})
		w.SetCheck("n5", awa.CheckOK)
		w.Begin()
		p.Want(time.Minute)
		w.PowerOff("n1")
		p.Take(2 * time.Minute)
		w.SetCheck("n5", awa.CheckCritical)
		p.Want(soon, "n5: *raid*")
	})
}

func TestSharedChannel_oneDeathIsOneMessage(t *testing.T) {
	testaid.Slow(t)
	sim.Run(t, sim.Options{Agents: 30, OutboundOnly: 5}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone", IsShared: true})
		w.Begin()
		p.Want(30 * time.Second)
		for _, name := range []string{"n17", "n1"} {
			w.PowerOff(name)
			p.Want(70*time.Second, "*"+name+" is offline*")
		}
	})
}
