package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"are-we-alive/pkg/api"
)

// growth measures how the time of a status grows with the list. The two sizes alternate, and each turn pings the same
// number of nodes for both, because a virtual machine's speed can halve within a minute.
func growth(ctx context.Context, b *bench) (err error) {
	const (
		turns = 21
		pings = 10_000
	)
	v, err := b.current()
	if err != nil {
		return err
	}
	var fleets [2]*fleet
	for i, n := range []int{1000, 10_000} {
		fleets[i], err = b.startFleet(ctx, v, fleetConfig{nodes: n, flags: []string{"--watch", "1h"}})
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, fleets[i].stop()) }()
	}
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	var took [2][]time.Duration
	for range 1 + turns { // the first one opens the connections
		for i, f := range fleets {
			n := len(f.list)
			began := time.Now()
			for range pings / n {
				if _, err := liveCheck(ctx, client, f.agentProcess, n); err != nil {
					return err
				}
			}
			took[i] = append(took[i], time.Since(began)/time.Duration(pings/n))
		}
	}
	small := ms(median(took[0][1:]))
	large := ms(median(took[1][1:]))
	b.figure("1,000 and 10,000 nodes, medians", fmt.Sprintf("%.0f and %.0f ms", small, large))
	b.atMost("ten times the nodes, times as long", large/small, 11, "%.1f")
	return nil
}
