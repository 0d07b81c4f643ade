package notify_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
)

func setPathBlocked(w *sim.World, a, b string, blocked bool) {
	w.Block(a, b, blocked)
	w.Block(b, a, blocked)
}

// wantBroken asserts that a check warns of broken paths between exactly these nodes, or of none if there are none.
func wantBroken(t *testing.T, r report.Result, ends ...string) {
	t.Helper()
	var got []string
	for _, f := range r.Findings() {
		if f.Code == awa.PathBroken && f.State == report.Warning {
			got = append(got, f.Nodes...)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, ends) {
		t.Errorf("%s warns of broken paths between %v, want %v: %s", r.Status.Agent, got, ends, r.Text())
	}
}

func wantAllOK(t *testing.T, w *sim.World) {
	t.Helper()
	for _, agent := range w.Names() {
		if r := w.Check(agent, 0); r.State != report.OK {
			t.Errorf("%s says %s, want OK", agent, r.Text())
		}
	}
}

// The leader, n1, sends first. It may be an end of the path, and the path may break in one direction only.
func TestBrokenPath_isOneAlarmAndOneAnswer(t *testing.T) {
	for _, agents := range []int{3, 5, 30} {
		for _, blocked := range [][][2]string{
			{{"n2", "n3"}, {"n3", "n2"}}, {{"n2", "n3"}}, {{"n3", "n2"}},
			{{"n1", "n3"}, {"n3", "n1"}}, {{"n1", "n3"}}, {{"n3", "n1"}},
		} {
			if agents > 5 && (len(blocked) == 1 || testing.Short()) {
				continue
			}
			t.Run(fmt.Sprint(agents, blocked), func(t *testing.T) {
				withPhone(t, sim.Options{Agents: agents}, func(w *sim.World, p *sim.Service) {
					ends := slices.Sorted(slices.Values(blocked[0][:]))
					alarm := say.BrokenPath(ends[0], ends[1])
					for _, path := range blocked {
						w.Block(path[0], path[1], true)
					}
					told := p.Want(soon, "n*: "+alarm.Headline("")+" / *")
					namesFailingDirection := func(path [2]string) bool {
						repair, _, _ := strings.Cut(say.BrokenPath(path[0], path[1]).Advice(path[1]), ". ")
						return strings.Contains(told[0].Body, repair)
					}
					if !slices.ContainsFunc(blocked, namesFailingDirection) {
						t.Errorf("the advice names a direction that works: %s", told[0].Body)
					}
					p.Want(2 * time.Minute)
					for _, agent := range w.Names() {
						wantBroken(t, w.Check(agent, 0), ends...)
						wantBroken(t, w.Check(agent, 0, ends[0]), ends...)
					}
					setPathBlocked(w, ends[0], ends[1], false)
					p.Want(2*time.Minute, "n*: "+alarm.End("")+"*")
					wantAllOK(t, w)
				})
			})
		}
	}
}

func TestBrokenPath_leavesOtherNodesAlone(t *testing.T) {
	withPhone(t, sim.Options{Agents: 4}, func(w *sim.World, p *sim.Service) {
		setPathBlocked(w, "n2", "n3", true)
		w.Advance(soon)
		if r := w.Check("n1", 0, "n4"); r.State != report.OK {
			t.Errorf("the check of n4 says %s, want OK", r.Text())
		}
	})
}

func TestBrokenPath_outlastsRestartsAndOutages(t *testing.T) {
	withPhone(t, sim.Options{Agents: 5}, func(w *sim.World, p *sim.Service) {
		setPathBlocked(w, "n2", "n3", true)
		p.Want(soon, "n1: "+say.BrokenPath("n2", "n3").Headline("")+" / *")
		for _, agent := range []string{"n2", "n3", "n1"} {
			w.Stop(agent, awa.StopRestart)
			w.Start(agent)
			p.Want(time.Minute)
		}
		wantBroken(t, w.Check("n4", 0), "n2", "n3")

		w.PowerOff("n3")
		p.Want(time.Minute, "n*: "+say.Offline("n3")+" / *")
		wantBroken(t, w.Check("n4", 0))
		w.PowerOn("n3")
		p.Want(3*time.Minute, "n*: "+say.Back("n3")+"*")
		wantBroken(t, w.Check("n4", 0), "n2", "n3")
	})
}

func TestBrokenPath_needsAPathThatWorkedBetweenPermanentServers(t *testing.T) {
	for name, test := range map[string]struct{ before, after func(w *sim.World) }{
		"it never worked":   {before: func(w *sim.World) { setPathBlocked(w, "n3", "n4", true) }},
		"a temporary end":   {after: func(w *sim.World) { w.MakeTemporary("n4") }},
		"under maintenance": {after: func(w *sim.World) { w.Maintain("n4", time.Hour) }},
		"a death":           {after: func(w *sim.World) { w.PowerOff("n4") }},
		"a killed agent":    {after: func(w *sim.World) { w.Kill("n4") }},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
				if test.before != nil {
					test.before(w)
				}
				w.Begin()
				if test.after != nil {
					test.after(w)
				}
				setPathBlocked(w, "n3", "n4", true)
				for range 30 {
					w.Advance(2 * time.Second)
					wantBroken(t, w.Cached("n1"))
				}
			})
		})
	}
}

