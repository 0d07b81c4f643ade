package watch_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

// How late a sweep's timers may come is a fifth of the time of a ping.
func TestWatcher_Sweep_how_late(t *testing.T) {
	for timeout, most := range map[time.Duration]time.Duration{
		100 * ms: 20 * ms, time.Second: 200 * ms, 10 * time.Second: 2 * time.Second,
	} {
		for late, sweeps := range map[time.Duration]int{0: 1, most - 1: 1, most: 2, 2 * most: 2} {
			synctest.Test(t, func(t *testing.T) {
				list := nodes(3)
				net := newNetwork(list)
				net.set(list[2], blackHole)
				began := time.Now()
				p := &prober{}
				w := newWatcher(net, list, with(p), func(cfg *watch.Config) {
					cfg.PingTimeout = timeout
					cfg.Clock = func() time.Time {
						if now := time.Now(); now.Sub(began) < timeout/2 {
							return now
						}
						return time.Now().Add(late)
					}
				})
				w.Sweep(t.Context())
				if n := len(net.attempts[list[1].Addr()]); n != sweeps {
					t.Errorf("with %v for a ping and timers that were late by %v there were %d sweeps, want %d", timeout, late,
						n, sweeps)
				}
				if n := p.asked(); n != 2 { // only those of the last sweep
					t.Errorf("%d agents were asked, want 2", n)
				}
			})
		}
	}
}

// An agent with a long list tells others what it misses before it asks them about it, unless it
// may have missed it for reasons of its own.
func TestWatcher_Rumors_early(t *testing.T) {
	for name, c := range map[string]struct {
		self reply // to the agent's ping of its own address
		late time.Duration
		want int
	}{
		"one is dead":                      {answers, 0, 1},
		"and the agent can't reach itself": {blackHole, 0, 1},
		"and the agent was just not late":  {answers, 200*ms - 1, 1},
		"and the agent was late":           {answers, 200 * ms, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSharing(300)
				share := awa.WatchShareOf(s.list[0].UID, len(s.list))
				dead := s.list[1+slices.IndexFunc(s.list[1:], func(n awa.Node) bool { return share.Has(n.ID) })]
				began := time.Now()
				w := newWatcher(s.network, s.list, first(s.list), with(&prober{after: time.Second}), func(cfg *watch.Config) {
					cfg.Clock = func() time.Time {
						if now := time.Now(); now.Sub(began) < 3*time.Second {
							return now
						}
						return time.Now().Add(c.late)
					}
				})
				time.AfterFunc(time.Second, func() {
					s.set(dead, blackHole)
					s.set(s.list[0], c.self)
				})
				// The second sweep begins after 2.25 to 2.75 s. Its pings take 1 s, and second opinions another one.
				ctx, cancel := context.WithCancel(t.Context())
				var sees []uint64
				time.AfterFunc(4*time.Second, func() {
					sees = w.Rumors().Sees
					cancel()
				})
				w.Run(ctx)
				if want := []uint64{dead.ID}[:c.want]; !slices.Equal(sees, want) {
					t.Errorf("it tells that it misses %d, want %d", sees, want)
				}
			})
		})
	}
}

// An agent tells others which nodes have a health code. What a stranger says of itself does not count.
func TestWatcher_Rumors_ailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(4)
		net := newNetwork(list)
		for i, as := range map[int]int{1: 1, 2: 3} {
			self := selfOf(list[as])
			self.Health = []awa.HealthCode{awa.DiskFull}
			net.answerAs(list[i], self)
		}
		for i, state := range map[int]awa.CheckState{0: awa.CheckOK, 3: awa.CheckPending} {
			self := selfOf(list[i])
			self.Checks = []awa.CheckResult{{Name: "disk", State: state}}
			net.answerAs(list[i], self)
		}
		w := newWatcher(net, list)
		live(t, w, ms)
		if r := w.Rumors(); !slices.Equal(r.Ailing, []uint64{2, 4}) || !slices.Equal(r.Sees, []uint64{3}) {
			t.Errorf("it tells %+v", r)
		}
	})
}

