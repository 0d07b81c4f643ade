package watch_test

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// The simulation fails any test in which an outbound-only agent is called, pinged or looked up, or probes a device.

// withBranches runs a story with three ordinary agents, with one, and with thirty. The last two agents are outbound-only.
func withBranches(t *testing.T, story func(t *testing.T, b branches)) {
	for name, o := range map[string]sim.Options{
		"three and two":  {Agents: 5, OutboundOnly: 2, Ports: 1, Pings: 1},
		"one and five":   {Agents: 6, OutboundOnly: 5, Ports: 1, Pings: 1},
		"thirty and two": {Agents: 32, OutboundOnly: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if o.Agents > 10 {
				testaid.Slow(t)
			}
			sim.Run(t, o, func(w *sim.World) {
				agents := w.Names()[:o.Agents]
				b := branches{World: w, t: t, phone: w.AddChannel(sim.Channel{Name: "phone"}),
					ordinary: agents[:o.Agents-o.OutboundOnly], other: agents[o.Agents-2], last: agents[o.Agents-1]}
				w.UseHostName(b.last)
				w.Judge()
				w.Begin()
				story(t, b)
			})
		})
	}
}

// branches is a cluster with outbound-only agents.
type branches struct {
	*sim.World
	t           *testing.T
	phone       *sim.Service
	ordinary    []string
	other, last string // outbound-only
}

// wantCheck compares the checks of an ordinary agent and an outbound-only one.
func (b branches) wantCheck(state report.State, text string) {
	b.t.Helper()
	for _, agent := range []string{b.ordinary[len(b.ordinary)-1], b.other} {
		if r := b.Check(agent, sim.Usual); r.State != state || !strings.Contains(r.Text(), text) {
			b.t.Errorf("%s says %s %q, want %s and %q", agent, r.State, r.Text(), state, text)
		}
	}
}

func TestOutboundOnly_deathIsToldWithinAMinute(t *testing.T) {
	withBranches(t, func(t *testing.T, b branches) {
		b.wantCheck(report.OK, "")
		b.PowerOff(b.last)
		b.phone.Want(time.Minute, "n1: "+say.Offline(b.last)+"*"+say.Of(diagnosis.NoReport).Sentence()+"*")
		b.wantCheck(report.Critical, say.Of(diagnosis.NoReport).Why())
		b.PowerOn(b.last)
		b.phone.Want(time.Minute, "n1: "+say.Back(b.last)+"*")
		b.wantCheck(report.OK, "")
	})
}

func TestOutboundOnly_rebootIsPlanned(t *testing.T) {
	withBranches(t, func(t *testing.T, b branches) {
		b.Stop(b.last, awa.StopReboot)
		b.PowerOff(b.last)
		b.wantCheck(report.Critical, say.Rebooting.Headline(b.last))
		b.phone.Want(3 * time.Minute)
		b.PowerOn(b.last)
		b.phone.Want(time.Minute)
		b.wantCheck(report.OK, "")
	})
}

func TestOutboundOnly_localCheckAndCrash(t *testing.T) {
	withBranches(t, func(t *testing.T, b branches) {
		b.SetCheck(b.last, awa.CheckCritical)
		b.phone.Want(30*time.Second, "n1: "+say.Check("raid", awa.CheckCritical).Headline(b.last)+"*")
		b.wantCheck(report.Critical, "raid")
		b.SetCheck(b.last, awa.CheckOK)
		b.phone.Want(time.Minute, "n1: The raid check on "+b.last+" is OK*")
		b.NoteCrashes(b.last)
		b.PowerOff(b.last)
		b.Advance(10 * time.Second)
		b.PowerOn(b.last)
		b.phone.Want(time.Minute, "n1: "+say.Crashed.Headline(b.last)+"*")
	})
}

// With a single ordinary agent, only the answer to a check-in can bring its goodbye.
func TestOutboundOnly_rebootOfTheListenerIsNoAlarm(t *testing.T) {
	withBranches(t, func(t *testing.T, b branches) {
		b.Stop("n1", awa.StopReboot)
		b.PowerOff("n1")
		b.phone.Want(3 * time.Minute)
		b.PowerOn("n1")
		if r := b.Check("n1", sim.Usual, b.other, b.last); r.State != report.OK {
			t.Errorf("the first check after the reboot says %q, want OK", r.Text())
		}
		b.phone.Want(2 * time.Minute)
	})
}