func TestBrokenPath_manyAreOneMessageAndOneIncident(t *testing.T) {
	withPhone(t, sim.Options{Agents: 7}, func(w *sim.World, p *sim.Service) {
		setBlocked := func(blocked bool) {
			for _, a := range []string{"n2", "n3", "n4"} {
				for _, b := range []string{"n5", "n6", "n7"} {
					setPathBlocked(w, a, b, blocked)
				}
			}
		}
		setBlocked(true)
		alarm := p.Want(2*time.Minute, "n1: The 9 paths from n2-n4 to n5-n7 * awa-agent path accept --all / *")[0]
		setBlocked(false)
		end := p.Want(2*time.Minute, "n1: The 9 paths that connect n2-n4 with n5-n7 *")[0]
		opened, closed := alarm.TextsFor(incidentTarget(t)), end.TextsFor(incidentTarget(t))
		if len(opened) != 1 || opened[0].Severity != awa.SeverityWarning || closed[0].Incident != opened[0].Incident {
			t.Errorf("a pager gets %v and then %v, want one warning and its end", opened, closed)
		}
	})
}

func TestBrokenPath_acceptedAsClosed(t *testing.T) {
	withPhone(t, sim.Options{Agents: 4}, func(w *sim.World, p *sim.Service) {
		alarm := say.BrokenPath("n1", "n3")
		setPathBlocked(w, "n1", "n3", true)
		p.Want(soon, "n1: "+alarm.Headline("")+" / *")
		w.AcceptPath("n1", "n3")
		p.Want(2*time.Minute, "n1: "+alarm.Lapsed(diagnosis.Accepted).End("")+"*")
		wantAllOK(t, w)
		w.Stop("n1", awa.StopRestart)
		w.Start("n1")
		p.Want(2 * time.Minute)
		wantAllOK(t, w)

		// The closed path hides nothing about its far end.
		w.SetCheck("n3", awa.CheckCritical)
		p.Want(time.Minute, "n*: "+say.Check("raid", awa.CheckCritical).Headline("n3")+" / *")
		if r := w.Check("n1", 0); r.State != report.Critical {
			t.Errorf("n1 says %s, want the failed check of n3", r.Text())
		}
		w.SetCheck("n3", awa.CheckOK)
		p.Want(2*time.Minute, "n*: "+say.Check("raid", awa.CheckCritical).End("n3")+"*")
		w.PowerOff("n3")
		w.Advance(2 * awa.DefaultWatch)
		if r := w.Cached("n1"); r.Counts.Offline != 1 {
			t.Errorf("n1 says %s, want n3 offline", r.Text())
		}
		p.Want(soon, "n*: "+say.Offline("n3")+" / *")
		w.PowerOn("n3")
		p.Want(3*time.Minute, "n*: "+say.Back("n3")+"*")

		// Once it has worked again, it is watched again.
		setPathBlocked(w, "n1", "n3", false)
		p.Want(time.Minute)
		setPathBlocked(w, "n1", "n3", true)
		p.Want(soon, "n*: "+alarm.Headline("")+" / *")
	})
}

