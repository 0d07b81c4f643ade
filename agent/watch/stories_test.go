package watch_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// runInBackground runs the background sweeps until the test ends.
func (s *scene) runInBackground() {
	var running sync.WaitGroup
	running.Go(func() { s.watcher().Run(s.Context()) })
	s.Cleanup(running.Wait)
}

// Checks don't wait long for a node that is known to be dead. That must not hide its slow answers to other sweeps.
func TestStory_slowAgentReturnsDuringConstantChecks(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		s.setReplies(s.list[2], blackHole)
		s.runInBackground()
		advance(20 * time.Second)
		s.setReplies(s.list[2], answers.delayed(900*time.Millisecond))
		var st awa.NodeStatus
		for s.now() < 35*time.Second {
			st = s.watcher().SweepShared(0, checkTime).Nodes[2]
		}
		s.want("n3 in a check 15 s after its return", st.Verdict, awa.Online)
	})
}

// A check that doesn't wait for a dead node still tells what the background sweeps have found out.
func TestStory_quickCheckKeepsTheCause(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 1, Ports: 2}, func(w *sim.World) {
		w.Begin()
		w.DropTCP("t1", true)
		w.Advance(time.Minute)
		for range 60 {
			if st := w.Check("n1", sim.Usual).Status.Nodes[1]; st.Symptom != awa.CauseOnlyPing {
				t.Errorf("a check gives t1 the symptom %q, want %q", st.Symptom.Name(), awa.CauseOnlyPing.Name())
				return
			}
			w.Advance(time.Second)
		}
	})
}

// If the nodes that a check pings have fallen silent, earlier answers don't stand in for the rest.
func TestStory_outageOutdatesEarlierAnswers(t *testing.T) {
	withCluster(t, 200, func(s *scene) {
		s.cfg.InFlight = 40
		s.cfg.MaxOpen = 40 // too few to wait for all nodes
		s.runFor(10 * time.Second)
		s.setAllReplies(s.list, blackHole)
		s.want("online nodes in a check after all have died",
			countOnline(s.watcher().SweepShared(0, checkTime).Nodes), 0)
	})
}

// If many servers accept a connection and no handshake ends, the agent suspects itself.
func TestStory_stalledHandshakesKillNoNode(t *testing.T) {
	for stalled, want := range map[int]awa.Verdict{3: awa.Offline, 60: awa.Unjudged} {
		runCase(t, stalled, 200, func(s *scene) {
			s.setAllReplies(s.list[:stalled], reply{hangs: true, stage: awa.StageTLS})
			for _, st := range s.watcher().SweepShared(0, checkTime).Nodes[:stalled] {
				s.want(st.Node.Name+" in a check", st.Verdict, want)
			}
		})
	}
}

// In a long list, only checks ping most nodes. A slow answer counts, although others report the node online meanwhile.
func TestStory_slowAnswerInALongListShowsAReboot(t *testing.T) {
	withCluster(t, 600, func(s *scene) {
		s.cfg.PingTimeout = 3 * time.Second
		for _, n := range s.list {
			s.editAnswer(n, func(self *awa.Self) {
				self.Sees = []uint64{}
				self.Boot = "first"
				self.Instance = "first"
			})
		}
		s.runInBackground()
		advance(10 * time.Second)
		slow := s.list[slices.IndexFunc(s.list, func(n awa.Node) bool { return s.pings(n) == 0 })]
		s.watcher().SweepShared(0, checkTime)
		s.setReplies(slow, answers.delayed(2500*time.Millisecond))
		const reboots = 3
		for boot := range reboots {
			advance(11 * time.Second)
			s.editAnswer(slow, func(self *awa.Self) {
				self.Boot = fmt.Sprint(boot)
				self.Instance = self.Boot
			})
			s.watcher().SweepShared(0, checkTime)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		noticed := slices.DeleteFunc(slices.Clone(s.events),
			func(e awa.Event) bool { return e.Kind != awa.EventRebooted })
		s.want("reboots in the events, with a check after each", len(noticed), reboots)
	})
}

func TestStory_ownLinkMakesNoOtherNodeFlap(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
		w.Begin()
		for range 5 {
			w.SetLink("n1", false)
			w.Advance(30 * time.Second)
			w.SetLink("n1", true)
			w.Advance(15 * time.Second)
		}
		for _, st := range w.Check("n1", sim.Usual).Status.Nodes[1:] {
			if st.Flapping > 0 {
				t.Errorf("a check at n1 says that %s flaps with %d changes, want no flapping",
					st.Node.Name, st.Flapping)
			}
		}
	})
}

// A local check has no result after a restart of its agent. It is OK meanwhile only if it was OK before.
func TestStory_failingCheckIsNotOKWhilePending(t *testing.T) {
	for before, wantOK := range map[awa.CheckState]bool{awa.CheckCritical: false, awa.CheckOK: true} {
		sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
			w.SetCheck("n2", before)
			w.Begin()
			w.Stop("n2", awa.StopRestart)
			w.SetCheck("n2", awa.CheckPending)
			w.Start("n2")
			for range 3 {
				if got := w.Check("n1", sim.Usual).State; (got == report.OK) != wantOK {
					t.Errorf("raid on n2 was %s and is pending: a check at n1 is %v, want OK: %v", before, got, wantOK)
				}
				w.Advance(10 * time.Second)
			}
		})
	}
}

