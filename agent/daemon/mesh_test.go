package daemon_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"are-we-alive/agent/daemon"
	"are-we-alive/test/support/awatest"
)

// awaitPaths waits until an agent gives exactly these paths, such as "0>1" for one that works and "0x1" for one that
// doesn't.
func awaitPaths(c *awatest.Cluster, at int, want ...string) {
	index := map[string]int{}
	for i := range c.Len() {
		index[c.Name(i)] = i
	}
	c.Wait("the paths at "+c.Name(at), func() error {
		mesh, err := c.Client().Mesh(context.Background(), c.Addr(at))
		var got []string
		for p := range mesh.Paths() {
			sign := "x"
			if p.Reachable && p.RTT > 0 {
				sign = ">"
			}
			got = append(got, fmt.Sprint(index[p.From], sign, index[p.To]))
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			return fmt.Errorf("got %v and the error %v, want %v", got, err, want)
		}
		return nil
	})
}

func TestMesh_isTheSameAtEveryAgent(t *testing.T) {
	t.Parallel()
	var blocked atomic.Pointer[string] // the address to which agent 0 can't connect
	c := awatest.New(t, 3, awatest.Configure(func(i int, cfg *daemon.Config) {
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if to := blocked.Load(); i == 0 && to != nil && addr == *to {
				return nil, &net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}
			}
			return dial(ctx, network, addr)
		}
	}))
	awaitPaths(c, 0, "0>1", "0>2", "1>0", "1>2", "2>0", "2>1")
	blocked.Store(new(c.Addr(2)))
	c.Stop(0)
	c.Start(0)
	for at := range 3 {
		awaitPaths(c, at, "0>1", "0x2", "1>0", "1>2", "2>0", "2>1")
	}
	blocked.Store(nil)
}

func TestMesh_ofAnOutboundOnlyAgent(t *testing.T) {
	t.Parallel()
	c := newFirewalled(t, 4)
	c.setOutboundOnly(3, true)
	awaitPaths(c.Cluster, 3, "0>1", "0>2", "1>0", "1>2", "2>0", "2>1")
}
