package notify_test

import (
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

func raidAlarm(state awa.CheckState) string {
	return "n*: " + say.Check("raid", state).Headline("n2") + " / *"
}

func TestSilence_hidesNoDeathAndNothingWorse(t *testing.T) {
	for _, agents := range []int{2, 5} {
		withPhone(t, sim.Options{Agents: agents}, func(w *sim.World, p *sim.Service) {
			const isSilenced = "n*: raid is silenced on n2 until *"
			w.SetCheck("n2", awa.CheckWarning)
			p.Want(soon, raidAlarm(awa.CheckWarning)+" awa-agent node maintain n2 --only raid --for 1d / *")
			w.Silence("n2", "CHECK:raid", time.Hour)
			p.Want(soon, isSilenced)
			p.Want(5 * time.Minute)

			w.PowerOff("n2")
			p.Want(time.Minute, "n*: "+say.Offline("n2")+" / *")
			w.PowerOn("n2")
			p.Want(2*time.Minute, "n*: "+say.Back("n2")+"*")

			w.SetCheck("n2", awa.CheckCritical)
			p.Want(soon, raidAlarm(awa.CheckCritical))
			w.Silence("n2", "CHECK:raid", 10*time.Minute)
			p.Want(9*time.Minute, isSilenced)
			p.Want(2*time.Minute, raidAlarm(awa.CheckCritical))
		})
	}
}

func TestSilence_inAdvanceIsQuiet(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.SetCheck("n2", awa.CheckOK)
		w.Silence("n2", "CHECK:raid", 10*time.Minute)
		w.SetCheck("n2", awa.CheckCritical)
		p.Want(5 * time.Minute)
		w.SetCheck("n2", awa.CheckOK)
		p.Want(10 * time.Minute)
	})
}

func TestSilence_closesTheProblemForAScript(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		script := w.AddChannel(sim.Channel{Name: "script", IsScript: true})
		w.Begin()
		w.SetCheck("n2", awa.CheckCritical)
		script.TakeSome(soon)
		w.Silence("n2", "CHECK:raid", time.Hour)
		m := script.TakeSome(soon)[0]
		if e := m.Events[0]; e.Code != "CHECK:raid" || e.Severity != awa.SeverityOK || e.Until.IsZero() || len(m.Open) > 0 {
			t.Errorf("the script gets %+v, want the end of the check's alarm", m)
		}
	})
}

// withMaintainedShop runs a test in which the last agents are under maintenance for 10 min, and have two channels.
func withMaintainedShop(t *testing.T, office, shop int, test func(w *sim.World, office []string, chat, pager *sim.Service)) {
	sim.Run(t, sim.Options{Agents: office + shop}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat"})
		pager := w.AddChannel(sim.Channel{Name: "pager", Routes: config.Routes{{CriticalOnly: true}}})
		w.Label("site", "office", w.Names()[:office]...)
		w.Label("site", "shop", w.Names()[office:]...)
		w.Begin()
		for _, name := range w.Names()[office:] {
			w.Maintain(name, 10*time.Minute)
		}
		w.Advance(10 * time.Second)
		test(w, w.Names()[:office], chat, pager)
	})
}

func TestMaintainedSite_pagesNobodyWhenItsLineIsCut(t *testing.T) {
	testaid.Slow(t)
	for office, shop := range map[int]int{3: 2, 2: 4, 25: 5} {
		withMaintainedShop(t, office, shop, func(w *sim.World, _ []string, chat, pager *sim.Service) {
			w.CutSites(true)
			warning := chat.Want(2*time.Minute, "n*: * offline / * maintenance of *")[0]
			if severity := warning.Events[0].Severity; severity != awa.SeverityWarning {
				t.Errorf("the chat's alarm is %s, want a warning", severity)
			}
			w.CutSites(false)
			if end := chat.Want(2*time.Minute, "*")[0]; len(end.Open) > 0 {
				t.Errorf("the chat gets %s, want the end of the warning", end)
			}
			pager.Want(0)
		})
	}
}

func TestMaintainedSite_pagesWhenTheMaintenanceEnds(t *testing.T) {
	withMaintainedShop(t, 3, 2, func(w *sim.World, office []string, chat, pager *sim.Service) {
		w.PowerOff(office...)
		chat.Want(9*time.Minute, "n4: * offline / * maintenance of *")
		pager.Want(0)
		alarm := chat.Want(2*time.Minute, "n4: * offline / *")[0]
		if incident := alarm.Incidents()[0]; incident.Severity != awa.SeverityCritical || !incident.Escalates {
			t.Errorf("the incident gets %+v, want it to escalate", incident)
		}
		pager.Want(0, "n4: * offline / *")
	})
}