func TestClosedPath_onlySenderTellsOfTheFarEnd(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"}, "n1")
		setPathBlocked(w, "n1", "n3", true)
		w.AcceptPath("n1", "n3")
		w.Begin()
		p.Want(time.Minute)
		raid := say.Check("raid", awa.CheckCritical)
		w.SetCheck("n3", awa.CheckCritical)
		p.Want(80*time.Second, "n1: "+raid.Headline("n3")+" / *")
		p.Want(2 * time.Minute)
		w.SetCheck("n3", awa.CheckOK)
		p.Want(2*time.Minute, "n1: "+raid.End("n3")+"*")
	})
}

func TestBrokenPath_inAPairIsOnlyUnreachable(t *testing.T) {
	withPhone(t, sim.Options{Agents: 2}, func(w *sim.World, p *sim.Service) {
		w.Block("n1", "n2", true)
		w.Advance(time.Minute)
		wantBroken(t, w.Check("n1", 0))
		wantBroken(t, w.Check("n2", 0))
	})
}

// Behind a one-way firewall, the alarm ends when the open direction works again.
func TestBrokenPath_endsThoughTheOtherWayNeverWorked(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"}, "n1")
		w.Block("n3", "n2", true)
		w.Begin()
		p.Want(time.Minute)
		alarm := say.BrokenPath("n2", "n3")
		w.Block("n2", "n3", true)
		p.Want(2*time.Minute, "n1: "+alarm.Headline("")+" / *")
		w.Block("n2", "n3", false)
		p.Want(2*time.Minute, "n1: "+alarm.End("")+"*")
	})
}

func TestBrokenPath_doesNotSwallowTheReturnOfAnEnd(t *testing.T) {
	withPhone(t, sim.Options{Agents: 4}, func(w *sim.World, p *sim.Service) {
		w.PowerOff("n3")
		p.Want(time.Minute, "n1: "+say.Offline("n3")+" / *")
		setPathBlocked(w, "n1", "n3", true)
		w.PowerOn("n3")
		path := say.BrokenPath("n1", "n3")
		p.Want(3*time.Minute, "n1: "+path.Headline("")+" / *", "n1: "+say.Unreachable.From("n1").Headline("n3")+" / *")
		setPathBlocked(w, "n1", "n3", false)
		p.Want(3*time.Minute, "n1: *"+path.End("")+"*")
	})
}

func TestClosedPath_crashOfTheFarEndIsOneMessage(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"})
		w.NoteCrashes("n3")
		setPathBlocked(w, "n1", "n3", true)
		w.AcceptPath("n1", "n3")
		w.Begin()
		w.Advance(time.Minute)
		w.PowerOff("n3")
		p.Want(58*time.Second, "n1: "+say.Offline("n3")+" / *")
		w.PowerOn("n3")
		p.Want(5*time.Minute, "n1: n3 *unexpected*")
	})
}

func TestBrokenPath_thatHealedIsNotReportedByAResumedEnd(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		w.Begin()
		w.Block("n3", "n2", true)
		w.Advance(time.Minute)
		w.Hang("n3")
		w.Block("n3", "n2", false)
		w.Advance(2 * time.Minute)
		w.Resume("n3")
		wantBroken(t, w.Check("n1", 0))
	})
}

