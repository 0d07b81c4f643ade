//go:build !race

package sim_test

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
)

// The stories in which the watchers of a website see different things.

// playWatchers plays a story about w1 and w2, with 2 agents and with 30. first is a watcher.
func playWatchers(t *testing.T, play func(w *sim.World, chat *sim.Service, agents []string, first string)) {
	for _, agents := range []int{2, 30} {
		sim.Run(t, sim.Options{Agents: agents, Websites: 2}, func(w *sim.World) {
			chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
			w.Begin()
			chat.Want(2 * time.Minute)
			play(w, chat, numbered("n", agents), watchersOf(w)[0])
		})
	}
}

func TestTimeoutsWarnOnlyIfAllWatchersGetThem(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Websites: 1}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
		w.Begin()
		chat.Want(2 * time.Minute)
		w.SetReplyTo(sim.HangsSometimes, "n1", "n2") // they share a line that loses packets
		watchState(w, 10*time.Minute, numbered("n", 3), report.OK)
		chat.Want(0)
		w.SetReplyTo(sim.HangsSometimes, "n3")
		chat.Want(3*time.Minute, "*Some requests to w1 fail*No reply*")
	})
}

func TestNameWarnsOnlyIfNoWatcherFindsIt(t *testing.T) {
	playWatchers(t, func(w *sim.World, chat *sim.Service, agents []string, first string) {
		w.SetResolver(first, false)
		watchState(w, 5*time.Minute, agents, report.OK)
		chat.Want(0)
	})
}

func TestHostsFileOfOneWatcherHidesNoDeadDomain(t *testing.T) {
	playWatchers(t, func(w *sim.World, chat *sim.Service, agents []string, first string) {
		w.AddToHostsFile(first, "w1")
		watchState(w, 3*time.Minute, agents, report.OK)
		w.SetDomain("w1", false)
		chat.Want(3*time.Minute, "*name of w1*")
		chat.Want(15 * time.Minute)
		w.SetDomain("w1", true)
		chat.Want(5*time.Minute, "*w1*again*")
	})
}

func TestDeadResolverBesideAHostsFileBlamesNoDomain(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 2, Websites: 2}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
		w.AddToHostsFile("n1", "w1")
		w.Begin()
		chat.Want(2 * time.Minute)
		w.SetResolver("n2", false)
		watchState(w, 5*time.Minute, numbered("n", 2), report.OK)
		chat.Want(0)
	})
}

func TestRestartOfAWatcherEndsNoWarning(t *testing.T) {
	for name, set := range map[string]func(w *sim.World, watcher string){
		"Some requests to w1": func(w *sim.World, _ string) { w.SetReply(sim.RepliesMixed, "w1") },
		"w1 and w2":           func(w *sim.World, watcher string) { w.SetReplyTo(sim.Replies403, watcher) },
		"name of w1":          func(w *sim.World, _ string) { w.SetDomain("w1", false) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			playWatchers(t, func(w *sim.World, chat *sim.Service, _ []string, first string) {
				set(w, first)
				chat.Want(3*time.Minute, "*"+name+"*")
				w.Stop(first, awa.StopRestart)
				w.Advance(8 * time.Second)
				w.Start(first)
				w.Advance(15 * time.Second)
				for range 36 {
					chat.Want(5 * time.Second)
					if r := w.Cached(first); r.State != report.Warning {
						w.T().Fatalf("%s says %s, want the warning: %s", first, r.State, r.Text())
					}
				}
			})
		})
	}
}

func TestLongPauseForARateLimitIsAWarning(t *testing.T) {
	playWatchers(t, func(w *sim.World, chat *sim.Service, agents []string, _ string) {
		w.SetReply(sim.AsksForPause, "w1")
		chat.Want(100*time.Second, "*Some requests to w1 fail*rate limit*")
		w.TakeProbes("w1")
		for range 36 {
			w.Advance(5 * time.Second)
			if r := w.Cached(agents[len(agents)-1]); r.State != report.Warning {
				w.T().Fatalf("got %s, want a warning: %s", r.State, r.Text())
			}
		}
		if requests := w.TakeProbes("w1"); len(requests) > 0 {
			w.T().Errorf("got the requests %v during the pause", requests)
		}
		w.SetReply(sim.Replies503, "w2")
		isAboutW2 := func(a sim.Arrival) bool { return a.Title == "w2 is offline" }
		if got := chat.Take(time.Minute); !slices.ContainsFunc(got, isAboutW2) {
			w.T().Errorf("got %v, want the alarm about w2 within a minute", got)
		}
	})
}

func TestPauseOfOneWatcherHidesNoDeath(t *testing.T) {
	for _, death := range []sim.Reply{sim.Replies503, sim.NeverReplies} {
		playWatchers(t, func(w *sim.World, chat *sim.Service, _ []string, first string) {
			w.SetReplyTo(sim.AsksForPause, first)
			chat.Want(100*time.Second, "*Some requests to w1 and w2 fail*rate limit*")
			w.SetReplyTo(sim.Replies200, first)
			w.SetReply(death, "w1")
			isOutage := func(a sim.Arrival) bool { return a.Title == "w1 is offline" }
			if got := chat.Take(100 * time.Second); !slices.ContainsFunc(got, isOutage) {
				w.T().Errorf("got %v, want the alarm about w1 within 100 s", got)
			}
		})
	}
}

func TestAgentsThatHaveGivenAWebsiteUpAreAskedBeforeItIsOffline(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Websites: 1}, func(w *sim.World) {
		pager := w.AddChannel(sim.Channel{Name: "pager", IsShared: true})
		block(w, []string{"n1", "n2"}, []string{"w1"}, true)
		w.Begin()
		w.Advance(3 * time.Minute)
		block(w, []string{"n1", "n2"}, []string{"w1"}, false)
		w.Block("n3", "w1", true)
		watchState(w, 5*time.Minute, numbered("n", 3), report.Warning)
		for _, a := range pager.Take(0) {
			if a.Title == "w1 is offline" {
				w.T().Errorf("got %s, although n1 and n2 reach it", a)
			}
		}
	})
}