func TestOutboundOnly_deathOfTheListenerNamesOnlyIt(t *testing.T) {
	withBranches(t, func(t *testing.T, b branches) {
		b.PowerOff("n1")
		for _, a := range b.phone.TakeSome(2 * time.Minute) {
			for _, e := range a.Events {
				if e.Verdict == awa.Offline && e.Node != "n1" {
					t.Errorf("%s calls %s offline, want only n1", a, e.Node)
				}
			}
		}
	})
}

// The branch reaches only n1, and so its silence means nothing while n1 is away.
func TestOutboundOnly_onlyListenerIsAway(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 6, OutboundOnly: 1}, func(w *sim.World) {
		phone := w.AddChannel(sim.Channel{Name: "phone"}, "n2")
		for _, agent := range []string{"n1", "n2", "n3", "n4"} {
			w.Block("n6", agent, true)
		}
		w.Begin()
		if r := w.Check("n2", sim.Usual); r.State != report.OK {
			t.Errorf("n2 says %q, want OK", r.Text())
		}
		w.PowerOff("n5")
		phone.Want(3*time.Minute, "n2: "+say.Offline("n5")+"*")
		if r := w.Check("n2", sim.Usual, "n6"); !strings.Contains(r.Text(), say.NotChecked("n6")) {
			t.Errorf("n2 says %q, want n6 not checked", r.Text())
		}
		w.PowerOff("n6")
		w.PowerOn("n5")
		saysOffline := func(a sim.Arrival) bool { return strings.Contains(a.String(), say.Offline("n6")) }
		if all := phone.Take(time.Minute); !slices.ContainsFunc(all, saysOffline) {
			t.Errorf("the phone got %q after the return of n5, want the death of n6", all)
		}
	})
}

func TestOutboundOnly_longWatchHidesNoDeath(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 2, Watch: 10 * time.Minute}, func(w *sim.World) {
		w.Begin()
		w.Advance(3 * time.Minute)
		w.PowerOff("n3")
		w.Advance(verdict.CheckInLasts + time.Second)
		for _, agent := range []string{"n1", "n2"} {
			if r := w.Check(agent, sim.Usual); !strings.Contains(r.Text(), say.Offline("n3")) || countVerdict(r, awa.Online) != 2 {
				t.Errorf("%s says %q, want only n3 offline", agent, r.Text())
			}
		}
	})
}

// While this process is paused, it takes no check-ins. That silence is its own.
func TestOutboundOnly_pauseIsNoOutage(t *testing.T) {
	withCluster(t, 1, func(s *scene) {
		s.list[0] = s.list[0].WithOutboundOnly(true)
		s.self.Kinds = awa.LaterKinds()
		pause := sync.OnceFunc(func() { advance(40 * time.Second) })
		s.cfg.Swept = func(r watch.Result) {
			s.want("verdict", r.Nodes[0].Verdict, awa.Online)
			pause()
		}
		w := s.watcher()
		s.runInBackground()
		w.CheckIn(awa.Caller{}, selfOf(s.list[0])) // which returns after 5 s
		advance(35*time.Second + 100*ms)
		w.CheckIn(awa.Caller{}, selfOf(s.list[0]))
		s.want("the last sweep is after the pause", time.Since(w.Last().At) < 10*time.Second, true)
	})
}

// After their restart, the agents don't know where the server used to report.
func TestOutboundOnly_returnToItsOnlyContactIsSoonKnownToAll(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 13, OutboundOnly: 1}, func(w *sim.World) {
		others := w.Names()[:11]
		for _, agent := range others {
			w.Block("n13", agent, true)
		}
		w.Begin()
		w.PowerOff("n13")
		w.Advance(time.Minute)
		w.PowerOff(others...)
		w.PowerOn(others...)
		w.Advance(40 * time.Second)
		w.PowerOn("n13")
		w.Advance(25 * time.Second)
		for _, agent := range others {
			wantVerdictIn(t, w.Cached(agent), "n13", awa.Online)
		}
	})
}

