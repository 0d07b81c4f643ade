package notify_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

func TestPlannedReboot_hidesNoOtherDeath(t *testing.T) {
	withPhone(t, sim.Options{Agents: 2, Pings: 1}, func(w *sim.World, p *sim.Service) {
		w.Stop("n1", awa.StopReboot)
		w.PowerOff("n1", "n2")
		p.Want(time.Minute)
		w.PowerOn("n1")
		p.Want(5 * time.Minute)
		p.Want(soon, "n1: "+say.Offline("n2")+" / *")
	})
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.Stop("n1", awa.StopReboot)
		w.PowerOff("n1", "n2")
		p.Want(soon, "n3: "+say.Offline("n2")+" / *")
	})
}

func TestTemporaryNode_onlyItsShutdownIsQuiet(t *testing.T) {
	testaid.Slow(t)
	withPhone(t, sim.Options{Agents: 5}, func(w *sim.World, p *sim.Service) {
		w.MakeTemporary("n4")
		w.MakeTemporary("n5")
		p.Want(time.Minute)
		w.Stop("n4", awa.StopShutdown)
		w.PowerOff("n4")
		p.Want(time.Hour)
		w.PowerOff("n5")
		p.Want(soon, "n1: "+say.Offline("n5")+" / *")
	})
}

func TestNewOutage_duringAnOpenAlarmIsNews(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		for _, online := range []time.Duration{2 * time.Minute, 4 * time.Minute} {
			w.PowerOff("n3")
			w.Advance(time.Minute)
			w.PowerOn("n3")
			w.Advance(online)
		}
		p.Want(0, "n1: "+say.Offline("n3")+" / *", "n1: "+say.Back("n3")+" *", "n1: "+say.Offline("n3")+" / *")
		w.PowerOff("n3")
		alarm := p.Want(150*time.Second, "n1: "+say.Offline("n3")+" / * Since 00:08 UTC. / *")[0]
		if !alarm.Incidents()[0].Escalates {
			t.Errorf("%q would only be added to the open incident, want it to alert", alarm)
		}
		p.Want(time.Hour)
	})
}

func TestPlannedReboots_repeatNoOpenAlarm(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World, p *sim.Service) {
		w.PowerOff("n2")
		p.Want(2*time.Minute, "n1: "+say.Offline("n2")+" / *")
		for _, name := range []string{"n1", "n3"} {
			w.Stop(name, awa.StopReboot)
			w.PowerOff(name)
			p.Want(time.Minute)
			w.PowerOn(name)
			p.Want(30 * time.Second)
		}
		p.Want(5 * time.Minute)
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
		p.Want(time.Minute, "n1: "+say.Offline("n3")+" / * / As a result: "+say.NotChecked("p1")+". / *")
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
		p.Want(5*time.Minute, "n1: "+say.Offline("n3")+" / *", "n1: "+say.Back("n3")+" after *",
			"n1: "+say.Offline("n3")+" / * / This has happened before, so the alarm ends only after 5 min without it. / *",
			"n1: "+say.Flapping.End("n3")+" / *")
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
