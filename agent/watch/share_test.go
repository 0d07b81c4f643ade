package watch_test

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// resetReports makes all agents report that they miss no node. It returns the observer's share, and the other nodes.
func (s *scene) resetReports() (mine, outside []awa.Node) {
	share := awa.WatchShareOf(observer.UID, len(s.list))
	for i, n := range s.list {
		s.list[i].Changed = s.self.State // no node is newer than the list that all agents have
		s.editAnswer(n, func(a *awa.Self) { *a, a.Sees = selfOf(n), []uint64{} })
		if share.Has(n.ID) {
			mine = append(mine, n)
		} else {
			outside = append(outside, n)
		}
	}
	return mine, outside
}

func ids(nodes []awa.Node) (all []uint64) {
	for _, n := range nodes {
		all = append(all, n.ID)
	}
	return all
}

// reportMissing makes the agents report the nodes as missing, in addition to those that they already report.
func (s *scene) reportMissing(agents, nodes []awa.Node) {
	for _, n := range agents {
		s.editAnswer(n, func(a *awa.Self) { a.Sees = slices.Sorted(slices.Values(append(ids(nodes), a.Sees...))) })
	}
}

// kill makes nodes refuse connections, and makes the agents in missedBy report them as missing.
func (s *scene) kill(nodes, missedBy []awa.Node) {
	s.setAllReplies(nodes, refuses)
	s.reportMissing(missedBy, nodes)
}

// sweeps runs n background sweeps, and returns what they saw.
func (s *scene) sweeps(n int) (all []watch.Result) {
	ctx, cancel := context.WithCancel(s.Context())
	s.cfg.Swept = func(l watch.Result) {
		all = append(all, l)
		if len(all) == n {
			cancel()
		}
	}
	testaid.NoError(s, s.watcher().Run(ctx))
	return all
}

// In a long list, the agent either pings a node or relies on other agents' reports. All agents ping the voters.
func TestMonitor_Run_share(t *testing.T) {
	withCluster(t, 2000, func(s *scene) {
		mine, outside := s.resetReports()
		s.reportMissing(mine, []awa.Node{{ID: 4711}}) // not on this agent's list yet
		s.cfg.VoterUIDs = func() []string { return []string{outside[0].UID} }
		mine = append(mine, outside[0])
		l := s.sweeps(2)[1]
		s.want("online", countOnline(l.Nodes), 2000)
		s.want("pings", s.pings(s.list...), 2*l.Pinged)
		wantBetween(s, "pinged", l.Pinged, 80, 120)
		for _, st := range l.Nodes {
			own := slices.Contains(ids(mine), st.Node.ID)
			if own != (st.Told == 0) || own != (st.Self != nil) || st.Since.IsZero() {
				s.Fatalf("in the share: %v; the sweep gives %+v, want a time, and an answer if so or else reports",
					own, st)
			}
		}
	})
}

// If too few agents answer to cover the list, a node isn't online just because no agent misses it. The agent pings as
// many nodes as it can.
func TestMonitor_Run_share_few(t *testing.T) {
	withCluster(t, 2000, func(s *scene) {
		s.resetReports()
		for some := range slices.Chunk(s.list, 200) {
			s.setAllReplies(some[1:], blackHole)
		}
		l := s.sweeps(3)[2]
		for _, st := range l.Nodes {
			if st.Told > 0 || st.Verdict == awa.Online && st.Node.ID%200 != 1 {
				s.Fatalf("the sweep gives %+v, want no verdict from reports and no silent node online", st)
			}
		}
		wantBetween(s, "known after three sweeps", len(l.Nodes), 250, 2000)
		wantBetween(s, "pinged by the last one", l.Pinged, 80, 200)
	})
}

// If more nodes are missing than the agent can ping, it accepts second-hand reports from several agents, and asks for no
// second opinions. It never accepts a single agent's report, even if that lists a node several times.
func TestMonitor_Run_share_many(t *testing.T) {
	withCluster(t, 2000, func(s *scene) {
		mine, outside := s.resetReports()
		dead, alive := outside[:300], ids(outside[300:500])
		s.setAllReplies(dead, blackHole)
		for _, n := range s.list {
			s.editAnswer(n, func(a *awa.Self) { a.Hears = awa.NewIDSet(slices.Values(ids(dead))) })
		}
		s.editAnswer(mine[0], func(a *awa.Self) { a.Sees, a.Hears = slices.Repeat(alive, 3), awa.NewIDSet(slices.Values(alive)) })
		p := s.useProber(&prober{})
		for _, l := range s.sweeps(2) {
			testaid.NoError(s, awa.ClusterStatus{Agent: "n1", Nodes: l.Nodes}.Check()) // clients accept the status
			s.want("offline", len(l.Nodes)-countOnline(l.Nodes), len(dead))
			s.want("pinged", l.Pinged, len(mine)+40)
		}
		s.want("agents asked", p.asked.Load(), 0)
	})
}

