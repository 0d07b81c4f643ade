package watch_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/health"
	"are-we-alive/pkg/watch"
)

// oldList is the list of an agent that gets the newest one a while after it was asked to wait for it.
type oldList struct {
	old, newest []awa.Node
	after       time.Duration // negative for never
	caughtUp    atomic.Bool
	waited      time.Duration // the most that the sweep would have waited
}

func (l *oldList) configure(cfg *watch.Config) {
	cfg.Nodes = func() []awa.Node {
		if l.caughtUp.Load() {
			return l.newest
		}
		return l.old
	}
	cfg.Self = func() awa.Self {
		self := selfOf(l.old[0])
		if self.State = 10; l.caughtUp.Load() {
			self.State = 12
		}
		return self
	}
	cfg.Await = func(ctx context.Context, _ uint64) error {
		end, _ := ctx.Deadline()
		if l.waited = time.Until(end); l.after < 0 || l.after > l.waited {
			<-ctx.Done()
			return ctx.Err()
		}
		time.Sleep(l.after) // simulated: the changes take so long to arrive
		l.caughtUp.Store(true)
		return nil
	}
}

// A sweep that hears of a newer list judges by that one, or says that its own is old.
func TestWatcher_oldList(t *testing.T) {
	const never = -1
	for name, c := range map[string]struct {
		after, within time.Duration
		only          []string
		waits         time.Duration
		want          string // each node with its verdict; "" when the list stays old
	}{
		"it comes": {100 * ms, 0, nil, time.Second, "n1 online, n2 online, n3 online, n4 offline"},
		"it comes to a hurried caller": {100 * ms, 2 * time.Second, nil, 2 * time.Second / 3,
			"n1 online, n2 online, n3 online, n4 offline"},
		"it does not":                          {never, 0, nil, time.Second, ""},
		"it comes too late":                    {500 * ms, 600 * ms, nil, 300 * ms, ""},
		"the node that is asked for has moved": {100 * ms, 0, []string{"n3"}, time.Second, "n3 online"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				newest := nodes(4)
				net := newNetwork(newest)
				net.set(newest[3], refuses)
				old := slices.Clone(newest[:3])
				old[2].Host = "10.9.9.9" // where n3 was before
				net.set(old[2], refuses)
				newest[2].Changed, newest[3].Changed = 11, 12
				l := &oldList{old: old, newest: newest, after: c.after}
				var events []awa.Event
				w := newWatcher(net, nil, l.configure, func(cfg *watch.Config) {
					cfg.Events = func(all []awa.Event) { events = append(events, all...) }
				})
				var r watch.Result
				if c.only == nil {
					r = w.Shared(10, c.within)
				} else {
					l.after = never
					background(t, w)
					l.after = c.after
					r = w.Some(10, c.only, c.within)
				}
				if l.waited != c.waits {
					t.Errorf("it waits %s at most, want %s", l.waited, c.waits)
				}
				if c.want == "" {
					if r.Lag != (health.Lag{Changes: 2, Agent: "n2", State: 12}) || len(r.Nodes) != 3 {
						t.Errorf("%+v", r)
					}
					return
				}
				var got []string
				for _, n := range r.Nodes {
					got = append(got, n.Node.Name+" "+string(n.Verdict))
				}
				text := strings.Join(got, ", ")
				if text != c.want || r.Lag.Changes != 0 || r.Pinged != len(got) || r.Nodes[0].Behind != 0 {
					t.Errorf("%s, want %s: %+v", text, c.want, r)
				}
				moved := func(e awa.Event) bool { return e.Node == "n3" && e.Verdict != awa.Online }
				if c.only == nil && slices.ContainsFunc(events, moved) {
					t.Errorf("an event of n3 at its old address: %+v", events)
				}
			})
		})
	}
}

// background makes one background sweep.
func background(t *testing.T, w *watch.Watcher) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()
	time.Sleep(4 * time.Second) // simulated: one sweep ends, and the second begins later
	stop()
	if err := <-ended; err != nil || w.Last().At.IsZero() {
		t.Errorf("%v, %+v", err, w.Last())
	}
}
