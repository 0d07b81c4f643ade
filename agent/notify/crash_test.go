package notify_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
)

// withHealthPhone is like withPhone for agents that report crashes and loss. Its phone reminds every 10 minutes.
func withHealthPhone(t *testing.T, agents int, test func(w *sim.World, p *sim.Service)) {
	sim.Run(t, sim.Options{Agents: agents}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone", Repeat: 10 * time.Minute})
		reportHealth(w)
		w.Begin()
		test(w, p)
	})
}

// crashBriefly lets a server crash and return before any agent has noticed.
func crashBriefly(w *sim.World, name string) {
	w.PowerOff(name)
	w.PowerOn(name)
}

// incidentsOf returns the texts that PagerDuty would get for messages.
func incidentsOf(t *testing.T, all []sim.Arrival) (texts []string) {
	for _, d := range all {
		for _, text := range d.TextsFor(incidentTarget(t)) {
			texts = append(texts, fmt.Sprintf("%s: %s, again: %v", text.Severity, text.Title, text.Escalates))
		}
	}
	return texts
}

func wantIncidents(t *testing.T, all []sim.Arrival, want ...string) {
	t.Helper()
	if got := incidentsOf(t, all); !slices.Equal(got, want) {
		t.Errorf("the incidents get %q, want %q", got, want)
	}
}

// wantSilentEnd advances the clock, and expects one message that only scripts and incident services get.
func wantSilentEnd(t *testing.T, p *sim.Service, within time.Duration, events string) {
	t.Helper()
	all := p.TakeAll(within)
	if len(all) != 1 || all[0].Title != "" || sim.EventsText(all[0].Events...) != events {
		t.Errorf("%s got %q, want one message with %q and without a title", p.Name, all, events)
	}
	wantIncidents(t, all, "ok: The problem has ended, again: false")
}

func TestCrash_endsTheOutage(t *testing.T) {
	withHealthPhone(t, 4, func(w *sim.World, p *sim.Service) {
		w.PowerOff("n4")
		p.Want(4*time.Minute+5*time.Second, "n1: "+say.Offline("n4")+" / *")
		w.PowerOn("n4")
		all := p.Want(time.Minute, "n1: "+say.Crashed.Headline("n4")+" / "+say.Crashed.Sentence()+
			" at 00:00 UTC, back after 4 min. / "+
			say.Crashed.Advice("n4")+" / All 4 online.")
		if got := sim.EventsText(all[0].Events...); got != "n4 UNEXPECTED_REBOOT raised, n4 rebooted" {
			t.Errorf("the script gets %s, want the crash and then the reboot of n4", got)
		}
		wantIncidents(t, all, "warning: "+say.Crashed.Headline("n4")+", again: false",
			"ok: "+say.Crashed.Headline("n4")+", again: false")
		wantSilentEnd(t, p, time.Hour, "n4 UNEXPECTED_REBOOT cleared")
	})
}

// The crashed server is on duty again when it returns, but another agent has sent the alarm.
func TestCrash_ofTheAgentOnDuty(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"}, "n2", "n3", "n4")
		reportHealth(w)
		w.Begin()
		w.PowerOff("n2")
		p.Want(2*time.Minute, "n3: "+say.Offline("n2")+" / *")
		w.PowerOn("n2")
		p.Want(2*time.Minute, "n3: "+say.Crashed.Headline("n2")+" / *")
		crashBriefly(w, "n5")
		p.Want(2*time.Minute, "n2: "+say.Crashed.Headline("n5")+" / *")
	})
}

func TestCrash_eachIsSentOnce(t *testing.T) {
	withHealthPhone(t, 5, func(w *sim.World, p *sim.Service) {
		crashBriefly(w, "n4")
		all := p.Want(2*time.Minute, "n1: "+say.Crashed.Headline("n4")+" / *")
		crashBriefly(w, "n4")
		all = append(all, p.Want(2*time.Minute, "n1: "+say.Crashed.Headline("n4")+" / "+say.Crashed.Sentence()+" at 00:02*")...)
		wantIncidents(t, all[:1], "warning: "+say.Crashed.Headline("n4")+", again: false",
			"ok: "+say.Crashed.Headline("n4")+", again: false")
		wantIncidents(t, all[1:], "warning: "+say.Crashed.Headline("n4")+", again: true",
			"ok: "+say.Crashed.Headline("n4")+", again: false")

		w.Stop("n4", awa.StopReboot)
		crashBriefly(w, "n4")
		p.Want(2 * time.Minute)
		w.Kill("n1")
		p.Want(2*time.Minute, "n5: "+say.Offline("n1")+" / * --until-online / 4 of 5 online.")
	})
}

