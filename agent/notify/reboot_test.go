package notify_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
)

// reboot shuts servers down in this order, so that each has heard only the goodbyes of those before it.
func reboot(w *sim.World, names ...string) {
	w.Advance(time.Minute)
	for _, name := range names {
		w.Stop(name, awa.StopReboot)
		w.PowerOff(name)
	}
	w.Advance(30 * time.Second)
}

func TestReboot_ofAllPagesNobody(t *testing.T) {
	for _, agents := range []int{2, 3, 30} {
		withPhone(t, sim.Options{Agents: agents}, func(w *sim.World, p *sim.Service) {
			all := w.Names()
			reboot(w, all...)
			w.PowerOn(all[0])
			p.Want(2 * time.Minute)
			w.PowerOn(all[1 : agents-1]...)
			p.Want(2*time.Minute + 30*time.Second)
			w.PowerOn(all[agents-1])
			p.Want(10 * time.Minute)
		})
	}
}

func TestReboot_withALateVPNPagesNobody(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		setVPN := func(up bool) {
			setPathBlocked(w, "n3", "n1", !up)
			setPathBlocked(w, "n3", "n2", !up)
		}
		reboot(w, "n3")
		setVPN(false)
		w.PowerOn("n3")
		p.Want(4 * time.Minute)
		setVPN(true)
		p.Want(10 * time.Minute)
	})
}

func TestReboot_withoutARouteYetPagesNobody(t *testing.T) {
	withPhone(t, sim.Options{Agents: 2}, func(w *sim.World, p *sim.Service) {
		reboot(w, "n1", "n2")
		w.SetRoute("n2", false)
		w.PowerOn("n1")
		p.Want(4 * time.Minute)
		w.SetRoute("n2", true)
		w.PowerOn("n2")
		p.Want(10 * time.Minute)
	})
}

func TestReboot_holdsNothingElse(t *testing.T) {
	for name, c := range map[string]struct {
		play func(w *sim.World)
		dead string
	}{
		"a death after the first contact": {func(w *sim.World) {
			reboot(w, "n1", "n2", "n3")
			w.PowerOn("n1", "n2", "n3")
			w.Advance(15 * time.Second)
			w.PowerOff("n3")
		}, "n3"},
		"a device": {func(w *sim.World) {
			reboot(w, "n1", "n2", "n3")
			w.PowerOff("p1")
			w.PowerOn("n1", "n2")
		}, "p1"},
		"a death after a crash": {func(w *sim.World) {
			w.PowerOff("n1", "n2", "n3")
			w.Advance(time.Minute)
			w.PowerOn("n1", "n2")
		}, "n3"},
		"a death that another agent has seen": {func(w *sim.World) {
			reboot(w, "n1")
			w.PowerOff("n3")
			w.PowerOn("n1")
		}, "n3"},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
				p := w.AddChannel(sim.Channel{Name: "phone"}, "n1")
				w.NoteCrashes("n1")
				w.Begin()
				c.play(w)
				for _, m := range p.Take(time.Minute) {
					if m.Title == say.Offline(c.dead) {
						return
					}
				}
				t.Errorf("no message within a minute says that %s is offline", c.dead)
			})
		})
	}
}
