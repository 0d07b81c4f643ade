package watch_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

// sharing is a network of a long list, all of whose agents say that they see every node.
type sharing struct {
	*network
	list   []awa.Node
	share  awa.WatchShare   // of the observer
	shares []awa.WatchShare // of the nodes' agents
}

func newSharing(n int) *sharing {
	s := &sharing{list: nodes(n), share: awa.WatchShareOf(observer.UID, n)}
	s.network = newNetwork(s.list)
	for i := range s.list {
		s.list[i].Changed = selfOf(observer).State // no node is newer than the list that all agents have
		s.shares = append(s.shares, awa.WatchShareOf(s.list[i].UID, n))
		s.says(s.list[i])
	}
	return s
}

// says has a node's agent say that it does not see some nodes.
func (s *sharing) says(node awa.Node, missed ...uint64) {
	self := selfOf(node)
	self.Sees = append([]uint64{}, missed...)
	s.answerAs(node, self)
}

// hear has all agents say that others miss some nodes.
func (s *sharing) hear(missed []uint64) {
	for _, n := range s.list {
		self := s.selfs[n.Addr()]
		self.Hears = awa.NewIDSet(slices.Values(missed))
		s.answerAs(n, self)
	}
}

// missedBy has each of the agents that watch a node miss it, as far as f wants.
func (s *sharing) missedBy(node awa.Node, f func(awa.Node) bool) {
	for i, n := range s.list {
		if s.shares[i].Has(node.ID) && f(n) {
			self := s.selfs[n.Addr()]
			self.Sees = append(slices.Clone(self.Sees), node.ID)
			slices.Sort(self.Sees)
			s.answerAs(n, self)
		}
	}
}

// missedByFew has so many agents miss a node, all of which the observer pings.
func (s *sharing) missedByFew(node awa.Node, agents int) {
	s.missedBy(node, func(n awa.Node) bool {
		if agents == 0 || !s.share.Has(n.ID) {
			return false
		}
		agents--
		return true
	})
}

// outside returns nodes that the observer leaves to others.
func (s *sharing) outside() []awa.Node {
	return slices.DeleteFunc(slices.Clone(s.list), func(n awa.Node) bool { return s.share.Has(n.ID) })
}

// sweeps runs n background sweeps, and returns what the last one saw and how many pings it made.
func (s *sharing) sweeps(t *testing.T, n int, change ...func(*watch.Config)) (l watch.Result, pings int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	change = append(change, func(c *watch.Config) {
		c.Swept = func(result watch.Result) {
			if n--; n == 0 {
				l, pings = result, s.pings()
				cancel()
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			clear(s.attempts)
		}
	})
	if err := newWatcher(s.network, s.list, change...).Run(ctx); err != nil {
		t.Error(err)
	}
	return l, pings
}

// statusOf returns what a sweep saw of a node.
func statusOf(t *testing.T, l watch.Result, n awa.Node) awa.NodeStatus {
	t.Helper()
	i := slices.IndexFunc(l.Nodes, func(st awa.NodeStatus) bool { return st.Node.ID == n.ID })
	if i < 0 {
		t.Fatalf("nothing is known of %s", n.Name)
	}
	return l.Nodes[i]
}

func everybody(awa.Node) bool { return true }

// Every node of a long list is pinged by this agent or told by one that it pinged.
func TestWatcher_Run_share(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(2000)
		for _, n := range s.list {
			s.says(n, 4711) // a node that this agent does not have yet
		}
		l, pings := s.sweeps(t, 2)
		if len(l.Nodes) != 2000 || online(l.Nodes) != 2000 || pings != l.Pinged || pings < 80 || pings > 120 {
			t.Fatalf("%d nodes, %d online, %d pings, %d nodes pinged", len(l.Nodes), online(l.Nodes), pings, l.Pinged)
		}
		for _, st := range l.Nodes {
			if mine := s.share.Has(st.Node.ID); mine && st.Told > 0 || st.Told == 0 && st.Self == nil || st.Since.IsZero() {
				t.Fatalf("in the share: %v: %+v", mine, st)
			}
		}
	})
}