func TestMaintenance_pagesForADeathInTheSameSite(t *testing.T) {
	for _, site := range []string{"", "office"} {
		sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
			pager := w.AddChannel(sim.Channel{Name: "pager", Routes: config.Routes{{CriticalOnly: true}}})
			if site != "" {
				w.Label("site", site, w.Names()...)
			}
			w.Begin()
			w.Maintain("n2", time.Hour)
			w.Maintain("n3", time.Hour)
			w.Advance(10 * time.Second)
			w.PowerOff("n1")
			pager.Want(time.Minute, "n*: "+say.Offline("n1")+" / *")
		})
	}
}

func TestMaintainedSite_pagesForOtherDeaths(t *testing.T) {
	withMaintainedShop(t, 1, 1, func(w *sim.World, _ []string, _, pager *sim.Service) {
		w.PowerOff("n1")
		pager.Want(time.Minute, "n2: "+say.Offline("n1")+" / *")
	})
	withMaintainedShop(t, 1, 2, func(w *sim.World, _ []string, _, pager *sim.Service) {
		w.Kill("n1") // its server answers, so the line works
		pager.Want(time.Minute, "n*: "+say.Offline("n1")+" / *")
	})
	withMaintainedShop(t, 3, 2, func(w *sim.World, _ []string, _, pager *sim.Service) {
		w.PowerOff("n1", "n2")
		pager.Want(time.Minute, "n*: "+say.Offline("n1 and n2")+" / *")
	})
}

func TestUntilOnline_endsWithTheReturnAndNotWithARestart(t *testing.T) {
	for _, name := range []string{"n1", "n2"} { // n1 is the only voter
		withPhone(t, sim.Options{Agents: 2}, func(w *sim.World, p *sim.Service) {
			w.MaintainUntilOnline(name)
			w.Advance(20 * time.Second)
			w.Stop(name, awa.StopRestart)
			w.Advance(8 * time.Second)
			w.Start(name)
			p.Want(time.Minute)
			w.PowerOff(name)
			p.Want(2 * time.Minute)
			w.PowerOn(name)
			p.Take(45 * time.Second)
			w.PowerOff(name)
			p.Want(time.Minute, "n*: "+say.Offline(name)+" / *")
		})
	}
}

func TestUntilOnline_endsOnTheOnlyVoter(t *testing.T) {
	for name, test := range map[string]struct {
		node string
		work func(w *sim.World, isOver bool)
	}{
		"its cable was out": {"n1", func(w *sim.World, isOver bool) { w.SetLink("n1", isOver) }},
		"a device shared its power": {"p1", func(w *sim.World, isOver bool) {
			if isOver {
				w.PowerOn(w.Names()...)
			} else {
				w.PowerOff(w.Names()...)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withPhone(t, sim.Options{Agents: 2, Pings: 1}, func(w *sim.World, p *sim.Service) {
				w.MaintainUntilOnline(test.node)
				w.Advance(20 * time.Second)
				test.work(w, false)
				w.Advance(15 * time.Second)
				test.work(w, true)
				p.Take(time.Minute)
				w.PowerOff(test.node)
				p.Want(time.Minute, "n*: "+say.Offline(test.node)+" / *")
			})
		})
	}
}

func TestSilence_ofAFlappingCheckHasItsLastFailure(t *testing.T) {
	for flapsTo, rings := range map[awa.CheckState]bool{awa.CheckWarning: true, awa.CheckCritical: false} {
		withPhone(t, sim.Options{Agents: 2}, func(w *sim.World, p *sim.Service) {
			for range 5 {
				w.SetCheck("n2", flapsTo)
				w.Advance(10 * time.Second)
				w.SetCheck("n2", awa.CheckWarning) // as a load does on its way down
				w.Advance(10 * time.Second)
				w.SetCheck("n2", awa.CheckOK)
				w.Advance(10 * time.Second)
			}
			w.SilenceAsAdvised("n1", "n2", "CHECK:raid")
			p.Take(time.Minute)
			w.SetCheck("n2", awa.CheckCritical)
			if got := p.Take(time.Minute); (len(got) > 0) != rings {
				t.Errorf("after flapping to %s, a critical check sends %v", flapsTo, got)
			}
		})
	}
}

func TestSilence_agentThatCantWriteLeavesNewAlarms(t *testing.T) {
	for name, test := range map[string]struct {
		full, walled []string
		sender       string
	}{
		"the leader":                     {[]string{"n1"}, nil, "n2"},
		"not to one that can't reach it": {[]string{"n1"}, []string{"n2", "n3"}, "n1"},
		"all disks":                      {[]string{"n1", "n2", "n3"}, nil, "n1"},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
				p := w.AddChannel(sim.Channel{Name: "phone"})
				for _, agent := range test.walled {
					w.SetService("phone", sim.IsOutOfReach, agent)
				}
				w.Begin()
				w.Advance(10 * time.Second)
				for _, agent := range test.full {
					w.FillDisk(agent, true)
				}
				p.Want(15*time.Second, test.sender+": *n1*")
				p.Want(2 * time.Minute)
			})
		})
	}
}
