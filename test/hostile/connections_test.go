//go:build system

package hostile

import (
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// manyConns exceeds an agent's connection limit for check keys.
const manyConns = 3000

// checkKey derives the check key from a cluster key file. It returns "" if there is none.
func checkKey(t *testing.T, keys string) string {
	t.Helper()
	if keys == "" {
		return ""
	}
	file := filepath.Join(t.TempDir(), "check.key")
	if r := program.Run(t, "awa-agent", "key", "new-check", "--key-file", keys, file); r.Code != 0 {
		t.Fatalf("key new-check: %d %s%s", r.Code, r.Out, r.Errors)
	}
	return file
}

// dialer opens connections from one address. If it has a key file, it authenticates in that key's role.
type dialer struct {
	from net.Dialer
	ring *trust.Keyring
}

func newDialer(t *testing.T, from, keys string) *dialer {
	t.Helper()
	d := &dialer{from: net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}}
	if keys == "" {
		return d
	}
	all, err := trust.ReadFile(keys, false)
	if err == nil {
		d.ring, err = trust.NewClient(all, all[0].Role())
	}
	testaid.NoError(t, err)
	return d
}

func (d *dialer) secure(ctx context.Context, conn net.Conn, addr, uid string) (net.Conn, error) {
	if d.ring == nil {
		return conn, nil
	}
	return d.ring.Secure(ctx, conn, addr, uid)
}

// dial opens a connection with a 30 s deadline.
func (d *dialer) dial(addr string) (net.Conn, error) {
	conn, err := d.from.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	return d.secure(context.Background(), conn, addr, "")
}

// client returns an API client that connects from the dialer's address.
func (d *dialer) client(t *testing.T) *api.Client {
	c := api.NewClient(api.ClientConfig{Dial: d.from.DialContext, Secure: d.secure})
	t.Cleanup(c.Close)
	return c
}

// holdConnections opens connections from the dialers in turn, sends a ping on each, and keeps them
// until the agent closes them or the test ends. It returns a counter of the open ones.
func holdConnections(t *testing.T, n int, addr string, from ...*dialer) *atomic.Int32 {
	var open atomic.Int32
	var readers sync.WaitGroup
	t.Cleanup(readers.Wait)
	inParallel(n, func(i int) {
		conn, err := from[i%len(from)].dial(addr)
		if err != nil {
			return
		}
		t.Cleanup(func() { conn.Close() })
		io.WriteString(conn, rawRequest("GET", "/ping", ""))
		conn.Read(make([]byte, 1))
		conn.SetDeadline(time.Time{})
		open.Add(1)
		readers.Go(func() {
			io.Copy(io.Discard, conn)
			open.Add(-1)
			conn.Close()
		})
	})
	return &open
}

// inParallel calls f with each number below n, eight at a time.
func inParallel(n int, f func(i int)) {
	const workers = 8
	var all sync.WaitGroup
	for first := range workers {
		all.Go(func() {
			for i := first; i < n; i += workers {
				f(i)
			}
		})
	}
	all.Wait()
}

// requireFileLimit skips the test if the open-file limit is below n.
func requireFileLimit(t *testing.T, n uint64) {
	t.Helper()
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	if err == nil && limit.Cur < n {
		limit.Cur = limit.Max
		err = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
	}
	if err != nil || limit.Cur < n {
		testaid.Skip(t, "it needs ", n, " open files, and the limit is ", limit.Cur)
	}
}

// TestConnections opens more connections from two addresses than an agent allows. Each address gets
// its quota. The other agents, which must reconnect, and a caller from a third address still get
// in.
func TestConnections(t *testing.T) {
	requireFileLimit(t, manyConns+1000)
	keys := program.NewKey(t)
	check, agents := checkKey(t, keys), rig.NewHealthyCluster(t, keys, 3).Agents
	a := agents[0]
	quiet := time.Duration(0)
	for range 5 {
		quiet = max(quiet, a.Check(check).Took)
	}
	// This machine is also busy making thousands of handshakes.
	end := a.Witness(check, max(time.Second, 10*quiet))
	before := a.RSS()

	open := holdConnections(t, manyConns, a.Addr(), newDialer(t, "127.0.0.2", check), newDialer(t, "127.0.0.3", check))
	testaid.Await(t, 20*time.Second, func() error {
		if n := open.Load(); n == 0 || n > 1024 {
			return fmt.Errorf("two callers hold %d connections, and 1024 are their share", n)
		}
		return nil
	})
	checkGrowth(t, a, before, 80<<20, "two callers")

	for _, other := range agents[1:] { // they close their idle connections
		other.Signal(syscall.SIGHUP)
	}
	for i := range 6 {
		for _, other := range agents {
			if r := other.Check(check); r.Code != 0 || !strings.Contains(r.Out, "3 nodes online") {
				t.Errorf("check %d at %s: %d %s%s", i, other.Name, r.Code, r.Out, r.Errors)
			}
		}
	}
	third := newDialer(t, "127.0.0.4", check).client(t)
	if _, err := third.Ping(t.Context(), a.Addr(), false); err != nil {
		t.Errorf("a third address: %v", err)
	}
	if end() == 0 {
		t.Error("nobody asked")
	}
}

// TestConnections_status requests 200 live sweeps at once from one address. All must be answered,
// with little memory.
func TestConnections_status(t *testing.T) {
	eachKey(t, func(t *testing.T, keys string) {
		a := rig.NewHealthyCluster(t, keys, 3).Agents[0]
		d := newDialer(t, "127.0.0.2", checkKey(t, keys))
		before := a.RSS()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		var callers sync.WaitGroup
		for range 200 {
			callers.Go(func() {
				c := d.client(t)
				for range 3 {
					s, err := c.ClusterStatus(ctx, a.Addr(), false)
					if err != nil {
						t.Error(err)
						return
					}
					for _, n := range s.Nodes {
						if n.Verdict != awa.Online {
							t.Errorf("%s is %s: %s", n.Node.Name, n.Verdict, n.Error)
						}
					}
				}
				c.Close()
			})
		}
		callers.Wait()
		checkGrowth(t, a, before, 40<<20, "600 answers")
	})
}