// Where so few agents answer that none of them may look at a node, it is not online since nobody
// misses it: each agent pings what it can.
func TestWatcher_Run_share_few(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(2000)
		for i, n := range s.list {
			if i%200 != 0 {
				s.set(n, blackHole)
			}
		}
		l, pings := s.sweeps(t, 3)
		for _, st := range l.Nodes {
			if st.Told > 0 || st.Verdict == awa.Online && st.Node.ID%200 != 1 {
				t.Fatalf("%+v", st)
			}
		}
		if len(l.Nodes) < 250 || pings < 80 {
			t.Errorf("%d nodes are known after three sweeps, the last of which made %d pings", len(l.Nodes), pings)
		}
	})
}

// A health code of a node is known to all agents: those that watch it report it.
func TestWatcher_Run_share_ailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(500)
		of := s.outside()[0]
		ill := selfOf(of)
		ill.Sees, ill.Health = []uint64{}, []awa.HealthCode{awa.DiskFull}
		s.answerAs(of, ill)
		for i, n := range s.list {
			if s.shares[i].Has(of.ID) && n.ID != of.ID {
				self := selfOf(n)
				self.Sees, self.Ailing = []uint64{}, []uint64{of.ID}
				s.answerAs(n, self)
			}
		}
		l, _ := s.sweeps(t, 1)
		if st := statusOf(t, l, of); st.Self == nil || len(st.Self.Health) != 1 {
			t.Errorf("%+v", st)
		}
	})
}

// When more nodes are missed than an agent may ping, it believes several others that miss them
// or have heard it of several, and never one alone.
func TestWatcher_Run_share_many(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(800)
		all := s.outside()
		dead, lied := all[:300], all[300:500]
		var heard, lies []uint64
		for _, n := range dead {
			s.set(n, blackHole)
			s.missedBy(n, everybody)
			heard = append(heard, n.ID)
		}
		for _, n := range lied {
			lies = append(lies, n.ID)
		}
		oneIsWrong := false
		for _, n := range s.list {
			self := s.selfs[n.Addr()]
			switch {
			case !oneIsWrong && s.share.Has(n.ID):
				oneIsWrong = true
				self.Sees, self.Hears = append(slices.Repeat(lies, 2), lies...), awa.NewIDSet(slices.Values(lies))
			case n.ID%2 == 0:
				self.Hears = awa.NewIDSet(slices.Values(heard))
			}
			s.answerAs(n, self)
		}
		l, pings := s.sweeps(t, 2)
		if pings > 100+40+60 {
			t.Errorf("%d pings", pings)
		}
		known := 0
		for _, st := range l.Nodes {
			switch {
			case st.Verdict == awa.Online:
			case slices.Contains(heard, st.Node.ID):
				known++
			default:
				t.Errorf("one alone misses it: %+v", st)
			}
		}
		if known != len(dead) {
			t.Errorf("%d of %d are known to be dead", known, len(dead))
		}
	})
}

// Nobody is asked for a second opinion of nodes of which others are believed anyway, and clients believe the answer.
func TestWatcher_Run_share_spares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(2000)
		var dead []uint64
		for _, n := range s.outside()[:200] {
			s.set(n, blackHole)
			dead = append(dead, n.ID)
		}
		s.hear(dead)
		p := &prober{}
		l, _ := s.sweeps(t, 1, with(p))
		if online(l.Nodes) != 1800 || p.asked() != 0 {
			t.Errorf("%d nodes are online, and %d agents were asked", online(l.Nodes), p.asked())
		}
		if err := (awa.ClusterStatus{Agent: "n1", Nodes: l.Nodes}).Check(); err != nil {
			t.Error(err)
		}
	})
}

// Agents on which edits depend are pinged by all.
func TestWatcher_Run_share_always(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(500)
		voter := s.outside()[0]
		l, _ := s.sweeps(t, 1, func(c *watch.Config) { c.Always = func() []string { return []string{voter.UID} } })
		if st := statusOf(t, l, voter); st.Self == nil {
			t.Errorf("%+v", st)
		}
	})
}