// All agents learn of a node's health code, because the agents that ping the node report it. If there are too many such
// nodes for one sweep, the agent pings them in turns. The codes disappear as soon as the nodes recover.
func TestMonitor_Run_share_ailing(t *testing.T) {
	withCluster(t, 500, func(s *scene) {
		mine, outside := s.resetReports()
		ill := outside[:150]
		s.editAnswer(mine[0], func(a *awa.Self) { a.Ailing = ids(ill) })
		for _, n := range ill {
			s.editAnswer(n, func(a *awa.Self) {
				a.Health, a.Checks = []awa.HealthCode{awa.DiskFull}, []awa.CheckResult{{Name: "disk", State: awa.CheckCritical}}
			})
		}
		known := func() (n int) {
			for _, st := range s.runFor(2 * time.Second).Nodes {
				if len(st.Checks) > 0 && (len(st.Ails) > 0 || st.Self != nil && len(st.Self.Health) > 0) {
					n++
				}
			}
			return n
		}
		for i := range 20 {
			s.want("known to be ill", known(), min(40*(i+1), len(ill)))
		}
		s.resetReports()
		s.want("ill after all are well", known(), 0)
	})
}

// A full volume is not in the health of an answer, but spreads like a health code.
func TestMonitor_Run_share_fullVolume(t *testing.T) {
	withCluster(t, 500, func(s *scene) {
		mine, outside := s.resetReports()
		full := outside[:50] // more than one sweep pings
		s.editAnswer(mine[0], func(a *awa.Self) { a.Ailing = ids(full) })
		for _, n := range append(slices.Clone(full), mine[1]) {
			s.editAnswer(n, func(a *awa.Self) { a.Disks = map[awa.HealthCode]string{awa.FileSystemFull: "/tmp"} })
		}
		known := 0
		for _, st := range s.runFor(10 * time.Second).Nodes {
			known += len(st.Disks)
		}
		s.want("known to be full", known, len(full)+1)
		s.want("reported as ailing", slices.Contains(s.w.Rumors().Ailing, mine[1].ID), true)
	})
}

// A goodbye from a restart doesn't explain an outage minutes later, unless the same process was still answering.
func TestMonitor_Run_share_goodbye(t *testing.T) {
	for name, test := range map[string]struct {
		pinged    bool // by this agent, which therefore knows that the process is the same
		after     time.Duration
		explained bool
	}{
		"just now":                     {false, 30 * time.Second, true},
		"it was back within a second":  {false, 5 * time.Minute, false},
		"it answered until it stopped": {true, 2 * time.Minute, true},
	} {
		runCase(t, name, 300, func(s *scene) {
			mine, outside := s.resetReports()
			n := map[bool]awa.Node{true: mine[0], false: outside[0]}[test.pinged]
			s.runFor(time.Second)
			s.w.RecordGoodbye(n.UID, "", awa.StopRestart)
			s.runFor(test.after)
			s.setReplies(n, blackHole)
			st := s.sweep()[n.ID-1]
			s.want("verdict", st.Verdict, awa.Offline)
			s.want("explained", st.Goodbye != nil, test.explained)
		})
	}
}

// A live check that runs during a background sweep overrides the reports in that sweep.
func TestMonitor_Run_share_meanwhile(t *testing.T) {
	withCluster(t, 500, func(s *scene) {
		mine, outside := s.resetReports()
		n := outside[5]
		s.setReplies(mine[0], blackHole) // so that a sweep takes as long as a ping
		s.useProber(&prober{})
		s.runFor(2 * time.Second)
		time.AfterFunc(10*ms, func() {
			s.setReplies(n, refuses)
			s.want("for the caller", s.w.SweepNamed(12, []string{n.Name}, 0).Nodes[0].Verdict, awa.Offline)
		})
		s.want("in the background", s.runFor(2 * time.Second).Nodes[n.ID-1].Verdict, awa.Offline)
	})
}

// An agent that misses no node always reports an empty Sees. A nil Sees would mean that it has not swept yet.
func TestMonitor_Rumors_healthy(t *testing.T) {
	withCluster(t, 2000, func(s *scene) {
		mine, outside := s.resetReports()
		s.reportMissing(mine[:1], outside[:1])
		s.setReplies(outside[0], answers.delayed(200*ms)) // so each sweep lasts beyond its first pings
		w := s.watcher()
		for at := time.Second; at < 6*time.Second; at += 50 * ms {
			time.AfterFunc(at, func() {
				if sees := w.Rumors().Sees; sees == nil || len(sees) > 0 {
					s.Errorf("after %s, Rumors().Sees = %#v, want an empty list that is not nil", at, sees)
				}
			})
		}
		s.runFor(6 * time.Second)
	})
}

// These tests cover long lists: which reports an agent accepts about nodes that it doesn't ping, and which nodes it pings
// outside its share. Each call of runFor(1) is one background sweep that takes no time.