// What the other agents say in answer to pings, and when they are asked for a ping of
// now, decides whether they can reach this one.
func TestWatcher_NotReached(t *testing.T) {
	own := []uint64{1}
	for name, c := range map[string]struct {
		sees [][]uint64 // of n2, n3, n4, as they answer a ping
		now  []int      // those that reach this agent when they are asked
		want string     // names of those that can't reach it
		asks int        // how many are asked for a ping
	}{
		"all see it":               {[][]uint64{{}, {}, {}}, nil, "", 0},
		"one does not":             {[][]uint64{own, {}, {}}, nil, "", 0},
		"two do not":               {[][]uint64{own, own, {}}, nil, "n2 n3", 2},
		"none does":                {[][]uint64{own, {7, 1}, own}, nil, "n2 n3 n4", 3},
		"none did, and all do now": {[][]uint64{own, own, own}, []int{2, 3, 4}, "", 3},
		"one does now":             {[][]uint64{own, own, own}, []int{3}, "n2 n3 n4", 3},
		"one of two does not":      {[][]uint64{own, {}, nil}, nil, "", 0},
		"one of two does now":      {[][]uint64{own, own, {}}, []int{3}, "", 2},
		"they have not looked yet": {[][]uint64{nil, nil, nil}, nil, "", 0},
		"one has looked":           {[][]uint64{nil, own, nil}, nil, "n3", 1},
		"others are not seen":      {[][]uint64{{4}, {2}, {}}, nil, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				list := nodes(4)
				net := newNetwork(list)
				p := &prober{sees: map[string][]uint64{}}
				for i, sees := range c.sees {
					self := selfOf(list[i+1])
					self.Sees = sees
					net.answerAs(list[i+1], self)
				}
				for _, i := range c.now {
					p.sees[list[i-1].Addr()] = own
				}
				var log bytes.Buffer
				w := newWatcher(net, list, first(list), with(p), logTo(&log))
				ctx, cancel := context.WithCancel(t.Context())
				defer synctest.Wait()
				defer cancel()
				go w.Run(ctx)
				pass(time.Second)
				got := w.NotReached()
				if by := strings.Join(got.By, " "); by != c.want || p.asked() != c.asks {
					t.Errorf("%q can't reach it, want %q; %d were asked", by, c.want, p.asked())
				}
				if c.want == "" {
					return
				}
				if got.Addr != list[0].Addr() || got.Stage != awa.StageConnect ||
					!strings.Contains(log.String(), "can't reach this server") {
					t.Errorf("%+v, %s", got, &log)
				}
				for _, n := range list[1:] {
					self := selfOf(n)
					self.Sees = []uint64{}
					net.answerAs(n, self)
				}
				pass(10 * time.Second)
				if got := w.NotReached(); got.Of != 0 || !strings.Contains(log.String(), "again") {
					t.Errorf("%+v, %s", got, &log)
				}
			})
		})
	}
}

// It is logged when that begins, ends, or is true of another address, and not when this agent is stopped while
// it asks. An agent that is asked for a ping of now has half the time of a ping more than it may take.
func TestWatcher_NotReached_log(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(2)
		net := newNetwork(list)
		blind := selfOf(list[1])
		blind.Sees = []uint64{1}
		net.answerAs(list[1], blind)
		var log bytes.Buffer
		p := &prober{after: 1499 * ms}
		w := newWatcher(net, list, first(list), logTo(&log), with(p))
		logged := func(span time.Duration, what string) {
			t.Helper()
			log.Reset()
			live(t, w, span)
			if lines := strings.Count(log.String(), "\n"); !strings.Contains(log.String(), what) || lines != min(len(what), 1) {
				t.Errorf("the log is\n%swant one line with %q", &log, what)
			}
		}
		logged(20*time.Second, "can't reach this server\" addr=10.0.0.1:")
		logged(20*time.Second, "")
		logged(time.Second, "")
		list[0].Host = "10.9.9.9"
		net.answerAs(list[0], selfOf(list[0]))
		logged(20*time.Second, "can't reach this server\" addr=10.9.9.9:")
		p.after = 1501 * ms
		logged(20*time.Second, "can reach this server again\" addr=10.9.9.9:")
	})
}

