//go:build !race

package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

// The stories in which it matters what a website's visitors get, and when.

func TestWatchersOfAWebsiteComeFromAllSites(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 30, Websites: 1}, func(w *sim.World) {
		agents := numbered("n", 30)
		w.Label("site", "main", agents[:28]...)
		w.Label("site", "office", "n29")
		w.Label("site", "cloud", "n30")
		w.Begin()
		w.Advance(3 * time.Minute)
		watchers := watchersOf(w)
		if len(watchers) != 3 || !slices.Contains(watchers, "n29") || !slices.Contains(watchers, "n30") {
			t.Errorf("%v watch the website, want one agent of each site", watchers)
		}
	})
}

func TestOutageOfAWebsiteBeginsWithItsFirstFailedRequest(t *testing.T) {
	playWebsites(t, 1, func(w *sim.World, chat *sim.Service, agents []string) {
		w.Begin()
		w.Advance(2 * time.Minute)
		w.TakeProbes("w1")
		w.SetReply(sim.Replies503, "w1")
		chat.Want(3*time.Minute, "*w1 is offline*")
		first := w.TakeProbes("w1")[0].Answered
		events := w.Events(agents[0], "w1")
		if began := events[len(events)-1].At; began.Sub(first).Abs() > 2*time.Second {
			w.T().Errorf("the outage begins at %v, want %v", began, first)
		}
		w.Advance(time.Until(first.Add(4*time.Minute + 2*time.Second)))
		w.SetReply(sim.Replies200, "w1")
		chat.Want(websiteToldWithin, "*w1 is back*4 min*")
		w.Finish()
	})
}

func TestWebsitesThatWarnOneAfterTheOtherAreFewMessages(t *testing.T) {
	websites := numbered("w", 6)
	sim.Run(t, sim.Options{Agents: 3, Websites: len(websites)}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
		w.Begin()
		for _, website := range websites {
			w.SetReply(sim.RepliesMixed, website)
			w.Advance(requestEvery)
		}
		messages := chat.Take(10 * time.Minute)
		warned := 0
		for _, m := range messages {
			warned += len(m.Events)
		}
		if len(messages) > 3 || warned != len(websites) {
			t.Errorf("got %v, want all websites in at most three messages", messages)
		}
	})
}

func TestOutageOfManyWebsitesIsOneLateAlarm(t *testing.T) {
	websites := numbered("w", 60)
	sim.Run(t, sim.Options{Agents: 3, Websites: len(websites)}, func(w *sim.World) {
		pager := w.AddChannel(sim.Channel{Name: "pager", IsShared: true, After: 5 * time.Minute})
		w.ServeAt("w1", websites...)
		w.Begin()
		w.Advance(3 * time.Minute)
		w.SetReply(sim.Replies503, websites...)
		if alarm := pager.Want(15*time.Minute, "*")[0]; len(alarm.Events) != len(websites) {
			t.Errorf("the alarm is about %d websites, want all", len(alarm.Events))
		}
	})
}

func TestWatcherWithoutRouteStillWarnsAfterItsRestart(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Websites: 1}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
		w.Begin()
		w.Advance(2 * time.Minute)
		w.Block("n1", "w1", true)
		chat.Want(10*time.Minute, "*n1*w1*")
		w.Stop("n1", awa.StopRestart)
		w.Start("n1")
		w.Advance(10 * time.Minute)
		if text := w.Cached("n1").Text(); !strings.Contains(text, "can't reach w1") {
			t.Errorf("n1 says %s, want the warning", text)
		}
	})
}

func TestReturnOfTheLineSendsNoAlarmThatIsOver(t *testing.T) {
	websites, agents := numbered("w", 25), numbered("n", 3)
	sim.Run(t, sim.Options{Agents: len(agents), Websites: len(websites)}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
		w.Begin()
		w.Advance(2 * time.Minute)
		w.SetService("chat", sim.IsOutOfReach)
		block(w, agents, websites, true)
		w.Advance(5 * time.Minute)
		block(w, agents, websites[:1], false) // the first to be requested again
		w.Advance(retryEvery)
		w.SetService("chat", sim.Accepts)
		w.Advance(20 * time.Second)
		block(w, agents, websites, false)
		for _, m := range chat.Take(5 * time.Minute) {
			if strings.Contains(m.Title, "are offline") {
				t.Errorf("got %s, want no alarm", m)
			}
		}
	})
}

func TestWebsiteWithADeadDomainWarnsAndThenIsOffline(t *testing.T) {
	playWebsites(t, 2, func(w *sim.World, chat *sim.Service, _ []string) {
		w.Begin()
		w.Advance(time.Minute)
		w.SetDomain("w1", false)
		chat.Want(lastAddressesCount-requestEvery, "*The name of w1 can't be looked up*")
		chat.Want(requestEvery+websiteToldWithin, "*w1 is offline*name servers*")
		w.SetDomain("w1", true)
		chat.Want(requestEvery+websiteToldWithin, "*w1 is back*")
		w.Finish()
	})
}

func TestWebsitesStayOnlineWhileTheAgentsLackNames(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Websites: 2}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
		w.Begin()
		w.Advance(time.Minute)
		w.SetNameServer(false)
		chat.Want(2*lastAddressesCount, "*w1 and w2 can't be looked up*")
	})
}