// In a long list, an agent that starts needs several sweeps for all nodes if no other agent reports on them.
func TestStory_verdictFromBeforeRestartIsNotShown(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 1, StandIns: 260}, func(w *sim.World) {
		w.Begin()
		w.Advance(10 * time.Second)
		w.PowerOff(w.Names()...)
		w.Advance(time.Minute)
		w.PowerOn("n1")
		w.Advance(4 * time.Second)
		if online := countOnline(w.Cached("n1").Status.Nodes); online > 1 {
			t.Errorf("the first background sweep has %d nodes online, want only n1", online)
		}
	})
}

// n1 hears of p1 only through n3, which has it from the watcher n2.
func TestStory_secondHandAnswerEndsWithItsWatcher(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
		w.Label("site", "b", "n2")
		w.WatchFrom("p1", "b")
		w.Begin()
		w.Block("n1", "n2", true)
		w.Advance(time.Minute)
		w.PowerOff("n2", "p1")
		w.Advance(time.Minute)
		if st := w.Check("n1", sim.Usual).Status.Nodes[3]; st.Symptom != awa.CauseNoWatcher {
			t.Errorf("a check calls p1 %s (%s), want it to lack a watcher", st.Verdict, st.Error)
		}
	})
}

// The agent that a firewall keeps out can't see why a node has gone.
func TestStory_witnessKnowsTheCause(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		w.Begin()
		w.Block("n1", "n3", true)
		w.Advance(time.Minute)
		w.Kill("n3")
		w.Advance(30 * time.Second)
		if st := w.Check("n1", sim.Usual).Status.Nodes[2]; st.Symptom != awa.CauseRefused {
			t.Errorf("a check calls n3 %s (%s), want the refusal that n2 gets", st.Verdict, st.Error)
		}
	})
}

// A spare stops pinging once the watchers are back, even if it always gets its result first.
func TestStory_spareIsRelieved(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4, Pings: 300}, func(w *sim.World) {
		w.Label("site", "a", w.Names()...)
		w.Label("site", "b", "n4")
		w.SetSiteDelay(300 * time.Millisecond)
		w.Begin()
		for _, isCut := range []bool{true, false} {
			for _, watcher := range []string{"n1", "n2", "n3"} {
				w.Block("n4", watcher, isCut)
			}
			for i := range 120 {
				w.StartCheck(w.Names()[i%4], sim.Usual)
				w.Advance(time.Second / 2)
			}
		}
		isReported := func(st awa.NodeStatus) bool { return len(st.ReportedBy) > 0 }
		if own := slices.DeleteFunc(slices.Clone(w.Cached("n4").Status.Nodes[4:]), isReported); len(own) > 0 {
			t.Errorf("n4 pings %d nodes itself, want it to use the results of the watchers", len(own))
		}
	})
}

// The dead nodes of an agent's own share must leave some of its pings to the other nodes.
func TestLongList_findsReturnOutsideShareWhileHalfIsDead(t *testing.T) {
	testaid.Slow(t)
	const agents = 262
	sim.Run(t, sim.Options{Agents: 2, StandIns: agents - 2}, func(w *sim.World) {
		w.Begin()
		nodes := w.Cached("n1").Status.Nodes
		own := awa.WatchShareOf(nodes[0].Node.UID, agents)
		others := awa.WatchShareOf(nodes[1].Node.UID, agents)
		half := nodes[agents/2:]
		i := slices.IndexFunc(half, func(n awa.NodeStatus) bool { return !own.Has(n.Node.ID) && others.Has(n.Node.ID) })
		returning := half[i].Node.Name
		w.PowerOff(w.Names()[agents/2:]...)
		w.Advance(time.Minute)
		w.Block("n2", returning, true) // so n2 goes on reporting it
		w.PowerOn(returning)
		w.Advance(90 * time.Second) // about 80 nodes take turns, ten in each sweep
		wantVerdictIn(t, w.Cached("n1"), returning, awa.Online)
	})
}

// n1 and n4 hear of n2 only from n3. n4 is off while n2 returns, so it still has the announcement afterward.
func TestStory_rebootBehindBrokenPathExcusesOneOutage(t *testing.T) {
	for name, isAnnounced := range map[string]bool{"then it dies": false, "then it reboots again": true} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
				w.Begin()
				blockFor(w, "n2", "n1", "n4")
				w.Block("n2", "n1", true)
				w.Stop("n2", awa.StopReboot)
				w.PowerOff("n2")
				w.Advance(30 * time.Second)
				w.PowerOff("n4")
				w.PowerOn("n2")
				w.Advance(30 * time.Second)
				if isAnnounced {
					w.Stop("n2", awa.StopReboot)
				}
				w.PowerOff("n2")
				w.PowerOn("n4")
				w.Advance(30 * time.Second)
				if st := statusIn(w.Cached("n1"), "n2"); st.Verdict != awa.Offline || (st.Goodbye != nil) != isAnnounced {
					t.Errorf("n2 is %s, with the announcement %v", st.Verdict, st.Goodbye)
				}
			})
		})
	}
}
