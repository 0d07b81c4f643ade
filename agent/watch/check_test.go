package watch_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

// concurrently calls f n times at once.
func concurrently(n int, f func(i int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { f(i) })
	}
	all.Wait()
}

// Callers share a sweep if they have the same list and similar time limits. Many different limits cause only a few sweeps.
func TestMonitor_Shared(t *testing.T) {
	for name, c := range map[string]struct {
		callers, states int
		within, step    time.Duration // the first caller's time limit, and the increase for each further caller
		sweeps          int
	}{
		"a thousand":                    {1000, 1, 0, 0, 1},
		"one has just changed the list": {2, 2, 0, 0, 2},
		"about as long":                 {2, 1, 2700 * ms, 99 * ms, 1},
		"longer":                        {2, 1, 2700 * ms, 100 * ms, 2},
		"as long as any sweep":          {2, 1, 0, 10 * time.Second, 1},
		"not quite":                     {2, 1, 0, 9900 * ms, 2},
		"each another time":             {64, 1, 3 * time.Second, 100 * ms, 9},
	} {
		runCase(t, name, 3, func(s *scene) {
			s.setAllReplies(s.list, answers.delayed(100*ms))
			concurrently(c.callers, func(i int) {
				l := s.watcher().SweepShared(uint64(i%c.states), c.within+time.Duration(i)*c.step)
				s.want("began", l.At, s.began)
				s.want("took", l.Took, 100*ms)
				s.want("online", countOnline(l.Nodes), 3)
			})
			s.want("sweeps", s.pings(s.list[0]), c.sweeps)
			s.want("a later caller's sweep began after", s.w.SweepShared(0, c.within).At.Sub(s.began), 100*ms)
		})
	}
}

// A caller with a time limit gets the results known by then, with second opinions.
func TestMonitor_Shared_within(t *testing.T) {
	for within, want := range map[time.Duration]int{
		ms: 1, 99 * ms: 1, 1200 * ms: 101, 1700 * ms: 101, 2700 * ms: 201, 3000 * ms: 201, 3700 * ms: 301, 20 * time.Second: 500,
	} {
		runCase(t, within, 500, func(s *scene) {
			s.setAllReplies(s.list[1:], blackHole)
			s.cfg.OpinionClient, s.cfg.InFlight, s.cfg.MaxOpen = &prober{}, 100, 100
			judged := 0
			for _, st := range s.watcher().SweepShared(1, within).Nodes {
				switch {
				case st.Verdict == awa.Unjudged && st.Since.IsZero():
				case st.Verdict == awa.Offline && st.Asked == 1, st.Node.ID == 1 && st.Verdict == awa.Online:
					judged++
				default:
					s.Fatalf("SweepShared gives %+v, want n1 online, and the rest unjudged or offline by one opinion",
						st)
				}
			}
			s.want("judged", judged, want)
			wantBetween(s, "took", s.now(), 0, within)
		})
	}
}

// checkTime is the time limit that check_awa sends by default.
const checkTime = 3900 * time.Millisecond

// withDevice runs a test for each kind of node without an agent, with one agent and with five. The last of five is no
// watcher. The device has its own site, so that SetSiteDelay is its distance.
func withDevice(t *testing.T, test func(t *testing.T, w *sim.World, agents []string, device string)) {
	for _, agents := range []int{1, 5} {
		for device, o := range map[string]sim.Options{"t1": {Ports: 1}, "p1": {Pings: 1}} {
			t.Run(fmt.Sprint(device, " ", agents), func(t *testing.T) {
				o.Agents = agents
				sim.Run(t, o, func(w *sim.World) {
					w.Label("site", "far", device)
					w.DropPing(device, device == "t1")
					test(t, w, w.Names()[:agents], device)
				})
			})
		}
	}
}

