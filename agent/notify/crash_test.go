package notify

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// withHealthPhone is like withPhone for agents that report crashes and loss. Its phone reminds every 10 minutes.
func withHealthPhone(t *testing.T, agents int, test func(w *world, p phone)) {
	withWorld(t, agents, 0, func(w *world) {
		p := w.newPhone(service{options: options{repeat: 10 * time.Minute}})
		w.enableHealth()
		w.begin()
		test(w, p)
	})
}

// crashBriefly lets a server crash and return before any agent has noticed.
func (w *world) crashBriefly(s *server) {
	w.powerOff(s)
	w.powerOn(s)
}

// incidentsOf returns the texts that PagerDuty would get for messages.
func incidentsOf(all []arrival) (texts []string) {
	for _, d := range all {
		for _, text := range d.TextsFor(incidentTarget) {
			texts = append(texts, fmt.Sprintf("%s: %s, again: %v", text.Severity, text.Title, text.Escalates))
		}
	}
	return texts
}

func (p phone) wantIncidents(all []arrival, want ...string) {
	p.w.t.Helper()
	if got := incidentsOf(all); !slices.Equal(got, want) {
		p.w.t.Errorf("the incidents get %q, want %q", got, want)
	}
}

// wantSilentEnd advances the clock, and expects one message that only scripts and incident services get.
func (p phone) wantSilentEnd(within time.Duration, events string) {
	p.w.t.Helper()
	all := p.inboxAfter(within)
	if len(all) != 1 || all[0].Title != "" || eventsText(all[0].Events) != events {
		p.w.t.Fatalf("there are %d messages, want %q without a title", len(all), events)
	}
	p.wantIncidents(all, "ok: The problem has ended, again: false")
	p.inbox = nil
}

func TestCrash_endsTheOutage(t *testing.T) {
	withHealthPhone(t, 4, func(w *world, p phone) {
		w.powerOff(w.named("n4"))
		p.want(4*time.Minute+5*time.Second, "n1: n4 is offline / *")
		w.powerOn(w.named("n4"))
		all := p.want(time.Minute, "n1: n4 rebooted unexpectedly / Crash or power loss at 00:00, back after 4 min. / "+
			"On n4, run journalctl -b -1 -e / All 4 online.")
		if got := eventsText(all[0].Events); got != "n4 UNEXPECTED_REBOOT raised, n4 rebooted" {
			t.Errorf("the script gets %s", got)
		}
		p.wantIncidents(all, "warning: n4 rebooted unexpectedly, again: false", "ok: n4 rebooted unexpectedly, again: false")
		p.wantSilentEnd(time.Hour, "n4 UNEXPECTED_REBOOT cleared")
	})
}

// The crashed server is on duty again when it returns, but another agent has sent the alarm.
func TestCrash_ofTheAgentOnDuty(t *testing.T) {
	withWorld(t, 5, 0, func(w *world) {
		n2 := w.named("n2")
		p := w.newPhone(service{}, n2, w.named("n3"), w.named("n4"))
		w.enableHealth()
		w.begin()
		w.powerOff(n2)
		p.want(2*time.Minute, "n3: n2 is offline / *")
		w.powerOn(n2)
		p.want(2*time.Minute, "n3: n2 rebooted unexpectedly / *")
		w.crashBriefly(w.named("n5"))
		p.want(2*time.Minute, "n2: n5 rebooted unexpectedly / *")
	})
}

func TestCrash_eachIsSentOnce(t *testing.T) {
	withHealthPhone(t, 5, func(w *world, p phone) {
		n4 := w.named("n4")
		w.crashBriefly(n4)
		all := p.want(2*time.Minute, "n1: n4 rebooted unexpectedly / *")
		w.crashBriefly(n4)
		all = append(all, p.want(2*time.Minute, "n1: n4 rebooted unexpectedly / Crash or power loss at 00:02*")...)
		p.wantIncidents(all[:1], "warning: n4 rebooted unexpectedly, again: false", "ok: n4 rebooted unexpectedly, again: false")
		p.wantIncidents(all[1:], "warning: n4 rebooted unexpectedly, again: true", "ok: n4 rebooted unexpectedly, again: false")

		w.stop(n4, awa.StopReboot)
		w.crashBriefly(n4)
		p.want(2 * time.Minute)
		w.kill(w.named("n1"))
		p.want(2*time.Minute, "n5: n1 is offline / * --until-online / 4 of 5 online.")
	})
}

func TestCrash_hidesNoProblem(t *testing.T) {
	withHealthPhone(t, 4, func(w *world, p phone) {
		n4 := w.named("n4")
		w.setCheck(n4, awa.CheckCritical)
		w.crashBriefly(n4)
		p.want(time.Minute, "n1: The raid check on n4 is critical / * / n4 rebooted unexpectedly: *")
		w.setCheck(n4, awa.CheckOK)
		p.want(time.Minute, "n1: The raid check on n4 is OK again after * / All 4 online.")
		w.hang(n4)
		p.want(time.Minute, "n1: n4 is offline / *")
		w.resume(n4)
		p.want(2*time.Minute, "n1: n4 is back after * / All 4 online.")
		w.setLoss(n4, true, nil)
		p.want(time.Minute, "n1: n4 is losing packets / *")
	})
}

