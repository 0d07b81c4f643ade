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