func TestClosedPath_isNoDeathWhileTheOnlyWitnessIsAway(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		setPathBlocked(w, "n2", "n3", true)
		w.Advance(time.Minute)
		w.AcceptPath("n2", "n3")
		w.Advance(time.Minute)
		w.PowerOff("n1")
		w.Advance(time.Minute)
		if r := w.Check("n2", 0); r.Counts.Offline != 1 {
			t.Errorf("n2 says %s, want only n1 offline", r.Text())
		}
	})
}

func TestBrokenPath_isSilencedByTheMaintenanceOfEitherEnd(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.Maintain("n3", time.Hour)
		setPathBlocked(w, "n2", "n3", true)
		p.Want(3 * time.Minute)
	})
}

// A sweep during which a node is edited repeats that node's ping, and must not take its failure for a new one.
func TestBrokenPath_outlastsEditsOfItsEnd(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		w.Label("site", "a", "n1", "n3")
		w.Label("site", "b", "n2")
		w.SetSiteDelay(300 * time.Millisecond)
		w.Begin()
		w.Block("n2", "n1", true)
		w.Advance(time.Minute)
		for i := range 120 {
			w.Label("rack", fmt.Sprint(i), "n1")
			w.Advance(time.Second)
			wantBroken(t, w.Cached("n3"), "n1", "n2")
		}
	})
}

// The search for a device's new witness takes over 10 s between distant sites. That is not a pause of the agent.
func TestBrokenPath_outlastsASlowSweepOfItsEnd(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 8, Pings: 1}, func(w *sim.World) {
		w.Label("site", "b", "n2", "n4", "n6", "n8")
		w.SetSiteDelay(700 * time.Millisecond)
		for _, agent := range w.Names()[:7] {
			w.Block(agent, "p1", true)
		}
		w.Begin()
		w.Block("n3", "n5", true)
		w.Advance(time.Minute)
		w.PowerOff("n8")
		w.Advance(6 * time.Second)
		w.PowerOff("n6")
		for range 30 {
			wantBroken(t, w.Check("n1", 200*time.Millisecond, "n3"), "n3", "n5")
			w.Advance(time.Second)
		}
	})
}

// n3 starts between the first ping of n2 and its question to the others.
func TestBrokenPath_thatHealedWhileBothEndsWereOffIsNotReported(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		w.Begin()
		w.Block("n2", "n3", true)
		w.Advance(time.Minute)
		w.PowerOff("n2", "n3")
		w.Block("n2", "n3", false)
		w.Advance(time.Minute)
		w.PowerOn("n2")
		w.Advance(time.Second)
		w.PowerOn("n3")
		for range 10 {
			w.Advance(time.Second)
			wantBroken(t, w.Check("n1", 0))
		}
	})
}

// n4 knows that n2 is alive, but its only contact can't pass on the health of n2.
func TestBrokenPath_ofAContactEndsNoAlarmOfAnOutboundOnlyAgent(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4, OutboundOnly: 1}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"}, "n4")
		w.Block("n4", "n2", true)
		w.Block("n4", "n3", true)
		w.Judge()
		w.Begin()
		w.FillDisk("n2", true)
		p.Want(time.Minute, "n4: *n2*")
		w.Block("n1", "n2", true)
		p.Want(3*time.Minute, "n4: "+say.BrokenPath("n1", "n2").Headline("")+" / *")
		w.Block("n1", "n2", false)
		w.FillDisk("n2", false)
		w.Finish()
	})
}

// People have the alarm about n2 although n1 can't know that, so the path's alarm doesn't replace its end.
func TestBrokenPath_leavesNoAlarmOpenThatWasReportedAsFailed(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		w.AddChannel(sim.Channel{Name: "pager", Routes: config.Routes{{CriticalOnly: true}}}, "n1")
		w.Judge()
		w.Begin()
		w.Block("n1", "n2", true)
		w.Advance(time.Minute)
		w.SetService("pager", sim.FailsAfterDelivery)
		w.PowerOff("n2")
		w.Advance(time.Minute)
		w.PowerOn("n2")
		w.Advance(time.Minute)
		w.SetService("pager", sim.Accepts)
		w.Advance(5 * time.Minute)
		w.Block("n1", "n2", false)
		w.Finish()
	})
}

