//go:build !race

package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// playWebsites plays a judged story with 2 agents and with 30. All have the channel chat.
func playWebsites(t *testing.T, websites int, play func(w *sim.World, chat *sim.Service, agents []string)) {
	for seed := range testaid.SeedRange(t, 1) {
		for _, agents := range []int{2, 30} {
			t.Run(fmt.Sprint(agents, " agents"), func(t *testing.T) {
				t.Parallel()
				sim.Run(t, sim.Options{Agents: agents, Websites: websites, Seed: seed}, func(w *sim.World) {
					chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
					w.Judge()
					play(w, chat, numbered("n", agents))
				})
			})
		}
	}
}

// watchState lets time pass, in which no agent's background check may say more than a state.
func watchState(w *sim.World, d time.Duration, agents []string, worst report.State) {
	for range d / (5 * time.Second) {
		w.Advance(5 * time.Second)
		for _, agent := range agents {
			if r := w.Cached(agent); r.State > worst {
				w.T().Fatalf("%s says %s, want at most %s: %s", agent, r.State, worst, r.Text())
			}
		}
	}
}

// watchersOf lets the time between two requests pass, and returns the agents whose requests w1 has got.
func watchersOf(w *sim.World) (agents []string) {
	w.TakeProbes("w1")
	w.Advance(requestEvery)
	for _, request := range w.TakeProbes("w1") {
		agents = append(agents, request.From)
	}
	slices.Sort(agents)
	return slices.Compact(agents)
}

// The sample has one second, in the middle of the requests: some websites have just passed, and the others fail.
func TestWebsitesAtOneAddressAreOneMessage(t *testing.T) {
	websites := numbered("w", 25)
	faults := map[string]func(w *sim.World, isBroken bool){
		"dark": func(w *sim.World, isBroken bool) { choose(isBroken, w.PowerOff, w.PowerOn)("w1") },
		"hung": func(w *sim.World, isBroken bool) {
			w.SetReply(choose(isBroken, sim.NeverReplies, sim.Replies200), websites...)
		},
	}
	for name, set := range faults {
		for second := range 60 {
			if !*everyStory && second != 22 {
				continue
			}
			t.Run(fmt.Sprint(name, "/", second), func(t *testing.T) {
				t.Parallel()
				playWebsites(t, len(websites), func(w *sim.World, chat *sim.Service, _ []string) {
					w.ServeAt("w1", websites...)
					w.Begin()
					chat.Want(time.Duration(45+second) * time.Second)
					set(w, true)
					if alarm := chat.Want(websiteToldWithin, "*")[0]; len(alarm.Events) != len(websites) {
						w.T().Fatalf("the alarm is about %s, want all websites", sim.EventsText(alarm.Events...))
					}
					chat.Want(30 * time.Second)
					set(w, false)
					chat.Want(websiteToldWithin, "*")
					w.Finish()
				})
			})
		}
	}
}

// Of 2 agents, the first has no way to the website, and of 30 the first 25.
func TestAgentsWithoutInternetLeaveWebsiteToOthers(t *testing.T) {
	playWebsites(t, 1, func(w *sim.World, chat *sim.Service, agents []string) {
		inside, outside := agents[:len(agents)*5/6], agents[len(agents)*5/6:]
		block(w, inside, []string{"w1"}, true)
		w.Begin()
		watchState(w, 10*time.Minute, agents, report.OK)
		if watchers := watchersOf(w); len(watchers) != min(3, len(outside)) {
			w.T().Fatalf("%v watch the website, want up to three of %v", watchers, outside)
		}
		chat.Want(0)
		w.SetReply(sim.Replies503, "w1")
		wantTexts(w.T(), chat.Want(websiteToldWithin, "*")[0], sim.URL("w1"), "503")
		w.SetReply(sim.Replies200, "w1")
		chat.Want(websiteToldWithin, "*w1 is back*")
		w.Finish()
	})
}

func TestWebsiteIsNotCheckedOnceItsOnlyWatchersDie(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5, Websites: 1}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
		block(w, []string{"n1", "n2", "n3"}, []string{"w1"}, true)
		w.Begin()
		chat.Want(3 * time.Minute)
		w.PowerOff("n4")
		w.PowerOff("n5")
		chat.Want(time.Minute, "*n4 and n5 are offline*")
		if text := w.Cached("n1").Text(); !strings.Contains(text, "w1 is not checked") {
			t.Errorf("n1 says %s, want w1 not checked", text)
		}
		chat.Want(70 * time.Minute) // the others try it again meanwhile
		w.PowerOn("n4")
		w.PowerOn("n5")
		chat.Want(2*time.Minute, "*n4 and n5 are back*")
	})
}

