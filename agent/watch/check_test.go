package watch_test

import (
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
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
func TestWatcher_Shared(t *testing.T) {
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
func TestWatcher_Shared_within(t *testing.T) {
	for within, want := range map[time.Duration]int{
		ms: 1, 99 * ms: 1, 1200 * ms: 101, 1700 * ms: 101, 2700 * ms: 201, 3000 * ms: 201, 3700 * ms: 301, 20 * time.Second: 500,
	} {
		runCase(t, within, 500, func(s *scene) {
			s.setAllReplies(s.list[1:], blackHole)
			s.cfg.Prober, s.cfg.InFlight, s.cfg.MaxOpen = &prober{}, 100, 100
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
