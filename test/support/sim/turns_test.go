//go:build !race

package sim_test

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/test/support/sim"
)

// The stories about how soon a website's outage is told, and at which cost.

// faultSeconds returns the seconds of a minute at which a fault begins. The sample is just after a watcher's request.
func faultSeconds() (seconds []time.Duration) {
	if !*everyStory {
		return []time.Duration{11 * time.Second, 51 * time.Second}
	}
	for at := time.Second; at < time.Minute; at += 5 * time.Second {
		seconds = append(seconds, at)
	}
	return seconds
}

// playFromSecond plays a story in which websites at one address have been healthy until a second of a minute.
func playFromSecond(t *testing.T, agents, websites int, second time.Duration, play func(*sim.World, *sim.Service)) {
	sim.Run(t, sim.Options{Agents: agents, Websites: websites, Seed: uint64(second / time.Second)}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
		w.ServeAt("w1", numbered("w", websites)...)
		w.Begin()
		chat.Want(time.Until(time.Now().Truncate(time.Minute).Add(4*time.Minute + second)))
		play(w, chat)
	})
}

func TestShortOutageOfAWebsiteIsToldWithinAMinute(t *testing.T) {
	for reply, lasts := range map[sim.Reply]time.Duration{sim.Replies503: 45 * time.Second, sim.NeverReplies: time.Minute} {
		for _, second := range faultSeconds() {
			for _, agents := range []int{3, 30} {
				t.Run(fmt.Sprint(reply, "/", second, "/", agents), func(t *testing.T) {
					t.Parallel()
					playFromSecond(t, agents, 1, second, func(w *sim.World, chat *sim.Service) {
						w.SetReply(reply, "w1")
						w.Advance(lasts)
						w.SetReply(sim.Replies200, "w1")
						chat.Want(time.Minute-lasts, "*w1 is offline*")
						chat.Want(5*time.Minute, "*w1 is back*")
					})
				})
			}
		}
	}
}

func TestRestartOfAWebsiteTellsNobody(t *testing.T) {
	for _, agents := range []int{2, 3} {
		for _, second := range faultSeconds() {
			playFromSecond(t, agents, 1, second-2*time.Second, func(w *sim.World, chat *sim.Service) {
				w.SetReply(sim.Replies503, "w1")
				w.Advance(10 * time.Second)
				w.SetReply(sim.Replies200, "w1")
				chat.Want(5 * time.Minute)
			})
		}
	}
}

func TestWatchersOfAWebsiteTakeTurns(t *testing.T) {
	for agents, want := range map[int]string{1: "[10]", 2: "[10 40]", 3: "[10 30 50]", 30: "[10 30 50]"} {
		playFromSecond(t, agents, 1, 0, func(w *sim.World, _ *sim.Service) {
			w.TakeProbes("w1")
			w.Advance(time.Minute)
			var seconds []int
			for _, request := range w.TakeProbes("w1") {
				seconds = append(seconds, request.Answered.Second())
			}
			if got := fmt.Sprint(seconds); got != want {
				t.Errorf("%d agents: got requests in the seconds %s, want %s", agents, got, want)
			}
		})
	}
}

func TestBriefRateLimitKeepsTheTurns(t *testing.T) {
	playFromSecond(t, 3, 1, 5*time.Second, func(w *sim.World, chat *sim.Service) {
		w.SetReply(sim.Replies429, "w1")
		w.Advance(20 * time.Second)
		w.SetReply(sim.Replies200, "w1")
		chat.Want(2*time.Minute - 25*time.Second)
		w.TakeProbes("w1")
		w.Advance(time.Minute)
		var seconds []int
		for _, request := range w.TakeProbes("w1") {
			seconds = append(seconds, request.Answered.Second())
		}
		if got := fmt.Sprint(seconds); got != "[10 30 50]" {
			w.T().Errorf("got requests in the seconds %s, want the three turns", got)
		}
	})
}

// With -v, the test logs the times and counts.
func TestOutageOfWebsitesIsToldInTime(t *testing.T) {
	sizes := []int{1, 25}
	if *everyStory {
		sizes = append(sizes, 250)
	}
	for _, websites := range sizes {
		for _, reply := range []sim.Reply{sim.Replies503, sim.NeverReplies} {
			soonest, latest, most := time.Hour, time.Duration(0), 0
			for _, second := range faultSeconds() {
				playFromSecond(t, 3, websites, second, func(w *sim.World, chat *sim.Service) {
					began := time.Now()
					w.SetReply(reply, numbered("w", websites)...)
					alarms := chat.Take(3 * time.Minute)
					if len(alarms) == 0 {
						w.T().Fatal("got no alarm")
					}
					soonest = min(soonest, alarms[0].Arrived.Sub(began))
					latest = max(latest, alarms[0].Arrived.Sub(began))
					most = max(most, len(alarms))
				})
			}
			t.Logf("%d websites with %q: told after %.0f to %.0f s, in at most %d messages", websites, reply, soonest.Seconds(),
				latest.Seconds(), most)
			if allowed := choose(websites > 25, 3, 1); latest > websiteToldWithin || most > allowed {
				t.Errorf("want at most %d messages, the first within %v", allowed, websiteToldWithin)
			}
		}
	}
}
