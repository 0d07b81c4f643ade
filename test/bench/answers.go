package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// answers measures the agent's processor time for answering the pings of its nodes, before and after a live check has
// told it about all of them.
func answers(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	cfg := fleetConfig{nodes: slices.Max(b.lists), flags: []string{"--watch", "1h"}}
	var before, after pair[float64]
	for i, v := range versions {
		before[i], after[i], err = b.answersOf(ctx, v, cfg)
		if err != nil {
			return err
		}
	}
	b.columns()
	b.note("%v", cfg)
	b.both("  processor time of an answer, before a check", before, "%.0f µs")
	b.both("  after a check", after, "%.0f µs")
	b.bothAtMost("  after beside before", ratios(after, before), 1.25, "%.2f times")
	b.note("(the aim is the same time, with a quarter more for noise)")
	return nil
}

// answersOf returns the processor time of an answer in µs.
func (b *bench) answersOf(ctx context.Context, v version, cfg fleetConfig) (before, after float64, err error) {
	f, err := b.startFleet(ctx, v, cfg)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, f.stop()) }()
	if _, err := f.pingBack(ctx); err != nil { // lets the work of the start end
		return 0, 0, err
	}
	before, err = f.pingBack(ctx)
	if err != nil {
		return 0, 0, err
	}
	if err := f.warmUp(ctx); err != nil {
		return 0, 0, err
	}
	after, err = f.pingBack(ctx)
	return before, after, err
}

// pingBack pings the agent in the name of its nodes, as many as watch it in a real cluster. It returns the agent's
// processor time for an answer in µs: the median of several rounds, which leaves out its garbage collections.
func (f *fleet) pingBack(ctx context.Context) (float64, error) {
	const rounds = 5
	var caller awa.Caller
	client, err := f.keys.client(api.ClientConfig{Caller: func() awa.Caller { return caller }})
	if err != nil {
		return 0, err
	}
	defer client.Close()
	self, err := client.Ping(ctx, f.addr, false)
	if err != nil {
		return 0, err
	}
	caller = awa.Caller{Cluster: self.Cluster, History: self.History, State: self.State, Digest: self.Digest}
	nodes := f.list[1:min(len(f.list), 1+awa.WatchShareSize)]
	var each []float64
	for range rounds {
		cpu, err := f.cpuDuring(func() error {
			for _, n := range nodes {
				caller.UID = n.UID
				caller.Instance = n.UID[:16]
				caller.Addr = n.Addr()
				if _, err := client.Ping(ctx, f.addr, false); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
		each = append(each, float64(cpu)/float64(time.Microsecond)/float64(len(nodes)))
	}
	return median(each), nil
}
