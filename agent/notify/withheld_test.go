package notify_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

// wantWithheld compares the problems without an alarm about some nodes, each as "n3 raid: after" or "n3: was after".
func wantWithheld(w *sim.World, want string, nodes ...string) {
	w.T().Helper()
	var rows []string
	for _, row := range w.Withheld(nodes...) {
		var subjects, reasons []string
		for _, s := range row.Subjects {
			subjects = append(subjects, strings.TrimSpace(s.Node+" "+string(s.Code)))
		}
		for _, h := range row.Channels {
			reasons = append(reasons, strings.TrimSpace(string(h.Reason)+" "+h.Node))
		}
		tense := map[bool]string{false: "was "}[row.Lasts]
		rows = append(rows, strings.Join(subjects, ", ")+": "+tense+strings.Join(reasons, ", "))
	}
	if got := strings.Join(rows, "; "); got != want {
		w.T().Fatalf("the problems without an alarm are %q, want %q", got, want)
	}
}

// playWithheld plays a story with 2 agents and with 30, which have one channel.
func playWithheld(t *testing.T, c sim.Channel, play func(w *sim.World, phone *sim.Service)) {
	for _, agents := range []int{2, 30} {
		if testing.Short() && agents > 2 {
			agents = 4
		}
		t.Run(fmt.Sprint(agents, " agents"), func(t *testing.T) {
			t.Parallel()
			sim.Run(t, sim.Options{Agents: agents, Pings: 1}, func(w *sim.World) {
				c := c
				c.Name = "phone"
				phone := w.AddChannel(c)
				w.Begin()
				phone.Want(time.Minute)
				wantWithheld(w, "")
				play(w, phone)
			})
		})
	}
}

func TestWithheld_tooShortSurvivesARestart(t *testing.T) {
	playWithheld(t, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
		w.PowerOff("n2")
		w.Advance(14 * time.Second)
		wantWithheld(w, "n2: too_short", "n2")
		w.PowerOn("n2")
		phone.Want(time.Minute)
		wantWithheld(w, "n2: was too_short", "n2")
		w.Stop("n1", awa.StopRestart)
		w.Start("n1")
		phone.Want(time.Minute)
		wantWithheld(w, "n2: was too_short", "n2")
	})
}

func TestWithheld_afterGoesWithItsAlarm(t *testing.T) {
	playWithheld(t, sim.Channel{After: 5 * time.Minute}, func(w *sim.World, phone *sim.Service) {
		w.SetCheck("n2", awa.CheckCritical)
		phone.Want(time.Minute)
		wantWithheld(w, "n2 CHECK:raid: after")
		due := w.Withheld()[0].Channels[0].DueAt
		var alarms []sim.Arrival
		for len(alarms) == 0 {
			alarms = phone.Take(time.Second)
		}
		if late := alarms[0].Arrived.Sub(due); late < 0 || late > 7*time.Second {
			w.T().Errorf("the alarm came %v after the stated time", late)
		}
		wantWithheld(w, "")
		w.SetCheck("n2", awa.CheckOK)
		w.Advance(3 * time.Minute)
		wantWithheld(w, "")
	})
}

func TestWithheld_filter(t *testing.T) {
	playWithheld(t, sim.Channel{Routes: config.Routes{{CriticalOnly: true}}}, func(w *sim.World, phone *sim.Service) {
		w.SetCheck("n2", awa.CheckWarning)
		phone.Want(time.Minute)
		wantWithheld(w, "n2 CHECK:raid: filter")
		w.SetCheck("n2", awa.CheckOK)
		phone.Want(time.Minute)
		wantWithheld(w, "n2 CHECK:raid: was filter")
	})
}

func TestWithheld_plannedWork(t *testing.T) {
	playWithheld(t, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
		w.MaintainUntilOnline("p1")
		w.PowerOff("p1")
		w.Stop("n2", awa.StopReboot)
		w.PowerOff("n2")
		phone.Want(2 * time.Minute)
		wantWithheld(w, "n2: planned", "n2")
		wantWithheld(w, "p1: maintenance", "p1")
		w.PowerOn("p1")
		w.PowerOn("n2")
		w.Advance(2 * time.Minute)
		wantWithheld(w, "n2: was planned", "n2")
		wantWithheld(w, "p1: was maintenance", "p1")
	})
}

