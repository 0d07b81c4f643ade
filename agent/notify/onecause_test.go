package notify_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// Both sides of a cut use one incident, which the maintenance of the unplugged server ends.
func TestCutOff_isOneIncident(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Pings: 10}, func(w *sim.World, p *sim.Service) {
		cut(w, true, "n3")
		all := p.TakeSome(time.Minute)
		w.PowerOff("n3")
		w.Maintain("n3", time.Hour)
		incidents := map[string]awa.Severity{}
		for _, m := range append(all, p.TakeSome(time.Minute)...) {
			for _, text := range m.Incidents() {
				incidents[text.Incident] = text.Severity
			}
		}
		if len(all) != 2 || len(incidents) != 1 || incidents[all[0].Incidents()[0].Incident] != awa.SeverityOK {
			t.Errorf("the alarms %q leave the incidents %v, want one that has ended", all, incidents)
		}
	})
}

func TestCutOff_lastSurvivorWakesTheRightPeople(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 2}, func(w *sim.World) {
		route := func(team string) notify.Routes {
			return notify.Routes{{Labels: map[string]string{"team": team}, CriticalOnly: true}}
		}
		w.Label("team", "db", "p1")
		w.Label("team", "web", "p2")
		db := w.AddChannel(sim.Channel{Name: "db", Routes: route("db")})
		web := w.AddChannel(sim.Channel{Name: "web", Routes: route("web")})
		w.Begin()
		w.PowerOff("n1", "n2", "p1")
		db.Want(5*time.Minute, "n3: p1 is offline / No answer, though n3 itself may be cut off. *")
		web.Want(0)
		w.PowerOff("p2") // a later death has another cause
		web.Want(time.Minute, "n3: p2 is offline / *")
	})
}

func TestCutOff_deathBehindItIsNews(t *testing.T) {
	withPhone(t, sim.Options{Agents: 1, Pings: 5}, func(w *sim.World, p *sim.Service) {
		w.PowerOff(w.Names()[1:]...)
		p.Want(time.Minute, "n1: n1 can't reach any of the other 5 nodes / *")
		w.PowerOn("p1", "p2", "p3", "p5")
		p.Want(70*time.Second, "n1: p4 is offline / * / p1-p3 and p5 are reachable again after *")
	})
}

// An old death doesn't make the planned absence of the other agent look like a cut.
func TestCutOff_notByPlannedWork(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Pings: 2}, func(w *sim.World, p *sim.Service) {
		w.PowerOff("n3", "p1", "p2")
		p.Want(2*time.Minute, "n1: n3, p1 and p2 are offline / *")
		w.Stop("n2", awa.StopReboot)
		w.PowerOff("n2")
		p.Want(10 * time.Minute)
	})
}

func TestExplained_sharesTheMaintenance(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
		w.Label("site", "b", "n3")
		w.WatchFrom("p1", "b")
		p := w.AddChannel(sim.Channel{Name: "phone"})
		w.Begin()
		w.Maintain("n3", 5*time.Minute)
		w.PowerOff("n3")
		p.Want(290 * time.Second)
		p.Want(time.Minute, "n1: n3 is offline / * / As a result: p1 is not checked. / *")
	})
}

// The first server to return has missed the other's goodbye, and gives it a little time to boot.
func TestAlarm_afterRebootOfAll(t *testing.T) {
	withPhone(t, sim.Options{Agents: 2, Pings: 1}, func(w *sim.World, p *sim.Service) {
		for _, name := range []string{"n1", "n2"} {
			w.Stop(name, awa.StopReboot)
			w.PowerOff(name)
		}
		p.Want(time.Minute)
		w.PowerOn("n1")
		p.Want(40 * time.Second)
		w.PowerOn("n2")
		p.Want(2 * time.Minute)
	})
}

// A port that has refused once during a boot is left alone for a while. That result starts no alarm.
func TestAlarm_notFromAnOldResult(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 1, Ports: 2}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone", After: time.Minute})
		w.Begin()
		w.PowerOff("t1")
		p.Want(50 * time.Second)
		w.PowerOn("t1")
		w.Kill("t1")
		p.Want(8 * time.Second)
		w.Start("t1")
		p.Want(2 * time.Minute)
	})
}

func TestAlarm_thatComesBackStaysOpen(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		for range 10 {
			w.SetLink("n3", false)
			w.Advance(50 * time.Second)
			w.SetLink("n3", true)
			w.Advance(70 * time.Second)
		}
		p.Want(5*time.Minute, "n1: n3 is offline / *", "n1: n3 is back after *",
			"n1: n3 is offline / * / This has happened before, so the alarm ends only after 5 min without it. / *",
			"n1: n3 has been stable for 5 min / *")
	})
}

// A server without an agent reboots, and its port refuses before and after. An alarm may only just miss its return.
func TestAlarm_notFromAnOldRefusal(t *testing.T) {
	testaid.Slow(t)
	for seed := range uint64(testaid.Seeds(t, 200)) {
		random := rand.New(rand.NewPCG(seed, 1))
		sim.Run(t, sim.Options{Agents: 1 + random.IntN(5), Ports: 1, Pings: 1, Seed: seed}, func(w *sim.World) {
			wait := func(least, most int) { w.Advance(time.Duration(least+random.IntN(most-least)) * time.Second) }
			p := w.AddChannel(sim.Channel{Name: "phone"})
			w.Begin()
			wait(0, 30)
			w.Kill("t1")
			wait(0, 8)
			w.SetLink("t1", false)
			wait(15, 35)
			w.SetLink("t1", true)
			wait(2, 12)
			w.Start("t1")
			opened := time.Now()
			for _, a := range p.Take(40 * time.Second) {
				if late := a.Arrived.Sub(opened); late > 6*time.Second && strings.Contains(a.Body, "port closed") {
					t.Errorf("%v after the port has opened, the phone gets %q", late, a)
				}
			}
		})
	}
}
