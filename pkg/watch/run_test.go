package watch_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

// sweepTimes runs background sweeps for a while, and returns when they pinged
// the first node.
func sweepTimes(t *testing.T, n int, span time.Duration, change func(*watch.Config, *network, []awa.Node)) []time.Time {
	list := nodes(n)
	net := newNetwork(list)
	w := newWatcher(net, list, func(c *watch.Config) {
		c.Always = func() []string { return []string{list[0].UID} } // as each sweep of a short list does
		change(c, net, list)
	})
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	if err := w.Run(ctx); err != nil {
		t.Errorf("Run: %v", err)
	}
	net.underWay(t)
	var times []time.Time
	for _, a := range net.attempts[list[0].Addr()] {
		times = append(times, a.at)
	}
	return times
}

func TestWatcher_Run_pauses(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, kept int
		every       time.Duration
		least, most time.Duration
	}{
		"the default":        {3, 0, 0, 4500 * ms, 5500 * ms},
		"as told":            {3, 0, time.Minute, 54 * time.Second, 66 * time.Second},
		"50 nodes at 1 s":    {50, 50, time.Second, time.Second, 1100 * ms},
		"30 nodes, 5 kept":   {30, 5, time.Second, 5100 * ms, 5610 * ms},
		"300 nodes, a share": {300, 0, 0, 3100 * ms, 3410 * ms}, // of 115, with 40 of which nobody says anything
		"300 nodes, 1 min":   {300, 0, time.Minute, 27 * time.Second, 33 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				times := sweepTimes(t, c.nodes, 30*c.most, func(cfg *watch.Config, _ *network, _ []awa.Node) {
					cfg.Watch,
						cfg.Kept = c.every, c.kept
				})
				if len(times) < 30 || !times[0].Equal(began) {
					t.Fatalf("%d sweeps, the first after %s; want it at once", len(times), times[0].Sub(began))
				}
				least, most := times[1].Sub(times[0]), times[1].Sub(times[0])
				for i := range times[1:] {
					d := times[i+1].Sub(times[i])
					least, most = min(least, d), max(most, d)
				}
				if least < c.least || most > c.most {
					t.Errorf("pauses of %s to %s, want %s to %s", least, most, c.least, c.most)
				}
				if spread := c.most - c.least; most-least < spread/2 {
					t.Errorf("pauses of %s to %s: too little jitter", least, most)
				}
			})
		})
	}
}

// A panic ends the process, which systemd starts again. It does not wait for what ends with the context only.
func TestWatcher_Run_panic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(3)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(time.Minute, cancel)
		w := newWatcher(newNetwork(list), list, func(c *watch.Config) { c.Swept = func(watch.Result) { panic("a fault") } })
		defer func() {
			if recover() == nil || ctx.Err() != nil {
				t.Error("Run outlives a panic")
			}
		}()
		w.Run(ctx)
	})
}

// A sweep that never ends is what a supervisor wants to know of. It may take five times as long as a ping,
// and ten times where few pings can be made at once.
func TestWatcher_Overdue(t *testing.T) {
	for open, most := range map[int]time.Duration{0: 5 * time.Second, 140: 5 * time.Second, 139: 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			list := nodes(2)
			net := newNetwork(list)
			stuck := make(chan struct{})
			var stick atomic.Bool
			var began time.Time // of the last sweep
			w := newWatcher(net, list, func(c *watch.Config) {
				c.MaxOpen = open
				c.Nodes = func() []awa.Node {
					began = time.Now()
					if stick.Load() {
						<-stuck
					}
					return list
				}
			})
			if late := w.Overdue(); late != 0 {
				t.Errorf("before Run it is %s late", late)
			}
			ctx, cancel := context.WithCancel(t.Context())
			var over sync.WaitGroup
			over.Go(func() { w.Run(ctx) })
			for range 60 {
				pass(time.Second)
				if late := w.Overdue(); late != 0 {
					t.Fatalf("while it sweeps it is %s late", late)
				}
			}
			stick.Store(true)
			pass(time.Minute)
			synctest.Wait()
			if late := w.Overdue(); late != time.Since(began)-most {
				t.Errorf("after %s in one sweep it is %s late, want %s less", time.Since(began), late, most)
			}
			close(stuck)
			cancel()
			over.Wait()
			if late := w.Overdue(); late != 0 {
				t.Errorf("after Run it is %s late", late)
			}
		})
	}
}