func TestClosedPath_isNotReopenedByAnAnswerFromBeforeAPause(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		w.Begin()
		w.Hang("n2")
		setPathBlocked(w, "n2", "n3", true)
		w.Advance(2 * time.Minute)
		w.AcceptPath("n2", "n3")
		w.Resume("n2")
		w.Advance(time.Minute)
		wantBroken(t, w.Check("n1", 0))
	})
}

// The ends of the path must stop calling each other unreachable at once, because their turn to send that comes just then.
func TestBrokenPath_acceptedRightAfterItsAlarm(t *testing.T) {
	for delay := time.Duration(0); delay < 12*time.Second; delay += time.Second {
		t.Run(delay.String(), func(t *testing.T) {
			withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
				alarm := say.BrokenPath("n2", "n3")
				setPathBlocked(w, "n2", "n3", true)
				for began := time.Now(); p.Attempts() == 0 && time.Since(began) < soon; {
					w.Advance(time.Second)
				}
				p.Want(delay, "n1: "+alarm.Headline("")+" / *")
				w.AcceptPath("n2", "n3")
				p.Want(2*time.Minute, "n1: "+alarm.Lapsed(diagnosis.Accepted).End("")+"*")
			})
		})
	}
}

// Only n2 gets the reports of n4, so n1 hears of n4 through n3.
func TestBrokenPath_toAContactEndsNoAlarmAboutAnOutboundOnlyAgent(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4, OutboundOnly: 1}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"}, "n1")
		w.Block("n4", "n1", true)
		w.Block("n4", "n3", true)
		w.Judge()
		w.Begin()
		w.FillDisk("n4", true)
		p.Want(time.Minute, "n1: *n4*")
		w.Block("n1", "n2", true)
		p.Want(3*time.Minute, "n1: "+say.BrokenPath("n1", "n2").Headline("")+" / *")
		w.Block("n1", "n2", false)
		w.FillDisk("n4", false)
		w.Finish()
	})
}

// Only n2 gets the reports of the last agent, and n1 must learn of them from a third agent.
func TestClosedPath_toAContactHidesNoProblemOfAnOutboundOnlyAgent(t *testing.T) {
	for _, agents := range []int{4, 30} {
		sim.Run(t, sim.Options{Agents: agents, OutboundOnly: 1}, func(w *sim.World) {
			branch := w.Names()[agents-1]
			for _, agent := range w.Names()[:agents-1] {
				w.Block(branch, agent, agent != "n2")
			}
			setPathBlocked(w, "n1", "n2", true)
			w.Judge()
			w.Begin()
			w.Advance(time.Minute)
			w.AcceptPath("n1", "n2")
			wantAfterAMinute := func(want report.State) {
				t.Helper()
				w.Advance(time.Minute)
				if r := w.Check("n1", sim.Usual); r.State != want {
					t.Errorf("n1 says %v %s, want %v", r.State, r.Text(), want)
				}
			}
			wantAfterAMinute(report.OK)
			w.FillDisk(branch, true)
			wantAfterAMinute(report.Critical)
			w.FillDisk(branch, false)
			wantAfterAMinute(report.OK)
			w.PowerOff(branch)
			wantAfterAMinute(report.Critical)
		})
	}
}

// The agent on duty sees n2 return, and can't know of n4's alarm while n4's script still runs.
func TestPath_alarmIsNotEndedByTheEventOfAReboot(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		w.AddChannel(sim.Channel{Name: "script", IsScript: true})
		setPathBlocked(w, "n2", "n4", true)
		w.Judge()
		w.Begin()
		w.Advance(9 * time.Second)
		w.Stop("n2", awa.StopReboot)
		w.PowerOff("n2")
		w.Advance(time.Second)
		w.PowerOn("n2")
		w.Advance(5 * time.Second)
		w.SetService("script", sim.IsSlow)
		w.Advance(13 * time.Second)
		w.SetService("script", sim.Accepts)
		w.Advance(5 * time.Minute)
	})
}

