package watch_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

// However many agents say that they miss nobody, a node without an agent is judged by its own port, and is not flooded.
func TestRun_nodesWithoutAgent(t *testing.T) {
	for name, test := range map[string]struct {
		agents, ports int
		voter         bool
		every         time.Duration // between two connections to a node
	}{
		"one agent":               {0, 30, true, 5 * time.Second},
		"one agent, a long list":  {0, 2000, true, 10 * time.Second},
		"few agents, a long list": {30, 300, true, 5 * time.Second},
		"a voter of many":         {300, 30, true, 3 * time.Second},
		"one of many":             {300, 30, false, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSharing(test.agents)
				list := s.list
				for range test.ports {
					host := fmt.Sprint("switch", len(list))
					list = append(list, awa.Node{ID: uint64(1000 + len(list)), Name: host, Host: host, Port: 22}.WithTCP([]awa.Port{22}))
				}
				last := len(list) - 1
				var dead, closed atomic.Bool
				var connections atomic.Int64
				cfg := watch.Config{Pinger: s.network, Nodes: func() []awa.Node { return list },
					Self: func() awa.Self { return selfOf(observer) }, Busy: func() bool { return false },
					Connect: func(ctx context.Context, host string, _ []awa.Port, done func(error)) {
						switch {
						case host != list[last].Host:
							go done(nil)
						case closed.Load():
							go done(&awa.PingError{Stage: awa.StageConnect, Err: syscall.ECONNREFUSED})
						case dead.Load():
							context.AfterFunc(ctx, func() { done(&awa.PingError{Stage: awa.StageConnect, Err: ctx.Err()}) })
						default:
							connections.Add(1)
							go done(nil)
						}
					}}
				if test.voter {
					cfg.Always = func() []string { return []string{observer.UID} }
				}
				w := watch.New(cfg)
				go w.Run(t.Context())
				time.Sleep(4 * test.every) // of the bubble's clock
				if n := connections.Load(); n < 4 || n > 9 || w.Last().Nodes[last].Verdict != awa.Online {
					t.Errorf("after %d connections it is %+v", n, w.Last().Nodes[last])
				}
				dead.Store(true)
				time.Sleep(test.every)
				for range 3 {
					time.Sleep(7 * time.Second)
					if l := w.Last(); l.Nodes[last].Error != "no answer within 3s" || l.Isolated {
						t.Fatalf("it is %+v, isolated: %t", l.Nodes[last], l.Isolated)
					}
				}
				closed.Store(true)
				time.Sleep(2*test.every + 7*time.Second)
				if n := w.Last().Nodes[last]; n.Cause() != awa.CausePortClosed {
					t.Errorf("with a closed port it is %+v", n)
				}
			})
		})
	}
}