// wantQuickChecks checks a node from some agents, alone and with all other nodes. want is "" for any verdict.
func wantQuickChecks(t *testing.T, w *sim.World, agents []string, node string, want awa.Verdict) {
	t.Helper()
	for range 8 {
		for _, agent := range agents {
			for _, only := range [][]string{nil, {node}} {
				began := time.Now()
				got := statusIn(w.Check(agent, checkTime, only...), node).Verdict
				if took := time.Since(began); took > time.Second || (want != "" && got != want) {
					t.Errorf("a check of %v at %s says %s after %v, want %q within a second", only, agent, got, took, want)
					return
				}
			}
		}
		advance(1700 * time.Millisecond)
	}
}

func TestHurry_nodeKnownToBeDown(t *testing.T) {
	withDevice(t, func(t *testing.T, w *sim.World, agents []string, device string) {
		w.Begin()
		w.PowerOff(device)
		w.Advance(time.Minute)
		wantQuickChecks(t, w, agents, device, awa.Offline)

		w.PowerOn(device)
		w.Advance(6 * time.Second)
		wantQuickChecks(t, w, agents, device, awa.Online)
	})
}

func TestHurry_agentKnownToBeDown(t *testing.T) {
	for _, agents := range []int{2, 5} {
		sim.Run(t, sim.Options{Agents: agents, Ports: 1}, func(w *sim.World) {
			w.Begin()
			w.PowerOff("n1")
			w.Advance(10 * time.Second)
			wantQuickChecks(t, w, w.Names()[1:agents], "n1", awa.Offline)

			w.PowerOn("n1")
			if st := statusIn(w.Check("n2", checkTime), "n1"); st.Verdict != awa.Online {
				t.Errorf("the first check after its return: %s, want online", statusText(st))
			}
		})
	}
}

// A node under maintenance is not waited for even at the moment of its death, and only a full ping declares it dead.
func TestHurry_maintenance(t *testing.T) {
	withDevice(t, func(t *testing.T, w *sim.World, agents []string, device string) {
		w.Maintain(device, time.Hour)
		w.SetSiteDelay(1500 * time.Millisecond)
		w.Begin()
		wantQuickChecks(t, w, agents, device, awa.Online)

		w.PowerOff(device)
		wantQuickChecks(t, w, agents, device, "")
		w.Advance(time.Minute)
		wantQuickChecks(t, w, agents, device, awa.Offline)
	})
}

func TestHurry_slowNodeReturnsDuringConstantChecks(t *testing.T) {
	withDevice(t, func(t *testing.T, w *sim.World, agents []string, device string) {
		w.SetSiteDelay(2500 * time.Millisecond)
		w.PowerOff(device)
		w.Begin()
		w.Advance(5 * time.Second)
		w.PowerOn(device)
		returned := time.Now()
		for statusIn(w.Check(agents[len(agents)-1], checkTime), device).Verdict != awa.Online {
			if time.Since(returned) > 15*time.Second {
				t.Error("it is not online 15 s after its return")
				return
			}
			advance(10 * time.Millisecond)
		}
	})
}

func TestHurry_nodeThatWasOnlineKeepsItsTime(t *testing.T) {
	withDevice(t, func(t *testing.T, w *sim.World, _ []string, device string) {
		w.SetSiteDelay(2500 * time.Millisecond)
		w.Begin()
		for range 30 {
			if st := statusIn(w.Check("n1", checkTime), device); st.Verdict != awa.Online || st.Background {
				t.Errorf("a check says %s, from the background: %v; want online by its own ping", statusText(st), st.Background)
				return
			}
			advance(2 * time.Second)
		}
	})
}

// Quick checks can follow each other more closely than slow ones.
func TestHurry_silentPortGetsNoMoreAttempts(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 1, Ports: 1}, func(w *sim.World) {
		w.PowerOff("t1")
		w.Begin()
		w.TakeProbes("t1")
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
			w.Check("n1", checkTime)
		}
		connections := 0
		for _, probe := range w.TakeProbes("t1") {
			if !probe.IsPing {
				connections++
			}
		}
		if connections == 0 || connections > 44 {
			t.Errorf("%d connections in a minute, want two in 3 s", connections)
		}
	})
}
