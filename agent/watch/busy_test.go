package watch_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"are-we-alive/agent/watch"
)

// The process counts as busy once every sample for 4 ms has shown goroutines waiting for a processor.
func TestLoad(t *testing.T) {
	const us = time.Microsecond
	type sample struct {
		after        time.Duration // since the previous sample
		queued, busy bool
	}
	for name, samples := range map[string][]sample{
		"nobody waits":          {{0, false, false}, {10 * ms, false, false}},
		"for 4 ms":              {{0, true, false}, {4*ms - 1, true, false}, {1, true, true}, {2 * ms, true, true}},
		"with a break":          {{0, true, false}, {3 * ms, false, false}, {3 * ms, true, false}, {3 * ms, true, false}},
		"it ends":               {{0, true, false}, {5 * ms, true, true}, {ms, false, false}},
		"one sample per ms":     {{0, true, false}, {5 * ms, true, true}, {999 * us, false, true}, {us, false, false}},
		"an old sample expires": {{0, true, false}, {20*ms - 1, true, true}, {20 * ms, true, false}, {4 * ms, true, true}},
	} {
		runCase(t, name, 0, func(s *scene) {
			var queued bool
			busy := watch.NewLoad(func() bool { return queued })
			for _, next := range samples {
				queued = next.queued
				advance(next.after)
				s.want(fmt.Sprint("busy at ", s.now()), busy(), next.busy)
			}
		})
	}
}

// More than two runnable goroutines per processor count as a queue.
func TestQueued(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	queued := func(n int) bool {
		for range n {
			go func() {}() // it can't run until this goroutine yields
		}
		defer runtime.Gosched()
		return watch.Queued()
	}
	for n, want := range map[int]bool{2: false, 3: true} {
		for i := 0; queued(n) != want; i++ { // retry, because the scheduler may have preempted the test
			if i == 1000 {
				t.Fatalf("with %d waiting goroutines: got %v, want %v", n, !want, want)
			}
		}
	}
}

// While this process is busy a ping keeps its permit, and a moment later it continues as usual.
func TestMonitor_Sweep_busy_for_a_moment(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		s.setReplies(s.list[0], blackHole)
		s.cfg.InFlight = 1
		s.cfg.Busy = func() bool { return s.now() < 60*ms }
		s.sweep()
		s.want("second attempt", s.attempts[s.list[0].Addr()][1].at, 300*ms)
		wantBetween(s, "second ping", s.attempts[s.list[1].Addr()][0].at, 60*ms, 65*ms)
	})
}
