package notify_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// forbidPing sets whether all agents lack the permission to send ping.
func forbidPing(w *sim.World, forbidden bool) {
	for _, name := range w.Names() {
		if strings.HasPrefix(name, "n") {
			w.ForbidPing(name, forbidden)
		}
	}
}

func TestNotChecked_isOneMessageWithAnEnd(t *testing.T) {
	testaid.Slow(t)
	withPhone(t, sim.Options{Agents: 2, Pings: 1000}, func(w *sim.World, p *sim.Service) {
		forbidPing(w, true)
		alarm := p.Want(80*time.Second,
			"n1: "+say.NotChecked("p1-p1000")+" / n1 can't send ping: permission denied. Since 00:00 UTC. / "+
				"On n1, run awa-agent doctor / 2 of 1002 online.")
		e := alarm[0].Events[0]
		if e.Kind != awa.EventRaised || e.Code != "NOT_CHECKED" || e.Verdict != "" ||
			e.Severity != awa.SeverityWarning {
			t.Errorf("the script gets %+v, want NOT_CHECKED raised as a warning without a verdict", e)
		}
		forbidPing(w, false)
		p.Want(time.Minute, "n1: "+say.Of(diagnosis.CantPing).End("p1-p1000")+"* / All 1002 online.")
	})
}

func TestNotChecked_keepsTheAlarmOfTheNode(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World, p *sim.Service) {
		w.PowerOff("p1")
		p.Want(2*time.Minute, "n1: "+say.Offline("p1")+" / *")
		forbidPing(w, true)
		alarm := p.Want(2*time.Minute, "n1: "+say.NotChecked("p1")+" / * / 3 of 4 online.")
		if !slices.ContainsFunc(alarm[0].Open, func(e notify.Event) bool { return e.Verdict == awa.Offline }) {
			t.Errorf("the node's alarm is not open: %s", sim.EventsText(alarm[0].Open...))
		}
		forbidPing(w, false)
		p.Want(2*time.Minute, "n1: "+say.Of(diagnosis.CantPing).End("p1")+" after * / Still open: "+say.NoAnswer.Line("p1")+"*")

		forbidPing(w, true)
		w.PowerOn("p1")
		p.Want(2*time.Minute, "n1: "+say.NotChecked("p1")+" / *")
		forbidPing(w, false) // no agent saw when it returned, so the outage has no duration
		p.Want(6*time.Minute, "n1: "+say.Back("p1")+" / All 4 online.", "n1: "+say.Of(diagnosis.CantPing).End("p1")+" after *")
	})
}

func TestNotChecked_endsWithMaintenanceOrRemoval(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World, p *sim.Service) {
		forbidPing(w, true)
		p.Want(time.Minute, "n1: "+say.NotChecked("p1")+" / *")
		w.Maintain("p1", 2*time.Minute)
		p.Want(time.Minute, "n1: p1 is under maintenance / *")
		p.Want(2*time.Minute, "n1: "+say.NotChecked("p1")+" / *")
		w.SetListed("p1", false)
		p.Want(time.Minute, "n1: p1 was removed from the node list / All 3 online.")
	})
}

func TestAlarm_pingComesAndGoes(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.DropTCP("n3", true)
		w.Kill("n3")
		p.Want(time.Minute, "n1: "+say.Offline("n3")+" / "+say.Of(diagnosis.OnlyPing).Sentence()+". Since 00:00 UTC. / "+
			"Address: 10.0.0.3. / "+say.Of(diagnosis.OnlyPing).Advice("n3")+". / *")
		w.DropPing("n3", true)
		p.Want(time.Minute, "n1: "+say.Offline("n3")+" / "+say.NoAnswer.Sentence()+", *")
		for _, drops := range []bool{false, true, false, true} {
			w.DropPing("n3", drops)
			p.Want(30 * time.Second)
		}
	})
}

// The node may have been back while it was not checked, so its outage has no duration.
func TestNotChecked_interruptsAnOutage(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World, p *sim.Service) {
		w.PowerOff("p1")
		p.Want(2*time.Minute, "n1: "+say.Offline("p1")+" / *")
		forbidPing(w, true)
		p.Want(2*time.Minute, "n1: "+say.NotChecked("p1")+" / *")
		forbidPing(w, false)
		p.Want(2*time.Minute, "n1: "+say.Of(diagnosis.CantPing).End("p1")+" after *")
		w.PowerOn("p1")
		p.Want(soon, "n1: "+say.Back("p1")+" / All 4 online.")
	})
}

func TestAlarm_failingCheckIsRemoved(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.SetCheck("n2", awa.CheckCritical)
		p.Want(time.Minute, "n1: "+say.Check("raid", awa.CheckCritical).Headline("n2")+" / *")
		w.SetCheck("n2", "")
		p.Want(time.Minute, "n1: "+say.CheckRemoved("raid", "n2")+" / All 3 online.")
	})
}
