package events_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/list/store"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
	"are-we-alive/test/support/testaid"
)

// fakeNetwork answers pings for nodes that die, restart and reboot. It records how long each node was really online.
type fakeNetwork struct {
	mu     sync.Mutex
	nodes  map[string]*fakeNode // by address
	online map[uint64]time.Duration
}

type fakeNode struct {
	node    awa.Node
	dead    bool
	starts  int
	boots   int
	started time.Time
}

func (w *fakeNetwork) StartPing(_ context.Context, addr string, _ *socket.Attempt, done func(awa.Self, error)) {
	go func() { done(w.ping(addr)) }()
}

func (w *fakeNetwork) Opinions(context.Context, string, awa.ProbeQuery) ([]awa.Opinion, error) {
	return nil, nil
}

func (w *fakeNetwork) ping(addr string) (awa.Self, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	b := w.nodes[addr]
	if b.dead {
		return awa.Self{}, &awa.PingError{Stage: awa.StageConnect, Err: syscall.ECONNREFUSED}
	}
	return awa.Self{Name: b.node.Name, UID: b.node.UID, Cluster: "c", Time: time.Now().Unix(), Started: b.started.Unix(),
		Instance: fmt.Sprint(b.starts), Boot: fmt.Sprint(b.boots), Kinds: awa.LaterKinds()}, nil
}

// step accounts for the time since the last step, then randomly kills, revives or restarts each node.
func (w *fakeNetwork) step(random *rand.Rand, every time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	for _, b := range w.nodes {
		isFlapping := b.node.ID%10 == 0 && now.Unix()/7200%2 == 0 // every tenth node, two hours out of four
		if !b.dead {
			w.online[b.node.ID] += every
		}
		switch p := random.IntN(10_000); {
		case b.dead && (p < 400 || isFlapping && p < 5000): // it comes back after 500 s on average
			b.dead, b.started = false, now
			b.starts++
			if p%2 == 0 {
				b.boots++
			}
		case !b.dead && (p < 20 || isFlapping && p < 5000):
			b.dead = true
		case !b.dead && p < 40: // it died after the last sweep, and was started before this one
			up := time.Duration(1+random.IntN(int(every.Seconds())-1)) * time.Second
			b.started = now.Add(-up)
			b.starts++
			w.online[b.node.ID] -= every - up
		}
	}
}

// TestDay simulates a day of 40 nodes that die, restart and flap. The uptime computed from the events must match the
// real uptime to the second.
func TestDay(t *testing.T) {
	testaid.Slow(t)
	const n, every, day = 40, 20 * time.Second, 24 * time.Hour
	st, err := store.Open(filepath.Join(t.TempDir(), "awa.db"))
	testaid.NoError(t, err)
	defer st.Close()
	synctest.Test(t, func(t *testing.T) {
		w := &fakeNetwork{nodes: map[string]*fakeNode{}, online: map[uint64]time.Duration{}}
		var list []awa.Node
		for i := range n {
			node := awa.Node{ID: uint64(i + 1), Name: fmt.Sprintf("n%d", i+1), Host: fmt.Sprintf("10.0.0.%d", i+1),
				Port: awa.DefaultPort, UID: fmt.Sprintf("%032x", i+1)}
			list = append(list, node)
			w.nodes[node.Addr()] = &fakeNode{node: node, started: time.Now().Add(-time.Hour)}
		}
		log := events.New(st, time.Now, slog.New(slog.DiscardHandler))
		watcher := watch.New(watch.Config{
			Pinger: w, Nodes: func() []awa.Node { return list },
			Self:   func() awa.Self { return awa.Self{Name: "observer", Cluster: "c"} },
			Events: func(all []awa.Event) { log.Add(all...) }, Busy: func() bool { return false },
			OpinionClient: w, Memory: st, Clock: time.Now, Log: slog.New(slog.DiscardHandler),
			Heard: func(awa.Node, awa.Self) {},
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { log.Run(ctx) })
		log.Begin(list[0])
		random := rand.New(rand.NewPCG(1, 2))
		watcher.Sweep(t.Context())
		began := time.Now()
		var last []awa.NodeStatus
		for time.Since(began) < day {
			<-time.After(every)
			w.step(random, every)
			watcher.Sweep(t.Context())
		}
		for settled := time.Now(); time.Since(settled) < 6*time.Minute; { // so that none is flapping
			<-time.After(every)
			for _, b := range w.nodes {
				if !b.dead {
					w.online[b.node.ID] += every
				}
			}
			last = watcher.Sweep(t.Context())
		}
		cancel()
		running.Wait()
		total := time.Since(began)

		kinds := map[awa.EventKind]int{}
		if err := log.Each(time.Time{}, func(e awa.Event) { kinds[e.Kind]++ }); err != nil {
			t.Fatal(err)
		}
		t.Logf("the events of the day: %v", kinds)
		for _, kind := range []awa.EventKind{awa.EventOffline, awa.EventRestarted, awa.EventRebooted, awa.EventFlapping,
			awa.EventSettled} {
			if kinds[kind] < 10 {
				t.Errorf("only %d are %s: the day tries nothing", kinds[kind], kind)
			}
		}
		const week = 1 // index in awa.UptimeSpans of a period that covers the whole test
		shares, err := log.Uptime(last)
		testaid.NoError(t, err)
		for _, s := range shares {
			watched, online := time.Duration(s.Shares[week].Watched), time.Duration(s.Shares[week].Online)
			if (watched-total).Abs() > time.Second || (online-w.online[s.ID]).Abs() > time.Second {
				t.Errorf("%s was online for %v of %v, and it says %v of %v", s.Name, w.online[s.ID], total, online, watched)
			}
			if day := s.Shares[0]; time.Duration(day.Watched) != 24*time.Hour || day.Online > s.Shares[week].Online {
				t.Errorf("%s: of the day it says %v", s.Name, day)
			}
		}
	})
}