// More agents with health codes than one can ping are not well by turns, and none is ill for longer than it is.
func TestWatcher_Run_share_ailing_many(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(800)
		ill := s.outside()[:150]
		for i, n := range s.list {
			self := s.selfs[n.Addr()]
			for _, o := range ill {
				if s.shares[i].Has(o.ID) {
					self.Ailing = append(self.Ailing, o.ID)
				}
				if o.ID == n.ID {
					self.Health = []awa.HealthCode{awa.DiskFull}
					self.Checks = []awa.CheckResult{{Name: "disk", State: awa.CheckCritical}}
				}
			}
			s.answerAs(n, self)
		}
		began, known, least := time.Now(), 0, len(ill)
		w := newWatcher(s.network, s.list, with(&prober{}), func(c *watch.Config) {
			c.Swept = func(l watch.Result) {
				known = 0
				for _, st := range l.Nodes {
					if len(st.Checks) > 0 && (len(st.Ails) > 0 || st.Self != nil && len(st.Self.Health) > 0) {
						known++
					}
				}
				if since := time.Since(began); since > time.Minute && since < 5*time.Minute {
					least = min(least, known)
				}
			}
		})
		ctx, cancel := context.WithCancel(t.Context())
		go w.Run(ctx)
		pass(5 * time.Minute)
		for _, n := range s.list {
			s.says(n) // it is well
		}
		pass(time.Minute)
		cancel()
		synctest.Wait()
		if least < len(ill) {
			t.Errorf("in some sweep it knew of %d of %d", least, len(ill))
		}
		if known != 0 {
			t.Errorf("a minute after all were well %d were not", known)
		}
	})
}

// running starts the observer's Watcher, which waits after each background sweep until its result is received.
func (s *sharing) running(t *testing.T, change ...func(*watch.Config)) (*watch.Watcher, <-chan watch.Result) {
	swept := make(chan watch.Result)
	ctx, cancel := context.WithCancel(t.Context())
	w := newWatcher(s.network, s.list, append(change, with(&prober{}), func(c *watch.Config) {
		c.Swept = func(l watch.Result) {
			select {
			case swept <- l:
			case <-ctx.Done():
			}
		}
	})...)
	go w.Run(ctx)
	t.Cleanup(synctest.Wait)
	t.Cleanup(cancel)
	return w, swept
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
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSharing(800)
				i := slices.IndexFunc(s.list, func(n awa.Node) bool { return s.share.Has(n.ID) == test.pinged })
				w := newWatcher(s.network, s.list, with(&prober{}))
				ctx, cancel := context.WithCancel(t.Context())
				defer synctest.Wait()
				defer cancel()
				go w.Run(ctx)
				pass(time.Minute)
				w.Goodbye(s.list[i].UID, "", awa.StopRestart)
				pass(test.after)
				s.set(s.list[i], blackHole)
				if st := w.Sweep(t.Context())[i]; st.Verdict != awa.Offline || (st.Goodbye != nil) != test.explained {
					t.Errorf("%s, goodbye %+v", st.Verdict, st.Goodbye)
				}
			})
		})
	}
}

// What a sweep for a caller found while one of a share went on is newer than what others say.
func TestWatcher_Run_share_meanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(500)
		n := s.outside()[5]
		silent := slices.IndexFunc(s.list, func(o awa.Node) bool { return s.share.Has(o.ID) })
		s.set(s.list[silent], blackHole) // so that a sweep takes as long as a ping
		w, swept := s.running(t)
		<-swept
		for before := s.pings(); s.pings() == before; { // until the second one begins
			pass(10 * ms)
		}
		s.set(n, refuses)
		if l := w.Some(12, []string{n.Name}, 0); l.Nodes[0].Verdict != awa.Offline {
			t.Fatalf("%+v", l.Nodes)
		}
		if st := statusOf(t, <-swept, n); st.Verdict != awa.Offline {
			t.Errorf("%+v", st)
		}
	})
}
