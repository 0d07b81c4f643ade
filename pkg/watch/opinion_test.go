package watch_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

// prober is a Prober of fake agents. Those that are not in sees have seen
// nobody; after is how long an answer takes.
type prober struct {
	sees  map[string][]uint64 // by the agent's address: the ids that it sees online
	mute  map[string]bool     // agents that fail
	after time.Duration

	mu    sync.Mutex
	calls []probe
}

type probe struct {
	addr   string
	ids    []uint64
	within time.Duration
}

func (p *prober) Probe(ctx context.Context, addr string, ids []uint64, within time.Duration) ([]awa.Opinion, error) {
	p.mu.Lock()
	p.calls = append(p.calls, probe{addr, slices.Clone(ids), within})
	sees := p.sees[addr]
	p.mu.Unlock()
	if p.after > 0 {
		select {
		case <-time.After(p.after):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if p.mute[addr] {
		return nil, errors.New("no answer")
	}
	var all []awa.Opinion
	for _, id := range ids {
		o := awa.Opinion{ID: id, Verdict: awa.Offline, Stage: awa.StageConnect}
		if slices.Contains(sees, id) {
			o = awa.Opinion{ID: id, Verdict: awa.Online}
		}
		all = append(all, o, o) // one agent has one voice
	}
	return append(all, awa.Opinion{ID: 4711, Verdict: awa.Online}), nil // which nobody asked for
}

// asked is how many requests there were.
func (p *prober) asked() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.calls)
}

func with(p *prober) func(*watch.Config) { return func(c *watch.Config) { c.Prober = p } }

// What others say decides between unreachable and what we saw ourselves.
func TestWatcher_Sweep_second_opinion(t *testing.T) {
	list := nodes(4) // n1 is us, n4 the one in question
	n2, n3 := list[1].Addr(), list[2].Addr()
	stranger := reply{stage: awa.StageReply, err: awa.ErrNoAgent}
	for name, c := range map[string]struct {
		own    reply
		sees   map[string][]uint64
		mute   map[string]bool
		want   awa.Verdict
		asked  int
		seenBy []string
	}{
		"nobody sees it": {refuses, nil, nil, awa.Offline, 2, nil},
		"one sees it":    {refuses, map[string][]uint64{n3: {4}}, nil, awa.Unreachable, 2, []string{"n3"}},
		"all see it": {own: blackHole, sees: map[string][]uint64{n3: {4}, n2: {4}}, want: awa.Unreachable, asked: 2,
			seenBy: []string{"n2", "n3"}},
		"they see another one": {refuses, map[string][]uint64{n3: {2}, n2: {3}}, nil, awa.Offline, 2, nil},
		"one has no opinion":   {refuses, nil, map[string]bool{n2: true}, awa.Offline, 1, nil},
		"one sees it, one has none": {own: refuses, sees: map[string][]uint64{n3: {4}}, mute: map[string]bool{n2: true},
			want: awa.Unreachable, asked: 1, seenBy: []string{"n3"}},
		"nobody has an opinion":          {refuses, nil, map[string]bool{n2: true, n3: true}, awa.Offline, 0, nil},
		"a stranger, and nobody sees it": {stranger, nil, nil, awa.Mismatch, 2, nil},
		"a stranger here, itself there":  {stranger, map[string][]uint64{n2: {4}}, nil, awa.Unreachable, 2, []string{"n2"}},
		"online is not asked about":      {answers, nil, nil, awa.Online, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := newNetwork(list)
				net.set(list[3], c.own)
				p := &prober{sees: c.sees, mute: c.mute}
				st := newWatcher(net, list, first(list), with(p)).Sweep(t.Context())[3]
				if st.Verdict != c.want || st.Asked != c.asked || !slices.Equal(st.SeenBy, c.seenBy) {
					t.Errorf("%s, %d asked, seen by %v; want %s, %d, %v", st.Verdict, st.Asked, st.SeenBy, c.want, c.asked, c.seenBy)
				}
				if (st.Verdict == awa.Online) != (st.Stage == "" && st.Error == "") {
					t.Errorf("stage %q, error %q: they are those of our own ping", st.Stage, st.Error)
				}
				if want := 2; c.want != awa.Online && len(p.calls) != want {
					t.Errorf("%d requests, want %d", len(p.calls), want)
				}
				if c.want == awa.Online && len(p.calls) != 0 {
					t.Errorf("somebody was asked about nothing: %v", p.calls)
				}
			})
		})
	}
}

