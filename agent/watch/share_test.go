package watch_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// long makes all agents say that they see every node. It returns the observer's share, and the other nodes.
func (s *scene) long() (mine, outside []awa.Node) {
	share := awa.WatchShareOf(observer.UID, len(s.list))
	for i, n := range s.list {
		s.list[i].Changed = s.self.State // no node is newer than the list that all agents have
		s.says(n, func(a *awa.Self) { *a, a.Sees = selfOf(n), []uint64{} })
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

// miss has some agents miss further nodes.
func (s *scene) miss(agents, nodes []awa.Node) {
	for _, n := range agents {
		s.says(n, func(a *awa.Self) { a.Sees = slices.Sorted(slices.Values(append(ids(nodes), a.Sees...))) })
	}
}

// die has nodes refuse connections, and some agents miss them.
func (s *scene) die(nodes, missedBy []awa.Node) {
	s.setAll(nodes, refuses)
	s.miss(missedBy, nodes)
}

// sweeps runs n background sweeps, and returns what they saw.
func (s *scene) sweeps(n int) (all []watch.Result) {
	ctx, cancel := context.WithCancel(s.Context())
	s.cfg.Swept = func(l watch.Result) {
		if all = append(all, l); len(all) == n {
			cancel()
		}
	}
	testaid.NoError(s, s.watcher().Run(ctx))
	return all
}

// Every node of a long list is pinged by this agent or told by one that it pinged. Voters are pinged by all.
func TestWatcher_Run_share(t *testing.T) {
	in(t, 2000, func(s *scene) {
		mine, outside := s.long()
		s.miss(mine, []awa.Node{{ID: 4711}}) // which this agent does not have yet
		s.cfg.Always = func() []string { return []string{outside[0].UID} }
		mine = append(mine, outside[0])
		l := s.sweeps(2)[1]
		s.want("online", online(l.Nodes), 2000)
		s.want("pings", s.pings(s.list...), 2*l.Pinged)
		wantBetween(s, "pinged", l.Pinged, 80, 120)
		for _, st := range l.Nodes {
			own := slices.Contains(ids(mine), st.Node.ID)
			if own != (st.Told == 0) || own != (st.Self != nil) || st.Since.IsZero() {
				s.Fatalf("in the share: %v: %+v", own, st)
			}
		}
	})
}

// Where so few agents answer that none of them may look at a node, it is not online since nobody
// misses it: each agent pings what it can.
func TestWatcher_Run_share_few(t *testing.T) {
	in(t, 2000, func(s *scene) {
		s.long()
		for some := range slices.Chunk(s.list, 200) {
			s.setAll(some[1:], blackHole)
		}
		l := s.sweeps(3)[2]
		for _, st := range l.Nodes {
			if st.Told > 0 || st.Verdict == awa.Online && st.Node.ID%200 != 1 {
				s.Fatalf("%+v", st)
			}
		}
		wantBetween(s, "known after three sweeps", len(l.Nodes), 250, 2000)
		wantBetween(s, "pinged by the last one", l.Pinged, 80, 200)
	})
}

// When more nodes are missed than an agent may ping, it believes several others that have heard it of several, and asks
// for no second opinions of those. It never believes one alone, however often that repeats itself.
func TestWatcher_Run_share_many(t *testing.T) {
	in(t, 2000, func(s *scene) {
		mine, outside := s.long()
		dead, alive := outside[:300], ids(outside[300:500])
		s.setAll(dead, blackHole)
		for _, n := range s.list {
			s.says(n, func(a *awa.Self) { a.Hears = awa.NewIDSet(slices.Values(ids(dead))) })
		}
		s.says(mine[0], func(a *awa.Self) { a.Sees, a.Hears = slices.Repeat(alive, 3), awa.NewIDSet(slices.Values(alive)) })
		p := s.asks(&prober{})
		for _, l := range s.sweeps(2) {
			testaid.NoError(s, awa.ClusterStatus{Agent: "n1", Nodes: l.Nodes}.Check()) // clients believe it
			s.want("offline", len(l.Nodes)-online(l.Nodes), len(dead))
			s.want("pinged", l.Pinged, len(mine)+40)
		}
		s.want("agents asked", p.asked.Load(), 0)
	})
}

// A health code of a node is known to all agents: those that watch it report it. More such nodes than one can ping are
// not well by turns, and none is ill for longer than it is.
func TestWatcher_Run_share_ailing(t *testing.T) {
	in(t, 500, func(s *scene) {
		mine, outside := s.long()
		ill := outside[:150]
		s.says(mine[0], func(a *awa.Self) { a.Ailing = ids(ill) })
		for _, n := range ill {
			s.says(n, func(a *awa.Self) {
				a.Health, a.Checks = []awa.HealthCode{awa.DiskFull}, []awa.CheckResult{{Name: "disk", State: awa.CheckCritical}}
			})
		}
		known := func() (n int) {
			for _, st := range s.live(2 * time.Second).Nodes {
				if len(st.Checks) > 0 && (len(st.Ails) > 0 || st.Self != nil && len(st.Self.Health) > 0) {
					n++
				}
			}
			return n
		}
		for i := range 20 {
			s.want("known to be ill", known(), min(40*(i+1), len(ill)))
		}
		s.long()
		s.want("ill after all are well", known(), 0)
	})
}

// What an agent said when it was restarted does not explain why it is away minutes later. But one may take long to stop.
func TestWatcher_Run_share_goodbye(t *testing.T) {
	for name, test := range map[string]struct {
		pinged    bool // by this agent, which then knows that it is still the same
		after     time.Duration
		explained bool
	}{
		"just now":                     {false, 30 * time.Second, true},
		"it was back within a second":  {false, 5 * time.Minute, false},
		"it answered until it stopped": {true, 2 * time.Minute, true},
	} {
		run(t, name, 300, func(s *scene) {
			mine, outside := s.long()
			n := map[bool]awa.Node{true: mine[0], false: outside[0]}[test.pinged]
			s.live(time.Second)
			s.w.Goodbye(n.UID, "", awa.StopRestart)
			s.live(test.after)
			s.set(n, blackHole)
			st := s.sweep()[n.ID-1]
			s.want("verdict", st.Verdict, awa.Offline)
			s.want("explained", st.Goodbye != nil, test.explained)
		})
	}
}

// What a sweep for a caller found while one of a share went on is newer than what others say.
func TestWatcher_Run_share_meanwhile(t *testing.T) {
	in(t, 500, func(s *scene) {
		mine, outside := s.long()
		n := outside[5]
		s.set(mine[0], blackHole) // so that a sweep takes as long as a ping
		s.asks(&prober{})
		s.live(2 * time.Second)
		time.AfterFunc(10*ms, func() {
			s.set(n, refuses)
			s.want("for the caller", s.w.Some(12, []string{n.Name}, 0).Nodes[0].Verdict, awa.Offline)
		})
		s.want("in the background", s.live(2 * time.Second).Nodes[n.ID-1].Verdict, awa.Offline)
	})
}

// An agent that misses no node says so at all times. Others take a nil Sees for an agent that has not looked yet.
func TestWatcher_Rumors_healthy(t *testing.T) {
	in(t, 2000, func(s *scene) {
		mine, outside := s.long()
		s.miss(mine[:1], outside[:1])
		s.set(outside[0], answers.in(200*ms)) // so each sweep lasts beyond its first pings
		w := s.watcher()
		for at := time.Second; at < 6*time.Second; at += 50 * ms {
			time.AfterFunc(at, func() {
				if sees := w.Rumors().Sees; sees == nil || len(sees) > 0 {
					s.Errorf("after %s it sees %#v", at, sees)
				}
			})
		}
		s.live(6 * time.Second)
	})
}
