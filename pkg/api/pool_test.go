package api

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// closeRecorder is a connection that records whether it was closed.
type closeRecorder struct {
	net.Conn
	closed atomic.Bool
}

func (c *closeRecorder) Close() error { c.closed.Store(true); return nil }

func TestPool(t *testing.T) {
	const keep = 2 * time.Minute
	putNew := func(p *pool, addr string) *closeRecorder {
		c := &closeRecorder{}
		p.put(addr, c, p.round.Load())
		return c
	}
	for name, test := range map[string]func(t *testing.T, p *pool){
		"returns the newest connection of an address": func(t *testing.T, p *pool) {
			a1, a2, b := putNew(p, "a"), putNew(p, "a"), putNew(p, "b")
			if got := []net.Conn{p.get("a"), p.get("b"), p.get("a")}; got[0] != a2 || got[1] != b || got[2] != a1 {
				t.Errorf("%p, not %p, %p, %p", got, a2, b, a1)
			}
			if c := p.get("a"); c != nil || len(p.idle) != 0 {
				t.Errorf("%v is there yet, of %d addresses", c, len(p.idle))
			}
		},
		"closes connections beyond MaxIdle": func(t *testing.T, p *pool) {
			var all []*closeRecorder
			for i := range 10 {
				all = append(all, putNew(p, fmt.Sprint(i)))
			}
			for i, c := range all {
				if c.closed.Load() != (i >= 4) {
					t.Errorf("connection %d: closed is %v", i, c.closed.Load())
				}
			}
			p.get("0")
			if c := putNew(p, "x"); c.closed.Load() {
				t.Error("there was room for one more")
			}
			time.Sleep(keep + 1) // fake time: the idle connections expire
			if c := putNew(p, "y"); c.closed.Load() || !all[3].closed.Load() {
				t.Error("the expired ones were preferred")
			}
		},
		"drops a connection after KeepIdle": func(t *testing.T, p *pool) {
			old := putNew(p, "a")
			time.Sleep(keep - 1)
			fresh := putNew(p, "a")
			if p.get("a") != fresh || p.get("a") != old {
				t.Error("one went too early")
			}
			p.put("a", old, p.round.Load())
			time.Sleep(keep + keep/expiryRounds + 1) // fake time: the connection expires
			if c := p.get("a"); c != nil || !old.closed.Load() {
				t.Errorf("%v was kept for too long", c)
			}
		},
		"expires connections of unused addresses": func(t *testing.T, p *pool) {
			gone := putNew(p, "gone")
			for range 10 {
				time.Sleep(keep / 8)
				putNew(p, "a")
				p.get("a")
			}
			if !gone.closed.Load() || p.count != 0 {
				t.Errorf("closed is %v, and %d are idle", gone.closed.Load(), p.count)
			}
		},
		"close is temporary or permanent": func(t *testing.T, p *pool) {
			for i, permanently := range []bool{false, true, false} {
				before := putNew(p, "a")
				p.close(permanently)
				if after := putNew(p, "a"); !before.closed.Load() || after.closed.Load() != (i > 0) {
					t.Errorf("for good %v: closed are %v and %v", permanently, before.closed.Load(), after.closed.Load())
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, &NewClient(ClientConfig{MaxIdle: 4}).pool) })
		})
	}
}

// Idle connections are closed to make room for pending pings. When the pings end, the pool can fill again.
func TestClient_MaxHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewClient(ClientConfig{MaxHeld: 5, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}})
		defer c.Close()
		wantIdle := func(offered, want int) {
			t.Helper()
			synctest.Wait()
			for range offered {
				conn, _ := net.Pipe()
				c.pool.put("127.0.0.2:1", conn, 0)
			}
			if c.pool.count != want {
				t.Errorf("%d idle connections, want %d", c.pool.count, want)
			}
		}
		wantIdle(4, 4)
		ctx, cancel := context.WithCancel(t.Context())
		c.StartPing(ctx, "127.0.0.1:1", &socket.Attempt{}, func(awa.Self, error) {})
		wantIdle(0, 4)
		c.StartConnect(ctx, "127.0.0.1", []awa.Port{1, 2}, func(time.Duration, error) {})
		wantIdle(0, 2)
		wantIdle(1, 2)
		cancel()
		wantIdle(9, 5)
	})
}