// A node dies between another agent's ping and ours. The next background sweep finds it offline.
func TestWatcher_Run_seen_before_it_died(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(4)
		net := newNetwork(list)
		net.set(list[3], refuses)
		p := &prober{sees: map[string][]uint64{list[2].Addr(): {4}}}
		w := newWatcher(net, list, first(list), with(p), func(c *watch.Config) { c.Watch = 2 * time.Second })
		ctx, stop := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer stop()
		go w.Run(ctx)
		time.Sleep(time.Second) // of the test's clock
		if v := w.Last().Nodes[3].Verdict; v != awa.Unreachable {
			t.Fatalf("while another agent sees it, it is %s", v)
		}
		p.mu.Lock()
		p.sees = nil
		p.mu.Unlock()
		time.Sleep(3 * time.Second)
		if v := w.Last().Nodes[3].Verdict; v != awa.Offline {
			t.Errorf("when nobody sees it any more, it is %s", v)
		}
	})
}

// A whole sweep takes 2.2 times a ping, also when those who are asked take all
// the time they can get.
func TestWatcher_Sweep_whole_time(t *testing.T) {
	for name, dead := range map[string]int{"1 dead": 1, "90 dead": 90, "299 dead": 299} {
		for _, timeout := range []time.Duration{time.Second, 250 * ms} {
			t.Run(fmt.Sprint(name, " at ", timeout), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					list := nodes(301)
					net := newNetwork(list)
					for _, n := range list[1 : dead+1] {
						net.set(n, blackHole)
					}
					p := &prober{after: time.Hour}
					began := time.Now()
					newWatcher(net, list, with(p), func(c *watch.Config) { c.PingTimeout = timeout }).Sweep(t.Context())
					if took := time.Since(began); took < timeout || took > timeout*22/10 {
						t.Errorf("took %s, want at most %s", took, timeout*22/10)
					}
					if len(p.calls) == 0 || p.calls[0].within < timeout*3/5 || p.calls[0].within > timeout*12/10 {
						t.Errorf("%d were asked, within: %+v", len(p.calls), p.calls[0].within)
					}
				})
			})
		}
	}
}

// The sweeps in the background ask again after 30 s about a node that stays away, and once at the next sweep
// after its first miss. Who asks for a live
// sweep gets a fresh opinion.
func TestWatcher_Run_asks_now_and_then(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(3)
		net := newNetwork(list)
		net.set(list[2], refuses)
		p := &prober{sees: map[string][]uint64{list[1].Addr(): {3}}}
		w := newWatcher(net, list, first(list), with(p))
		want := func(st awa.NodeStatus, verdict awa.Verdict, asked int) {
			t.Helper()
			if st.Verdict != verdict || st.Asked != 1 || p.asked() != asked {
				t.Errorf("asked %d times, want %d: %+v", p.asked(), asked, st)
			}
		}
		want(live(t, w, 29*time.Second)[2], awa.Unreachable, 2)
		pass(time.Second)
		want(live(t, w, 1)[2], awa.Unreachable, 2)
		p.sees = nil
		want(live(t, w, 20*time.Second)[2], awa.Offline, 3)
		want(w.Sweep(t.Context())[2], awa.Offline, 4)
		want(live(t, w, 119*time.Second)[2], awa.Offline, 7)
	})
}

// An agent that is stopped while it asks others says nothing new of a node.
func TestWatcher_Run_stopped_while_it_asks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(3)
		net := newNetwork(list)
		net.set(list[2], refuses)
		p := &prober{sees: map[string][]uint64{list[1].Addr(): {3}}, after: 500 * ms}
		var found []awa.Verdict
		w := newWatcher(net, list, first(list), with(p), func(c *watch.Config) {
			c.Events = func(all []awa.Event) {
				for _, e := range all {
					if e.NodeID == 3 {
						found = append(found, e.Verdict)
					}
				}
			}
		})
		live(t, w, time.Second)
		pass(time.Minute)
		live(t, w, 100*ms)
		if p.asked() != 2 || !slices.Equal(found, []awa.Verdict{awa.Unreachable}) {
			t.Errorf("after %d questions it found %v", p.asked(), found)
		}
	})
}

