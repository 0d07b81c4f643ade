package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

const never = time.Hour

// link simulates the network path to agents. Each step of a ping takes the given time.
type link struct {
	connect, handshake, reply time.Duration

	dials, open atomic.Int32
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *link) client(t *testing.T, cfg ClientConfig) *Client {
	cfg.Dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
		l.dials.Add(1)
		if err := wait(ctx, l.connect); err != nil {
			return nil, err
		}
		near, far := net.Pipe()
		l.open.Add(1)
		go l.serve(far)
		return near, nil
	}
	cfg.Secure = func(ctx context.Context, conn net.Conn, _, _ string) (net.Conn, error) {
		if err := wait(ctx, l.handshake); err != nil {
			conn.Close()
			return nil, err
		}
		return conn, nil
	}
	c := NewClient(cfg)
	t.Cleanup(c.Close)
	return c
}

func (l *link) serve(conn net.Conn) {
	defer l.open.Add(-1)
	for readRequest(conn) {
		conn.SetReadDeadline(time.Now().Add(l.reply))
		if _, err := conn.Read(make([]byte, 1)); !awa.IsTimeout(err) {
			return // the client has closed it
		}
		conn.SetReadDeadline(time.Time{})
		io.WriteString(conn, pingAnswer)
	}
}

// wantOpen checks the number of open connections after a while of fake time.
func (l *link) wantOpen(t *testing.T, after time.Duration, want int32) {
	t.Helper()
	time.Sleep(after) // fake time
	synctest.Wait()
	if got := l.open.Load(); got != want {
		t.Errorf("%d connections are open, want %d", got, want)
	}
}

// pingOnce pings with the default timeout, and checks that it takes no longer.
func pingOnce(t *testing.T, c *Client, addr string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), awa.DefaultPingTimeout)
	defer cancel()
	began := time.Now()
	_, err := c.Ping(ctx, addr, false)
	if took := time.Since(began); took > awa.DefaultPingTimeout {
		t.Errorf("the ping took %v", took)
	}
	return err
}

func TestPing_slowSetUpServesTheNextPing(t *testing.T) {
	for name, l := range map[string]*link{
		"360 ms away":                     {connect: 360 * ms, handshake: 360 * ms, reply: 360 * ms},
		"700 ms away":                     {connect: 700 * ms, handshake: 700 * ms, reply: 700 * ms},
		"700 ms away, without a key":      {connect: 700 * ms, reply: 700 * ms},
		"a satellite modem accepts first": {handshake: 700 * ms, reply: 700 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := l.client(t, ClientConfig{})
				if err := pingOnce(t, c, "10.0.0.1:1"); !awa.IsTimeout(err) {
					t.Errorf("the first ping: %v", err)
				}
				l.wantOpen(t, 5*time.Second, 1)
				if err := pingOnce(t, c, "10.0.0.1:1"); err != nil || l.dials.Load() != 1 {
					t.Errorf("the second ping, after %d dials: %v", l.dials.Load(), err)
				}
			})
		})
	}
}

func TestPing_stalledSetUpEnds(t *testing.T) {
	for name, test := range map[string]struct {
		link     *link
		stage    awa.Stage
		overtime time.Duration
	}{
		"a dead server":       {&link{connect: never}, awa.StageConnect, 0},
		"a hung agent nearby": {&link{connect: ms, handshake: never}, awa.StageTLS, 0},
		"no reply nearby":     {&link{connect: ms, handshake: ms, reply: never}, awa.StageReply, 0},
		"a hung agent afar":   {&link{connect: 700 * ms, handshake: never}, awa.StageTLS, 1100 * ms},
		"no reply afar":       {&link{connect: 700 * ms, handshake: 700 * ms, reply: never}, awa.StageTLS, 1800 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				err := pingOnce(t, test.link.client(t, ClientConfig{}), "10.0.0.1:1")
				if !awa.IsTimeout(err) || awa.StageOf(err) != test.stage {
					t.Errorf("the error is %v", err)
				}
				test.link.wantOpen(t, test.overtime, 0)
			})
		})
	}
}

func TestPing_overtime(t *testing.T) {
	pingFive := func(t *testing.T, c *Client) {
		for i := range 5 {
			go pingOnce(t, c, fmt.Sprintf("10.0.0.%d:1", i+1))
		}
		time.Sleep(awa.DefaultPingTimeout) // fake time
	}
	for name, test := range map[string]func(*testing.T, *link){
		"its answer can be awaited": func(t *testing.T, l *link) {
			late, ok := errors.AsType[awa.Overtime](pingOnce(t, l.client(t, ClientConfig{}), "10.0.0.1:1"))
			if !ok {
				t.Fatal("there is nothing to await")
			}
			if self, err := late.Await(t.Context()); err != nil || self.Name != "n1" {
				t.Errorf("the answer of %q: %v", self.Name, err)
			}
		},
		"a canceled ping gets none": func(t *testing.T, l *link) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(800*ms, cancel)
			if _, err := l.client(t, ClientConfig{}).Ping(ctx, "10.0.0.1:1", false); !errors.Is(err, context.Canceled) {
				t.Errorf("the error is %v", err)
			}
			l.wantOpen(t, 0, 0)
		},
		"Close ends it": func(t *testing.T, l *link) {
			c := l.client(t, ClientConfig{})
			pingOnce(t, c, "10.0.0.1:1")
			c.Close()
			l.wantOpen(t, 0, 0)
		},
		"MaxIdle limits it": func(t *testing.T, l *link) {
			pingFive(t, l.client(t, ClientConfig{MaxIdle: 2}))
			l.wantOpen(t, ms, 2)
		},
		"MaxHeld limits it": func(t *testing.T, l *link) {
			c := l.client(t, ClientConfig{MaxHeld: 3})
			pingFive(t, c)
			l.wantOpen(t, ms, 3)
			c.pool.reserve(2)
			l.wantOpen(t, 0, 1)
		},
		"at MaxOpen it gives way": func(t *testing.T, l *link) {
			c := l.client(t, ClientConfig{MaxOpen: 1})
			pingOnce(t, c, "10.0.0.1:1")
			if err := pingOnce(t, c, "10.0.0.2:1"); errors.Is(err, awa.ErrShortage) {
				t.Error(err)
			}
			l.wantOpen(t, 0, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, &link{connect: 700 * ms, handshake: 700 * ms, reply: 700 * ms})
			})
		})
	}
}