// n1 loses the lead to n5, whose last answer to n1 is from before the election.
func TestBrokenPaths_ofADeposedLeaderAreOneAlarm(t *testing.T) {
	for seed := range uint64(6) {
		sim.Run(t, sim.Options{Agents: 5, Seed: seed}, func(w *sim.World) {
			phone := w.AddChannel(sim.Channel{Name: "phone"})
			w.Judge()
			w.Begin()
			w.Advance(23 * time.Second)
			for _, to := range []string{"n3", "n4", "n5"} {
				w.Block("n1", to, true)
				w.Block(to, "n1", seed%2 == 0) // then only n2 can tell n1 who leads
			}
			if got := len(phone.Take(2 * time.Minute)); got != 1 {
				t.Errorf("seed %d: the phone got %d messages, want 1", seed, got)
			}
		})
	}
}

// The last message about n2 that surely arrived is "unreachable", which only restates the broken path for scripts.
func TestPath_outageWhoseAlarmMayHaveArrivedIsEnded(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone", IsScript: true}, "n1")
		w.Judge()
		w.Begin()
		setPathBlocked(w, "n1", "n2", true)
		w.Advance(90 * time.Second)
		w.SetService("phone", sim.FailsAfterDelivery)
		w.Hang("n2")
		phone.Take(45 * time.Second)
		setPathBlocked(w, "n1", "n2", false)
		w.Resume("n2")
		w.SetService("phone", sim.Accepts)
		if got := fmt.Sprint(phone.Take(5 * time.Minute)); !strings.Contains(got, "n2 was offline") {
			t.Errorf("messages = %s, want a recovery message about n2", got)
		}
	})
}

// Each check renews the answer from past the closed path, so no background sweep fetches one itself.
func TestClosedPath_frequentChecksHoldNoAlarmBack(t *testing.T) {
	for _, agents := range []int{3, 30} {
		sim.Run(t, sim.Options{Agents: agents}, func(w *sim.World) {
			p := w.AddChannel(sim.Channel{Name: "phone"}, "n1")
			w.Begin()
			setPathBlocked(w, "n1", "n2", true)
			w.Advance(time.Minute)
			w.AcceptPath("n1", "n2")
			p.Take(2 * time.Minute)
			checkAfterEachSweep := func() {
				for range 12 {
					for last := w.Cached("n1").Status.SweptAt; w.Cached("n1").Status.SweptAt.Equal(last); {
						w.Advance(time.Second)
					}
					w.Check("n1", sim.Usual)
				}
			}
			w.FillDisk("n2", true)
			checkAfterEachSweep()
			p.Want(0, "n1: "+say.Of(awa.DiskFull).Headline("n2")+" / *")
			w.FillDisk("n2", false)
			checkAfterEachSweep()
			p.Want(0, "n1: "+say.Of(awa.DiskFull).End("n2")+"*")
		})
	}
}

func TestBrokenPath_isNamedInTheDirectionOfTheFirewall(t *testing.T) {
	tests := map[string][][2]string{
		"from n2 to n3 and n4":           {{"n2", "n3"}, {"n2", "n4"}},
		"from n3 and n4 to n2":           {{"n3", "n2"}, {"n4", "n2"}},
		"that connect n2 with n3 and n4": {{"n2", "n3"}, {"n4", "n2"}},
	}
	for want, blocks := range tests {
		withPhone(t, sim.Options{Agents: 6}, func(w *sim.World, p *sim.Service) {
			for _, b := range blocks {
				w.Block(b[0], b[1], true)
			}
			p.Want(2*time.Minute, "n1: The 2 paths "+want+" are broken / *")
			for _, b := range blocks {
				w.Block(b[0], b[1], false)
			}
			p.Want(2*time.Minute, "n1: The 2 paths that connect n2 with n3 and n4 work again*")
		})
	}
}