func TestCrash_hidesNoProblem(t *testing.T) {
	withHealthPhone(t, 4, func(w *sim.World, p *sim.Service) {
		w.SetCheck("n4", awa.CheckCritical)
		crashBriefly(w, "n4")
		p.Want(time.Minute, "n1: "+say.Check("raid", awa.CheckCritical).Headline("n4")+" / * / "+say.Crashed.Headline("n4")+": *")
		w.SetCheck("n4", awa.CheckOK)
		p.Want(time.Minute, "n1: "+say.Check("raid", awa.CheckCritical).End("n4")+" after * / All 4 online.")
		w.Hang("n4")
		p.Want(time.Minute, "n1: "+say.Offline("n4")+" / *")
		w.Resume("n4")
		p.Want(2*time.Minute, "n1: "+say.Back("n4")+" after * / All 4 online.")
		w.ReportLoss("n4", sim.LossyLink)
		p.Want(time.Minute, "n1: "+say.LosesPackets.Headline("n4")+" / *")
	})
}

func TestCrash_incidentEndsWhileTheNodeIsDead(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"})
		reportHealth(w)
		w.Begin()
		crashBriefly(w, "n3")
		p.Want(time.Minute, "n1: "+say.Crashed.Headline("n3")+" / *")
		w.PowerOff("n3")
		p.Want(time.Minute, "n1: "+say.Offline("n3")+" / *")
		wantSilentEnd(t, p, time.Hour, "n3 UNEXPECTED_REBOOT cleared")
	})
}

func TestCrash_rack(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 9}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"})
		rack := w.Names()[5:]
		w.Label("rack", "r7", rack...)
		reportHealth(w)
		w.Begin()
		w.PowerOff(rack...)
		p.Want(3*time.Minute, "n1: "+say.Offline("All 4 nodes of rack=r7")+" / *")
		for _, s := range rack {
			w.PowerOn(s)
			w.Advance(2 * time.Second)
		}
		p.Want(2*time.Minute, "n1: "+say.Crashed.Headline("All 4 nodes of rack=r7")+" / "+
			say.Crashed.Sentence()+" at 00:00 UTC, back within 3 min. / Nodes: n6-n9. / On *: power, hypervisor. / All 9 online.")
	})
}

func TestCrash_maintenance(t *testing.T) {
	withHealthPhone(t, 3, func(w *sim.World, p *sim.Service) {
		w.Maintain("n3", time.Minute)
		crashBriefly(w, "n3")
		p.Want(3 * time.Minute)
		crashBriefly(w, "n3")
		p.Want(time.Minute, "n1: "+say.Crashed.Headline("n3")+" / *")
		w.Maintain("n3", time.Minute)
		wantSilentEnd(t, p, 3*time.Minute, "n3 UNEXPECTED_REBOOT cleared")
	})
}

func TestCrash_options(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		pager := w.AddChannel(sim.Channel{Name: "pager", Routes: config.Routes{{CriticalOnly: true}}})
		patient := w.AddChannel(sim.Channel{Name: "patient", After: 10 * time.Minute})
		reportHealth(w)
		w.Begin()
		w.PowerOff("n3")
		pager.Want(time.Minute, "n1: "+say.Offline("n3")+" / *")
		w.PowerOn("n3")
		all := pager.Want(time.Minute,
			"n1: "+say.Crashed.Headline("n3")+" / "+say.Crashed.Sentence()+" * / "+say.Crashed.Advice("n3")+" / All 3 online.")
		wantIncidents(t, all, "ok: "+say.Crashed.Headline("n3")+", again: false")
		all = patient.Want(0, "n1: "+say.Crashed.Headline("n3")+" / *")
		noEnds := targets(t, `{"url": "ntfy://ntfy.example/ops", "resolved": false}`)[0]
		if texts := all[0].TextsFor(noEnds); len(texts) != 1 {
			t.Errorf("a URL without ends gets %v, want one text", texts)
		}
		crashBriefly(w, "n3")
		pager.Want(time.Minute)
		w.Hang("n3")
		pager.Want(time.Minute, "n1: "+say.Offline("n3")+" / *")
		w.Resume("n3")
		pager.Want(6*time.Minute, "n1: "+say.Flapping.End("n3")+" / *")
	})
}

// Each message of the agent on duty names the previous crash as open. That must not restart the wait of the others.
func TestCrash_unseenByABusySender(t *testing.T) {
	withHealthPhone(t, 5, func(w *sim.World, p *sim.Service) {
		crashBriefly(w, "n4")
		p.Want(time.Minute, "n1: "+say.Crashed.Headline("n4")+" / *")
		w.Block("n1", "n4", true)
		w.Advance(time.Minute)
		crashBriefly(w, "n4")
		p.Take(0)
		for _, name := range []string{"n1", "n2", "n3", "n5"} {
			w.SetCheck(name, awa.CheckWarning)
			w.Advance(14 * time.Second)
		}
		isCrash := func(d sim.Arrival) bool {
			return strings.Contains(sim.EventsText(d.Events...), "n4 UNEXPECTED_REBOOT raised")
		}
		if !slices.ContainsFunc(p.TakeSome(0), isCrash) {
			t.Error("the second crash was not sent within a minute")
		}
	})
}
