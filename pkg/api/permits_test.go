package api

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

// counter counts the connections that are open or being opened.
type counter struct {
	mu         sync.Mutex
	open, peak int
}

func (c *counter) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open += n
	c.peak = max(c.peak, c.open)
}

// dial is an api.Dial.
func (c *counter) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c.add(1)
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		c.add(-1)
		return nil, err
	}
	return &countedConn{Conn: conn, of: c}, nil
}

type countedConn struct {
	net.Conn
	of   *counter
	once sync.Once
}

func (c *countedConn) Close() error {
	c.once.Do(func() { c.of.add(-1) })
	return c.Conn.Close()
}

func freePermits(c *Client) (n int) {
	for c.pool.permits.TryAcquire(1) {
		n++
	}
	c.pool.permits.Release(int64(n))
	return n
}

// With more concurrent pings than MaxOpen, all of them succeed, and the client stays within MaxOpen and MaxIdle.
func TestClient_MaxOpen(t *testing.T) {
	var addrs []string
	for range 20 {
		addrs = append(addrs, newPeer(t, servePings).addr)
	}
	const most, idle = 3, 2
	count := &counter{}
	c := NewClient(ClientConfig{MaxOpen: most, MaxIdle: idle, Dial: count.dial})
	t.Cleanup(c.Close)
	for range 3 {
		var all sync.WaitGroup
		for _, addr := range addrs {
			for range 3 {
				all.Go(func() { mustPing(t, c, addr, false) })
			}
		}
		all.Wait()
		if c.pool.count > idle {
			t.Errorf("%d idle connections, at most %d are allowed", c.pool.count, idle)
		}
	}
	if count.peak != most {
		t.Errorf("%d connections were open, want at most %d and no fewer", count.peak, most)
	}
	c.CloseIdle()
	if count.open != 0 || freePermits(c) != most {
		t.Errorf("%d connections are open, and %d permits are free", count.open, freePermits(c))
	}
}

// A call that times out waiting for a file descriptor reports a local shortage, and doesn't blame the agent.
func TestClient_shortage_of_permits(t *testing.T) {
	for name, test := range map[string]struct {
		held, cancel time.Duration // when the only descriptor is released, and when the one-second call is canceled
		want         error
		stage        awa.Stage
	}{
		"without a descriptor":      {time.Minute, time.Hour, awa.ErrShortage, awa.StageConnect},
		"given up while it waits":   {time.Minute, ms, context.Canceled, awa.StageConnect},
		"it waits half of its time": {500 * ms, time.Hour, awa.ErrShortage, awa.StageReply},
		"it hardly waits":           {ms, time.Hour, context.DeadlineExceeded, awa.StageReply},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := NewClient(ClientConfig{MaxOpen: 1, Dial: dialSilent})
			first, stop := context.WithTimeout(t.Context(), test.held)
			go c.Ping(first, scriptedAddr, false)
			synctest.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			time.AfterFunc(test.cancel, cancel)
			_, err := c.Ping(ctx, scriptedAddr, false)
			stop()
			synctest.Wait()
			if !errors.Is(err, test.want) || !failedAt(err, test.stage) || freePermits(c) != 1 ||
				strings.Contains(err.Error(), "LimitNOFILE") != (test.want == awa.ErrShortage) {
				t.Errorf("%s: %v, and %d permits are free", name, err, freePermits(c))
			}
		})
	}
}

// A dial error counts as a shortage only if a local resource has run out.
func TestClient_shortage(t *testing.T) {
	for name, c := range map[string]struct {
		errno syscall.Errno
		addr  string
		short string // a part of the error message; "" if it is not a shortage
	}{
		"of this process's files":      {syscall.EMFILE, "127.0.0.1:1", "LimitNOFILE="},
		"of the system's files":        {syscall.ENFILE, "127.0.0.1:1", "fs.file-max"},
		"of buffers":                   {syscall.ENOBUFS, "127.0.0.1:1", "memory"},
		"of memory":                    {syscall.ENOMEM, "127.0.0.1:1", "memory"},
		"of local ports":               {syscall.EADDRNOTAVAIL, "127.0.0.1:1", "ip_local_port_range"},
		"no address to call from":      {syscall.EADDRNOTAVAIL, "[fe80::1%nowhere]:1", ""},
		"not ours: it is not running":  {syscall.ECONNREFUSED, "127.0.0.1:1", ""},
		"not ours: there is no way":    {syscall.EHOSTUNREACH, "127.0.0.1:1", ""},
		"not ours: it closed at once":  {syscall.ECONNRESET, "127.0.0.1:1", ""},
		"not ours: it takes too long":  {syscall.ETIMEDOUT, "127.0.0.1:1", ""},
		"not ours: a firewall says no": {syscall.EACCES, "127.0.0.1:1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			client := NewClient(ClientConfig{MaxOpen: 2, Dial: func(context.Context, string, string) (net.Conn, error) {
				return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("socket", c.errno)}
			}})
			_, err := client.Ping(t.Context(), c.addr, false)
			if !failedAt(err, awa.StageConnect) {
				t.Fatalf("Ping: %v, want a failure to connect", err)
			}
			if errors.Is(err, awa.ErrShortage) != (c.short != "") || !strings.Contains(err.Error(), c.short) {
				t.Errorf("Ping: %v, want the shortage %q", err, c.short)
			}
			if freePermits(client) != 2 {
				t.Errorf("%d permits are free", freePermits(client))
			}
		})
	}
}

// Dialing a name takes two permits, or one if MaxOpen is 1. The client must release exactly as many as it took.
func TestClient_MaxOpen_name(t *testing.T) {
	for _, most := range []int{1, 2} {
		c := NewClient(ClientConfig{MaxOpen: most})
		defer c.Close()
		c.names.UseLookup(func(context.Context, string) ([]string, error) { return nil, nil }) // no address
		if _, err := c.Ping(t.Context(), "web1:1", false); err == nil || freePermits(c) != most {
			t.Errorf("%d of %d permits are free: %v", freePermits(c), most, err)
		}
	}
}
