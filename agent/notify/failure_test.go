package notify_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// Stories about channels that fail.

func TestFailure_newProblemIsTriedAtOnce(t *testing.T) {
	testaid.Slow(t)
	withPhone(t, sim.Options{Agents: 3, Ports: 2, TCPInterval: everySweep}, func(w *sim.World, p *sim.Service) {
		w.SetService(p.Name, sim.Refuses)
		w.PowerOff("t1")
		p.Want(time.Hour)
		if p.Attempts() < 15 || p.Attempts() > 20 || w.Dispatcher("n1").Trouble() != "refused" {
			t.Errorf("%d attempts in an hour, and the trouble is %q; want 15 to 20, and the refusal",
				p.Attempts(), w.Dispatcher("n1").Trouble())
		}
		w.SetService(p.Name, sim.Accepts)
		w.Kill("t2")
		all := p.TakeSome(soon)
		if text := sim.EventsText(all[len(all)-1].Open...); text != "t1 offline, t2 offline" {
			t.Errorf("the last message has %q open, want t1 and t2 offline", text)
		}
	})
}

func TestFailure_workingURLIsTold(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Ports: 1}, func(w *sim.World) {
		working := w.AddChannel(sim.Channel{Name: "working"})
		broken := w.AddChannel(sim.Channel{Name: "broken"})
		w.SetService(broken.Name, sim.Refuses)
		w.Begin()
		w.PowerOff("t1")
		working.Want(80*time.Second, "n1: "+say.Offline("t1")+" / *",
			"n1: "+say.Of(awa.NotNotified).Headline("n1")+" / * / On n1, run awa-agent doctor --notify / *")
		w.PowerOn("t1")
		working.Want(time.Minute, "n1: "+say.Back("t1")+" after * / Still open: "+say.Of(awa.NotNotified).Headline("n1")+". / *")
		w.SetService(broken.Name, sim.Accepts)
		broken.Want(6*time.Minute, "n1: "+say.NoAnswer.Past("t1")+" for * / All 4 online.")
		working.Want(0, "n1: "+say.Of(awa.NotNotified).End("n1")+" after *")
	})
}

// A reload, as by notify add, must not end the warning about a channel that still fails.
func TestFailure_outlastsAReload(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Ports: 1}, func(w *sim.World) {
		working := w.AddChannel(sim.Channel{Name: "working"})
		broken := w.AddChannel(sim.Channel{Name: "broken"})
		w.SetService(broken.Name, sim.Refuses)
		w.Begin()
		w.PowerOff("t1")
		working.Want(80*time.Second, "n1: "+say.Offline("t1")+" / *", "n1: "+say.Of(awa.NotNotified).Headline("n1")+" / *")
		w.Reload("n1")
		w.Advance(time.Second)
		if w.Dispatcher("n1").Trouble() == "" {
			t.Error("after the reload, n1 knows of no failing channel")
		}
		working.Want(3 * time.Minute)
	})
}

// A script that is missing or fails on the leader is run by the next agent.
func TestFailure_scriptOfTheLeader(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Ports: 1}, func(w *sim.World) {
		missing := w.AddChannel(sim.Channel{Name: "missing", IsScript: true})
		w.SetService(missing.Name, sim.IsMissing, "n1")
		w.Begin()
		w.PowerOff("t1")
		missing.Want(time.Minute, "n2: "+say.Of(awa.NotNotified).Headline("n1")+" / *", "n2: "+say.Offline("t1")+" / *")
	})
	sim.Run(t, sim.Options{Agents: 3, Ports: 1}, func(w *sim.World) {
		broken := w.AddChannel(sim.Channel{Name: "broken", IsScript: true})
		w.SetService(broken.Name, sim.Refuses, "n1")
		w.Begin()
		w.PowerOff("t1")
		if first := broken.TakeSome(90 * time.Second)[0]; first.Agent != "n2" || first.Title != say.Offline("t1") {
			t.Errorf("the first message is %+v, want the alarm about t1 from n2", first.Message)
		}
	})
}