func TestWithheld_silenced(t *testing.T) {
	playWithheld(t, sim.Channel{After: time.Hour}, func(w *sim.World, phone *sim.Service) {
		w.SetCheck("n2", awa.CheckCritical)
		w.Advance(time.Minute)
		w.SilenceAsAdvised("n1", "n2", "CHECK:raid")
		phone.Want(time.Minute)
		wantWithheld(w, "n2 CHECK:raid: silenced n2")
	})
}

func TestWithheld_alarmIsStillOpen(t *testing.T) {
	playWithheld(t, sim.Channel{}, func(w *sim.World, phone *sim.Service) {
		w.SetCheck("n2", awa.CheckCritical)
		phone.Want(2*time.Minute, "*raid*")
		w.SetCheck("n2", awa.CheckOK)
		w.Advance(10 * time.Second)
		w.SetCheck("n2", awa.CheckCritical)
		phone.Want(time.Minute)
		wantWithheld(w, "n2 CHECK:raid: alarm_open")
	})
}

func TestWithheld_scriptCantRun(t *testing.T) {
	playWithheld(t, sim.Channel{IsScript: true}, func(w *sim.World, phone *sim.Service) {
		w.SetService("phone", sim.IsMissing)
		w.PowerOff("p1")
		phone.Want(time.Minute)
		wantWithheld(w, "p1: unusable", "p1")
	})
}

func TestWithheld_followsFromAnotherProblem(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone"})
		w.Label("site", "b", "n3")
		w.WatchFrom("p1", "b")
		w.Begin()
		w.MaintainUntilOnline("n3")
		w.PowerOff("n3")
		phone.Want(3 * time.Minute)
		wantWithheld(w, "p1 NOT_CHECKED: follows n3", "p1")
	})
}

func TestWithheld_allServersReboot(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 2}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone"})
		w.Begin()
		w.Stop("n1", awa.StopReboot)
		w.PowerOff("n1")
		w.Stop("n2", awa.StopReboot)
		w.PowerOff("n2")
		w.Advance(time.Minute)
		w.PowerOn("n1")
		phone.Want(2 * time.Minute)
		wantWithheld(w, "n2: booting", "n2")
	})
}

func TestWithheld_moreWebsitesMayFollow(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 2, Websites: 3}, func(w *sim.World) {
		w.AddChannel(sim.Channel{Name: "phone"})
		w.Begin()
		for _, website := range []string{"w1", "w2", "w3"} {
			w.SetReply(sim.RepliesMixed, website)
			w.Advance(3 * time.Minute)
		}
		wantWithheld(w, "w3 REQUESTS_FAIL: more_websites")
	})
}

func TestWithheld_briefCutIsOneRow(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 12}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone"})
		w.Begin()
		w.Advance(time.Minute)
		cut := func(isCut bool) {
			for _, far := range []string{"n10", "n11", "n12"} {
				for _, near := range w.Names()[:9] {
					w.Block(far, near, isCut)
					w.Block(near, far, isCut)
				}
			}
		}
		cut(true)
		w.Advance(13 * time.Second)
		cut(false)
		phone.Want(2 * time.Minute)
		wantWithheld(w, "n10, n11, n12: was too_short")
	})
}

func TestWithheld_filterComesBeforeMaintenance(t *testing.T) {
	routes := config.Routes{{Labels: map[string]string{"env": "prod"}}}
	playWithheld(t, sim.Channel{Routes: routes}, func(w *sim.World, phone *sim.Service) {
		w.MaintainUntilOnline("p1")
		w.PowerOff("p1")
		phone.Want(time.Minute)
		wantWithheld(w, "p1: filter", "p1")
	})
}

func TestWithheld_removedChannelPromisesNoAlarm(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 1, Pings: 1}, func(w *sim.World) {
		w.AddChannel(sim.Channel{Name: "phone", After: time.Hour})
		w.Begin()
		w.PowerOff("p1")
		w.Advance(time.Minute)
		wantWithheld(w, "p1: after")
		w.Dispatcher("n1").SetChannels(nil)
		wantWithheld(w, "")
	})
}