// Some of the nodes cost their own pings alone, and the second opinions that they need.
func TestWatcher_Some(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(300)
		net := newNetwork(list)
		p := &prober{sees: map[string][]uint64{}}
		for _, n := range list[1:] {
			p.sees[n.Addr()] = []uint64{7}
		}
		w := newWatcher(net, list, first(list), with(p))
		some := func(names ...string) (watch.Result, int) {
			net.mu.Lock()
			clear(net.attempts)
			net.mu.Unlock()
			l := w.Some(1, names, 0)
			return l, net.pings()
		}
		if l, pings := some("n5"); len(l.Nodes) != 300 || pings != 300 {
			t.Errorf("before the first sweep there were %d pings for %d nodes", pings, len(l.Nodes))
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer cancel()
		go w.Run(ctx)
		pass(time.Second)

		l, pings := some("N5", "n9", "unknown")
		if len(l.Nodes) != 2 || l.Nodes[0].Node.Name != "n5" || online(l.Nodes) != 2 || pings != 2 || l.Isolated {
			t.Errorf("%d pings, %+v", pings, l)
		}
		net.set(list[6], refuses)
		net.set(list[8], refuses)
		l, pings = some("n7", "n9")
		if pings != 2 || l.Nodes[0].Verdict != awa.Unreachable || l.Nodes[1].Verdict != awa.Offline || l.Nodes[1].Asked != 3 {
			t.Errorf("%d pings, %+v", pings, l.Nodes)
		}
		if n := len(w.Last().Nodes); n != 300 {
			t.Errorf("the last look has %d nodes", n)
		}
		if l, _ := some("n8"); l.Nodes[0].Since.IsZero() {
			t.Errorf("%+v", l.Nodes[0])
		}

		// More requests at once than may be served share one sweep.
		var all sync.WaitGroup
		net.set(list[9], blackHole)
		net.mu.Lock()
		clear(net.attempts)
		net.mu.Unlock()
		for i := range 200 {
			all.Go(func() { w.Some(1, []string{"n10", list[20+i].Name}, 0) })
		}
		all.Wait()
		if n := len(net.attempts[list[9].Addr()]); n > 2*(32+1) {
			t.Errorf("200 requests made %d attempts", n)
		}
		net.set(list[9], answers)

		// Those that were online can't be asked any more: then everything is looked at.
		p.mute = map[string]bool{}
		for _, n := range list {
			p.mute[n.Addr()] = true
		}
		if l, pings := some("n9"); len(l.Nodes) != 300 || pings != 301 {
			t.Errorf("with nobody to ask there were %d pings for %d nodes", pings, len(l.Nodes))
		}
		for _, n := range list[1:] {
			net.set(n, refuses)
		}
		if l, _ := some("n9"); !l.Isolated {
			t.Error("an agent that reaches nobody does not say so")
		}
	})
}

// Who asks for one node and can't wait gets its verdict in time.
func TestWatcher_Some_within(t *testing.T) {
	for _, within := range []time.Duration{500 * ms, 900 * ms, 1700 * ms, 3700 * ms, time.Minute} {
		for _, ping := range []time.Duration{time.Second, 2 * time.Second} {
			for _, mute := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					list := nodes(5)
					net := newNetwork(list)
					p := &prober{mute: map[string]bool{}}
					for _, n := range list {
						p.mute[n.Addr()] = mute
					}
					if mute {
						p.after = time.Second // so that a second sweep in the whole time would be late
					}
					w := newWatcher(net, list, with(p), func(c *watch.Config) { c.PingTimeout = ping })
					live(t, w, 10*time.Second)
					net.set(list[2], blackHole)
					began := time.Now()
					l := w.Some(1, []string{"n3"}, within)
					i := slices.IndexFunc(l.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == "n3" })
					want := awa.Offline
					if 3*within/4 < ping/4 {
						want = awa.Unjudged
					}
					if took := time.Since(began); took > within || l.Nodes[i].Verdict != want {
						t.Errorf("pings of %v, mute %t: within %v it took %v: %+v", ping, mute, within, took, l.Nodes[i])
					}
				})
			}
		}
	}
}

func TestMerge(t *testing.T) {
	of := func(verdict awa.Verdict, ids ...uint64) (all []awa.NodeStatus) {
		for _, id := range ids {
			all = append(all, awa.NodeStatus{Node: awa.Node{ID: id}, Verdict: verdict})
		}
		return all
	}
	for _, c := range []struct{ before, since, ids []uint64 }{
		{[]uint64{1, 2, 3}, nil, []uint64{1, 2, 3}},
		{nil, []uint64{2}, []uint64{2}},
		{[]uint64{1, 3, 5}, []uint64{3}, []uint64{1, 3, 5}},
		{[]uint64{2, 4}, []uint64{1, 3, 4, 9}, []uint64{1, 2, 3, 4, 9}},
	} {
		all := watch.Merge(of(awa.Offline, c.before...), of(awa.Online, c.since...))
		var ids []uint64
		for _, n := range all {
			ids = append(ids, n.Node.ID)
			if want := slices.Contains(c.since, n.Node.ID); want != (n.Verdict == awa.Online) {
				t.Errorf("%+v: node %d is %s", c, n.Node.ID, n.Verdict)
			}
		}
		if !slices.Equal(ids, c.ids) {
			t.Errorf("%+v gave %v", c, ids)
		}
	}
}
