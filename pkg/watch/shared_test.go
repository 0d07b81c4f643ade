package watch_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

func TestWatcher_Shared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(10)
		net := newNetwork(list)
		for _, n := range list {
			net.set(n, answers.in(100*ms))
		}
		w := newWatcher(net, list)
		pings := func() int {
			net.mu.Lock()
			defer net.mu.Unlock()
			return len(net.attempts[list[9].Addr()])
		}
		looks := make([]watch.Result, 1000)
		var all sync.WaitGroup
		began := time.Now()
		for i := range looks {
			all.Go(func() { looks[i] = w.Shared(7, 0) })
		}
		all.Wait()
		if n := pings(); n != 1 {
			t.Errorf("a thousand callers had each node pinged %d times", n)
		}
		for _, l := range looks {
			if !l.At.Equal(began) || l.Took != 100*ms || len(l.Nodes) != 10 || online(l.Nodes) != 10 {
				t.Fatalf("a caller got %v, %s, %d nodes", l.At, l.Took, len(l.Nodes))
			}
		}
		// Who comes later, or has just changed the list, gets one of their own.
		all.Go(func() { w.Shared(7, 0) })
		synctest.Wait()
		time.Sleep(50 * ms) // of the bubble's clock
		all.Go(func() {
			if l := w.Shared(8, 0); l.At.Sub(began) != 150*ms {
				t.Errorf("after an edit: a sweep of %s ago", 150*ms-l.At.Sub(began))
			}
		})
		all.Wait()
		if n := pings(); n != 3 {
			t.Errorf("%d sweeps, want 3", n)
		}
	})
}

// Callers who can wait for about as long share a sweep, and so do those who can wait for any.
func TestWatcher_Shared_alike(t *testing.T) {
	for _, c := range []struct {
		within [2]time.Duration
		sweeps int
	}{
		{[2]time.Duration{2700 * ms, 2799 * ms}, 1},
		{[2]time.Duration{2700 * ms, 2800 * ms}, 2},
		{[2]time.Duration{10 * time.Second, 0}, 1},
		{[2]time.Duration{9900 * ms, 0}, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			list := nodes(1)
			net := newNetwork(list)
			net.set(list[0], answers.in(ms))
			w := newWatcher(net, list)
			var all sync.WaitGroup
			for _, within := range c.within {
				all.Go(func() { w.Shared(1, within) })
			}
			all.Wait()
			if n := net.pings(); n != c.sweeps {
				t.Errorf("callers who can wait for %v have %d sweeps, want %d", c.within, n, c.sweeps)
			}
		})
	}
}

// However a caller chooses the times that it can wait, it has few sweeps under way at once, and hears of all nodes.
func TestWatcher_Shared_times(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(10)
		net := newNetwork(list)
		net.set(list[0], blackHole) // as one dead node does, it makes each sweep last
		w := newWatcher(net, list)
		var all sync.WaitGroup
		for i := range 64 {
			all.Go(func() {
				if l := w.Shared(1, 3*time.Second+time.Duration(i)*100*ms); online(l.Nodes) != 9 {
					t.Errorf("caller %d got %+v", i, l)
				}
			})
		}
		all.Wait()
		net.mu.Lock()
		defer net.mu.Unlock()
		if n := len(net.attempts[list[9].Addr()]); n > 10 {
			t.Errorf("64 callers had each node pinged %d times", n)
		}
	})
}

// A caller who can't wait gets what was found out by then, with second opinions.
func TestWatcher_Shared_within(t *testing.T) {
	for within, want := range map[time.Duration]int{
		ms: 1, 99 * ms: 1, 1200 * ms: 101, 1700 * ms: 101, 2700 * ms: 201, 3000 * ms: 201, 3700 * ms: 301, 20 * time.Second: 500,
	} {
		synctest.Test(t, func(t *testing.T) {
			list := nodes(500)
			net := newNetwork(list)
			for _, n := range list[1:] {
				net.set(n, blackHole)
			}
			w := newWatcher(net, list, with(&prober{}), func(c *watch.Config) { c.InFlight, c.MaxOpen = 100, 100 })
			began := time.Now()
			l := w.Shared(1, within)
			took, judged := time.Since(began), 0
			for _, st := range l.Nodes {
				switch {
				case st.Verdict == awa.Unjudged && st.Since.IsZero():
				case st.Verdict == awa.Offline && st.Asked == 1, st.Node.ID == 1 && st.Verdict == awa.Online:
					judged++
				default:
					t.Fatalf("within %v: %+v", within, st)
				}
			}
			if took > within || judged != want {
				t.Errorf("within %v it judged %d in %v, want %d", within, judged, took, want)
			}
		})
	}
}