// n1 has just started, and hears of the distant contact n6 only from agents that remember it as the witness.
func TestOutboundOnly_deadNodeDoesNotReturnWithItsContact(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 7, OutboundOnly: 1}, func(w *sim.World) {
		w.Label("site", "a", "n1", "n3", "n5")
		w.Label("site", "b", "n2", "n4", "n6", "n7")
		w.SetSiteDelay(700 * time.Millisecond)
		for _, agent := range w.Names()[:5] {
			w.Block("n7", agent, true)
		}
		w.Begin()
		w.Advance(time.Minute)
		w.PowerOff("n1", "n6", "n7")
		w.Block("n1", "n6", true)
		w.Block("n6", "n1", true)
		w.Advance(20 * time.Second)
		w.PowerOn("n1", "n6")
		for range 25 {
			w.Advance(time.Second)
			if cached := w.Cached("n1"); len(cached.Status.Nodes) > 0 { // the first sweep has ended
				wantVerdictIn(t, cached, "n7", awa.Offline, awa.Unjudged)
			}
		}
	})
}

// n1 hears of n4 only from n2, which asks the contact n3 once in an interval.
func TestOutboundOnly_staysOnlineBehindBrokenPathAtAnyInterval(t *testing.T) {
	for _, interval := range []time.Duration{time.Second, 10 * time.Second, 30 * time.Second, time.Minute} {
		sim.Run(t, sim.Options{Agents: 4, OutboundOnly: 1, Watch: interval}, func(w *sim.World) {
			w.Block("n4", "n1", true)
			w.Block("n4", "n2", true)
			w.Begin()
			w.Advance(3 * time.Minute)
			w.Block("n1", "n3", true)
			w.Advance(3 * time.Minute)
			for range 20 {
				w.Advance(7 * time.Second)
				wantVerdictIn(t, w.Check("n1", sim.Usual), "n4", awa.Online)
			}
			w.PowerOff("n4")
			w.Advance(30*time.Second + 2*interval)
			wantVerdictIn(t, w.Check("n1", sim.Usual), "n4", awa.Offline)
		})
	}
}

// The check at n3 has time for the nearby contact n1, but not for the distant n2, which only n1 fails to reach.
func TestOutboundOnly_hastyCheckAdoptsNoBrokenPath(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 1}, func(w *sim.World) {
		w.Label("site", "a", "n1", "n3")
		w.Label("site", "b", "n2")
		w.SetSiteDelay(300 * time.Millisecond)
		w.Begin()
		w.Block("n1", "n2", true)
		w.Advance(time.Minute)
		for range 10 {
			w.Advance(time.Second)
			wantVerdictIn(t, w.Check("n3", 200*time.Millisecond), "n2", awa.Online, awa.Unjudged)
		}
		w.PowerOff("n2")
		w.Advance(30 * time.Second)
		wantVerdictIn(t, w.Check("n3", 200*time.Millisecond), "n2", awa.Offline)
	})
}

// The two contacts of n3 don't reach each other, and n1 may not send pings.
func TestOutboundOnly_prefersTheContactThatCanPing(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 1, Pings: 1}, func(w *sim.World) {
		w.Begin()
		w.ForbidPing("n1", true)
		w.Block("n1", "n2", true)
		w.Block("n2", "n1", true)
		w.Advance(time.Minute)
		wantVerdictIn(t, w.Cached("n3"), "p1", awa.Online)
	})
}

// Without a witness, n1 takes n2 for offline. A check at n3 has no time for n2, which n3 has reached a moment ago.
func TestOutboundOnly_hastyCheckAdoptsNoDisputedDeath(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, OutboundOnly: 1}, func(w *sim.World) {
		const haste = 200 * time.Millisecond
		w.Label("site", "a", "n1", "n3")
		w.Label("site", "b", "n2")
		w.SetSiteDelay(300 * time.Millisecond)
		w.Begin()
		w.Block("n1", "n2", true)
		w.Block("n2", "n1", true)
		w.Advance(time.Minute)
		for range 10 {
			w.Advance(time.Second)
			wantVerdictIn(t, w.Check("n3", haste), "n2", awa.Online, awa.Unjudged)
		}
		w.PowerOff("n2")
		for range 15 {
			w.Advance(time.Second)
			wantVerdictIn(t, w.Check("n3", haste), "n2", awa.Offline, awa.Unjudged)
		}
		wantVerdictIn(t, w.Check("n3", haste), "n2", awa.Offline)
	})
}