// If more nodes are reported missing than the agent can ping, it accepts the reports of two agents and passes them on.
// One agent's report is not enough, so the node's status stays unknown.
func TestMonitor_Run_believes_two(t *testing.T) {
	for _, c := range []struct{ dead, agents, offline, hears int }{
		{60, 2, 60, 60},
		{60, 1, 40, 0},
		{41, 2, 41, 41},
		{40, 2, 40, 0}, // few enough for each agent to ping them all
	} {
		runCase(t, c, 300, func(s *scene) {
			mine, outside := s.resetReports()
			s.kill(outside[:c.dead], mine[:c.agents])
			all := s.runFor(1).Nodes
			s.want("online", countOnline(all), 300-c.dead)
			s.want("offline", len(all)-countOnline(all), c.offline)
			s.want("passed on", len(slices.Collect(s.w.Rumors().Hears.All())), c.hears)
		})
	}
}

// The agent accepts reports only if ten reported nodes fail its own ping, plus ten for each reported node that answers.
func TestMonitor_Run_believes_what_it_finds_too(t *testing.T) {
	for answering, offline := range map[int]int{3: 60, 4: 40} { // it pings 40 nodes outside its share
		runCase(t, answering, 300, func(s *scene) {
			mine, outside := s.resetReports()
			s.kill(outside[:60], mine)
			s.reportMissing(mine, mine[:answering])
			all := s.runFor(1).Nodes
			s.want("offline", len(all)-countOnline(all), offline)
		})
	}
}

// A node that no agent misses is online once twenty agents have reported. With fewer, the agent pings more nodes itself.
func TestMonitor_Run_believes_twenty_voices(t *testing.T) {
	for reporting, more := range map[int]int{20: 0, 19: 40} {
		runCase(t, reporting, 300, func(s *scene) {
			mine, outside := s.resetReports()
			for _, n := range append(outside, mine[reporting:]...) {
				s.answerAs(n, selfOf(n)) // it has not swept yet
			}
			l := s.runFor(1)
			s.want("pinged", l.Pinged, len(mine)+more)
			s.want("online", countOnline(l.Nodes), len(mine)+cmp.Or(more, len(outside)))
		})
	}
}

// The agent's own ping outweighs reports for ten seconds. A report that a node is away also stays in force for ten seconds
// after the reports stop.
func TestMonitor_Run_believes_nobody_for_a_while(t *testing.T) {
	for age, changed := range map[time.Duration]int{10*time.Second - 1: 40, 10 * time.Second: 100} { // it pings forty
		runCase(t, age, 300, func(s *scene) {
			mine, outside := s.resetReports()
			s.sweep() // a live sweep pings all nodes
			advance(age)
			s.kill(outside[:100], mine)
			s.want("online after its own pings", countOnline(s.runFor(1).Nodes), 300-changed)
			s.want("online a moment later", countOnline(s.runFor(1).Nodes), 200)
			advance(age - 1) // the sweep ended a nanosecond later
			s.setAllReplies(s.list, answers)
			s.resetReports()
			s.want("online after others missed them", countOnline(s.runFor(1).Nodes), 200+changed)
		})
	}
}

// An agent pings forty nodes outside its share: first nodes that several agents miss, then nodes that one agent misses.
// At least ten pings go to nodes that were away. If several agents miss more than forty nodes, twenty of those come first.
func TestMonitor_Run_pings_besides(t *testing.T) {
	for _, c := range []struct{ several, one, away [2]int }{ // {how many exist, how many are pinged}
		{[2]int{10, 10}, [2]int{10, 10}, [2]int{30, 20}},
		{[2]int{}, [2]int{60, 35}, [2]int{5, 5}},
		{[2]int{}, [2]int{60, 30}, [2]int{20, 10}},
		{[2]int{40, 40}, [2]int{10, 0}, [2]int{}},
		{[2]int{41, 30}, [2]int{10, 10}, [2]int{}},
	} {
		runCase(t, c, 400, func(s *scene) {
			mine, outside := s.resetReports()
			several, one, away := outside[:c.several[0]], outside[60:][:c.one[0]], outside[120:][:c.away[0]]
			s.setAllReplies(away, refuses)
			s.sweep()
			s.reportMissing(mine[:2], several)
			s.reportMissing(mine[:1], one)
			clear(s.attempts)
			s.runFor(1)
			s.want("pinged of those that several miss", s.pings(several...), c.several[1])
			s.want("pinged of those that one misses", s.pings(one...), c.one[1])
			s.want("pinged of those that were away", s.pings(away...), c.away[1])
		})
	}
}

// With a long list, every other sweep is interim. With a short list, none is.
func TestMonitor_Run_interim(t *testing.T) {
	for n, want := range map[int][]bool{250: {false, false, false}, 251: {true, false, true}} {
		runCase(t, n, n, func(s *scene) {
			for i, l := range s.sweeps(3) {
				s.want("interim", l.Interim, want[i])
			}
		})
	}
}
