package watch_test

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/watch"
)

// This process is busy once goroutines have waited for a processor at each look for 4 ms.
func TestLoad(t *testing.T) {
	const us = time.Microsecond
	type look struct {
		after        time.Duration // the one before
		queued, busy bool
	}
	for name, looks := range map[string][]look{
		"nobody waits":           {{0, false, false}, {10 * ms, false, false}},
		"for 4 ms":               {{0, true, false}, {4*ms - 1, true, false}, {1, true, true}, {2 * ms, true, true}},
		"with a break":           {{0, true, false}, {3 * ms, false, false}, {3 * ms, true, false}, {3 * ms, true, false}},
		"it ends":                {{0, true, false}, {5 * ms, true, true}, {ms, false, false}},
		"it looks once in 1 ms":  {{0, true, false}, {5 * ms, true, true}, {999 * us, false, true}, {us, false, false}},
		"the last look is older": {{0, true, false}, {20*ms - 1, true, true}, {20 * ms, true, false}, {4 * ms, true, true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				waits := false
				busy := watch.NewLoad(func() bool { return waits })
				for i, l := range looks {
					pass(l.after)
					if waits = l.queued; busy() != l.busy {
						t.Errorf("look %d: busy is %v", i+1, !l.busy)
					}
				}
			})
		})
	}
}

// More than two goroutines that could run, for each processor, are a queue.
func TestQueued(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	queued := func(n int) bool {
		for range n {
			go func() {}() // which can't run while this goroutine does
		}
		defer runtime.Gosched()
		return watch.Queued()
	}
	for n, want := range map[int]bool{2: false, 3: true} {
		for i := 0; queued(n) != want; i++ { // somebody else may have had the processor meanwhile
			if i == 1000 {
				t.Fatalf("with %d goroutines that wait it is %v", n, !want)
			}
		}
	}
}

// While this process is busy a ping keeps its permit, and a moment later it continues as usual.
func TestWatcher_Sweep_busy_for_a_moment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(2)
		net := newNetwork(list)
		net.set(list[0], blackHole)
		began := time.Now()
		w := newWatcher(net, list, func(c *watch.Config) {
			c.InFlight, c.Busy = 1, func() bool { return time.Since(began) < 60*ms }
		})
		w.Sweep(t.Context())
		if at := net.attempts[list[0].Addr()][1].at.Sub(began); at != 300*ms {
			t.Errorf("the second attempt began after %v", at)
		}
		if at := net.attempts[list[1].Addr()][0].at.Sub(began); at < 60*ms || at > 65*ms {
			t.Errorf("the second ping began after %v", at)
		}
	})
}