func TestAnnouncedRebootHoldsWebsite(t *testing.T) {
	playWebsites(t, 1, func(w *sim.World, chat *sim.Service, _ []string) {
		w.ServeAt("n2", "w1")
		w.Begin()
		chat.Want(time.Minute)
		w.SetReply(sim.Replies503, "w1") // its application stops first, and starts last
		w.Stop("n2", awa.StopReboot)
		chat.Want(10 * time.Second)
		w.PowerOff("n2")
		chat.Want(4 * time.Minute)
		w.PowerOn("n2")
		chat.Want(20 * time.Second)
		w.SetReply(sim.Replies200, "w1")
		chat.Want(2 * time.Minute)
		w.Finish()
	})
}

// wantIgnoringPlanned checks the state of check_awa --ignore-planned at an agent, for all nodes and for w1.
func wantIgnoringPlanned(w *sim.World, agent string, want report.State) {
	w.T().Helper()
	rules, _, err := new(report.Settings).Parse()
	testaid.NoError(w.T(), err)
	rules.IgnorePlanned = true
	for _, names := range [][]string{nil, {"w1"}} {
		st := *w.Check(agent, sim.Usual, names...).Status
		if r := report.Evaluate(st, report.Selection{Names: names}, rules, time.Now()); r.State != want {
			w.T().Fatalf("the check of %v at %s says %s, want %s: %s", names, agent, r.State, want, r.Text())
		}
	}
}

func TestAnnouncedRebootIsPlannedForWebsiteUntilOverdue(t *testing.T) {
	playWebsites(t, 1, func(w *sim.World, _ *sim.Service, _ []string) {
		w.ServeAt("n2", "w1")
		w.Begin()
		w.Advance(time.Minute)
		w.Stop("n2", awa.StopReboot)
		w.PowerOff("n2")
		for range 30 {
			w.Advance(5 * time.Second)
			wantIgnoringPlanned(w, "n1", report.OK)
		}
		w.Advance(awa.RebootGrace)
		wantIgnoringPlanned(w, "n1", report.Critical)
	})
}

func TestWebsiteHasTimeToStartAfterAnnouncedReboot(t *testing.T) {
	playWebsites(t, 1, func(w *sim.World, chat *sim.Service, _ []string) {
		w.ServeAt("n2", "w1")
		w.Begin()
		w.Advance(time.Minute)
		w.SetReply(sim.Replies503, "w1")
		w.Stop("n2", awa.StopReboot)
		w.PowerOff("n2")
		chat.Want(3 * time.Minute)
		w.PowerOn("n2")
		for range 5 {
			chat.Want(5 * time.Second)
			wantIgnoringPlanned(w, "n1", report.OK)
			wantIgnoringPlanned(w, "n2", report.OK)
		}
		for _, agent := range []string{"n1", "n2"} {
			if g := w.Check(agent, sim.Usual, "w1").Status.Nodes[0].Goodbye; g == nil || time.Since(g.At) < 3*time.Minute {
				w.T().Fatalf("at %s, w1 has the goodbye %v, want the one from before the reboot", agent, g)
			}
		}
		chat.Want(time.Minute, "*w1 is offline*503*")
		wantIgnoringPlanned(w, "n1", report.Critical)
		wantIgnoringPlanned(w, "n2", report.Critical)
	})
}

func TestAnnouncedRebootHidesNoEarlierOutageOfWebsite(t *testing.T) {
	playWebsites(t, 1, func(w *sim.World, _ *sim.Service, _ []string) {
		w.ServeAt("n2", "w1")
		w.Begin()
		w.SetReply(sim.Replies503, "w1")
		w.Advance(2 * time.Minute)
		w.Stop("n2", awa.StopReboot)
		w.PowerOff("n2")
		w.Advance(2 * time.Minute)
		wantIgnoringPlanned(w, "n1", report.Critical)
	})
}

func TestWatcherWithoutRouteToWebsiteOnlyWarns(t *testing.T) {
	playWebsites(t, 1, func(w *sim.World, chat *sim.Service, agents []string) {
		w.Begin()
		w.Advance(time.Minute)
		watcher := watchersOf(w)[0]
		w.Block(watcher, "w1", true)
		watchState(w, 3*time.Minute, agents, report.Warning)
		if r := w.Cached(watcher); r.State != report.Warning {
			w.T().Fatalf("%s says %s, want a warning: %s", watcher, r.State, r.Text())
		}
		w.Block(watcher, "w1", false)
		watchState(w, 2*time.Minute, agents, report.Warning)
		for _, a := range chat.Take(0) {
			for _, e := range a.Events {
				if e.Severity == awa.SeverityCritical {
					w.T().Fatalf("a critical message: %s", a)
				}
			}
		}
		w.Finish()
	})
}