func TestWatcher_Probe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(6)
		net := newNetwork(list)
		net.set(list[1], refuses)
		net.set(list[2], blackHole)
		net.answerAs(list[3], selfOf(list[4]))
		p := &prober{}
		w := newWatcher(net, list, with(p))
		ask := func(within, took time.Duration, ids ...uint64) map[uint64]string {
			t.Helper()
			began := time.Now()
			got := map[uint64]string{}
			for _, o := range w.Probe(t.Context(), ids, within) {
				got[o.ID] = fmt.Sprintf("%s %s: %s", o.Verdict, o.Stage, o.Error)
			}
			if time.Since(began) != took {
				t.Errorf("took %s, want %s", time.Since(began), took)
			}
			return got
		}
		want := map[uint64]string{
			1: "online : ", 2: "offline connect: connection refused", 3: "offline connect: no answer within 700ms",
			4: "mismatch reply: another agent answers there: n5 of this cluster",
		}
		if got := ask(700*ms, 700*ms, 4, 3, 2, 1, 1, 4711); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got  %v\nwant %v", got, want)
		}
		want = map[uint64]string{3: "offline connect: no answer within 1s"}
		if got := ask(0, time.Second, 3); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got  %v\nwant %v", got, want)
		}
		if got := ask(time.Hour, time.Second, 3); fmt.Sprint(got) != fmt.Sprint(want) { // a ping is no longer for that
			t.Errorf("got  %v\nwant %v", got, want)
		}
		if got := ask(200*ms, 200*ms, 2, 3); len(got) != 1 || got[2] == "" {
			t.Errorf("silence for a fifth of a ping's time is not an opinion: %v", got)
		}
		if got := ask(250*ms, 250*ms, 3); len(got) != 1 {
			t.Error("silence for a quarter of it is one")
		}
		if got := ask(time.Second, 0); len(got) != 0 {
			t.Errorf("asked for nothing: %v", got)
		}
		if len(p.calls) != 0 || len(w.AllSeen()) != 0 || len(net.attempts[list[5].Addr()]) != 0 {
			t.Errorf("it asked others (%v), remembered what it saw (%v) or pinged more than it was asked to", p.calls, w.AllSeen())
		}
		net.underWay(t)
	})
}

// Who reaches no other agent hears from the others all the same: then they run, and the way from here is cut.
func TestWatcher_Sweep_callers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(3) // n1 is us
		net, called := newNetwork(list), map[string]time.Time{}
		p := &prober{}
		w := newWatcher(net, list, first(list), with(p), func(c *watch.Config) {
			c.Calls = func(uid string, since time.Time) bool { return called[uid].After(since) }
		})
		want := func(when string, n2, n3 awa.Verdict) {
			t.Helper()
			if all := w.Sweep(t.Context()); all[1].Verdict != n2 || all[2].Verdict != n3 {
				t.Errorf("%s: n2 is %s, n3 is %s", when, all[1].Verdict, all[2].Verdict)
			}
			time.Sleep(time.Second) // simulated: later calls and pings have later times
		}
		call := func(n awa.Node) { called[n.UID] = time.Now() }
		call(list[1])
		want("all answer", awa.Online, awa.Online)
		net.set(list[1], refuses)
		net.set(list[2], refuses)
		want("n2 has called before", awa.Offline, awa.Offline)
		call(list[1])
		want("n2 calls since", awa.Unreachable, awa.Offline)
		want("that was a moment ago", awa.Unreachable, awa.Offline)
		delete(called, list[1].UID)
		want("it calls no more", awa.Offline, awa.Offline)
		call(list[1])
		net.set(list[2], answers)
		want("n3 does not see it either", awa.Offline, awa.Online)
	})
}
