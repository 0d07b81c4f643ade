package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"are-we-alive/pkg/api"
)

// growth measures how the time of a status grows with the list. The two sizes alternate, and each turn pings the same
// number of nodes for both, because a virtual machine's speed can halve within a minute.
func growth(ctx context.Context, b *bench) (err error) {
	const turns, pings = 21, 10_000
	sizes := []int{1000, 10_000}
	var agents []*agentProcess
	for _, n := range sizes {
		f := &fakes{answers: map[netip.Addr][]byte{}}
		ln, failed := f.listen()
		if failed != nil {
			return failed
		}
		defer ln.Close()
		a, stop, failed := b.startLarge(ctx, n, nodesOf{port: ln.Addr().(*net.TCPAddr).Port}, f, "--watch", "1h")
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, stop()) }()
		agents = append(agents, a)
	}
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	took := make([][]time.Duration, len(sizes))
	for range 1 + turns { // the first one opens the connections
		for i, n := range sizes {
			began := time.Now()
			for range pings / n {
				st, err := client.ClusterStatus(ctx, agents[i].addr, false)
				if err := errors.Join(err, checkOnline(st.Nodes, n)); err != nil {
					return err
				}
			}
			took[i] = append(took[i], time.Since(began)/time.Duration(pings/n))
		}
	}
	small, large := ms(median(took[0][1:])), ms(median(took[1][1:]))
	b.figure("1,000 and 10,000 nodes, medians", fmt.Sprintf("%.0f and %.0f ms", small, large))
	b.atMost("ten times the nodes, times as long", large/small, 11, "%.1f")
	return nil
}