func TestCrash_incidentEndsWhileTheNodeIsDead(t *testing.T) {
	withWorld(t, 3, 0, func(w *world) {
		p := w.newPhone(service{})
		w.enableHealth()
		w.begin()
		w.crashBriefly(w.named("n3"))
		p.want(time.Minute, "n1: n3 rebooted unexpectedly / *")
		w.powerOff(w.named("n3"))
		p.want(time.Minute, "n1: n3 is offline / *")
		p.wantSilentEnd(time.Hour, "n3 UNEXPECTED_REBOOT cleared")
	})
}

func TestCrash_rack(t *testing.T) {
	withWorld(t, 9, 0, func(w *world) {
		p := w.newPhone(service{})
		rack := w.servers[5:]
		for _, s := range rack {
			s.node.Labels = map[string]string{"rack": "r7"}
		}
		w.enableHealth()
		w.begin()
		for _, s := range rack {
			w.powerOff(s)
		}
		p.want(3*time.Minute, "n1: All 4 nodes of rack=r7 are offline / *")
		for _, s := range rack {
			w.powerOn(s)
			w.advance(2 * time.Second)
		}
		p.want(2*time.Minute, "n1: All 4 nodes of rack=r7 rebooted unexpectedly / "+
			"Crash or power loss at 00:00, back within 3 min. / Nodes: n6-n9. / On *: power, hypervisor. / All 9 online.")
	})
}

func TestCrash_maintenance(t *testing.T) {
	withHealthPhone(t, 3, func(w *world, p phone) {
		n3 := w.named("n3")
		w.maintain(n3, time.Minute)
		w.crashBriefly(n3)
		p.want(3 * time.Minute)
		w.crashBriefly(n3)
		p.want(time.Minute, "n1: n3 rebooted unexpectedly / *")
		w.maintain(n3, time.Minute)
		p.wantSilentEnd(3*time.Minute, "n3 UNEXPECTED_REBOOT cleared")
	})
}

func TestCrash_options(t *testing.T) {
	withWorld(t, 3, 0, func(w *world) {
		pager := w.newPhone(service{options: options{routes: Routes{{CriticalOnly: true}}}})
		patient := w.newPhone(service{options: options{after: 10 * time.Minute}})
		w.enableHealth()
		w.begin()
		n3 := w.named("n3")
		w.powerOff(n3)
		pager.want(time.Minute, "n1: n3 is offline / *")
		w.powerOn(n3)
		all := pager.want(time.Minute, "n1: n3 rebooted unexpectedly / Crash * / On n3, run journalctl -b -1 -e / All 3 online.")
		pager.wantIncidents(all, "ok: n3 rebooted unexpectedly, again: false")
		all = patient.want(0, "n1: n3 rebooted unexpectedly / *")
		if texts := all[0].TextsFor(Target{URL: chatTarget.URL}); len(texts) != 1 {
			t.Errorf("a URL without ends gets %v", texts)
		}
		w.crashBriefly(n3)
		pager.want(time.Minute)
		w.hang(n3)
		pager.want(time.Minute, "n1: n3 is offline / *")
		w.resume(n3)
		pager.want(time.Minute, "n1: n3 is back after *")
	})
}

func TestSituation_isUntold(t *testing.T) {
	key := subject{code: awa.UnexpectedReboot, name: "db1"}
	told := ledger{sent: map[subject]record{key: {Crash: &crashID{Boot: "a", Back: 1000}}}}
	for name, test := range map[string]struct {
		crash  crashID
		answer *awa.Self
		want   bool
	}{
		"the same, by a clock that is ahead": {crashID{"a", 1300}, &awa.Self{}, false},
		"another, by a clock that is behind": {crashID{"b", 900}, &awa.Self{}, true},
		"a later one, from an old answer":    {crashID{"b", 1030}, nil, true},
		"an earlier one, from an old answer": {crashID{"b", 900}, nil, false},
	} {
		s := situation{ledger: told, view: &view{nodes: map[string]*awa.NodeStatus{"db1": {Self: test.answer}}}}
		c := change{subject: key, observation: observation{state: raised, crash: test.crash}}
		if got := s.isUntold(c); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
		s.ledger = told.withSent([]record{s.recordOf(c, Event{Event: awa.Event{Node: key.name, Code: key.code},
			Severity: awa.SeverityWarning})}, time.Now())
		if s.isUntold(c) {
			t.Errorf("%s: it would be sent again and again", name)
		}
	}
}

// An agent that was out of touch names the node's previous crash as open, so its record is the newer one.
func TestLedger_keepsTheLatestCrash(t *testing.T) {
	e := Event{Event: awa.Event{Kind: awa.EventRaised, Node: "db1", Code: awa.UnexpectedReboot}, Severity: awa.SeverityWarning}
	second := record{Event: e, Stamp: 1, Crash: &crashID{Back: 2000}}
	first := record{Event: e, Stamp: 2, Crash: &crashID{Back: 1000}}
	for _, records := range [][]record{{first, second}, {second, first}} {
		got := ledger{}.withSent(records, time.Now()).sent[first.subject()]
		if got.Stamp != first.Stamp || got.Crash != second.Crash {
			t.Errorf("the ledger has the stamp %d and the crash %v", got.Stamp, got.Crash)
		}
	}
}
