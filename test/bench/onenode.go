package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// shortList is the size of the list that a long one is compared with, and the number of simultaneous checks.
const shortList = 100

// oneNode measures check_awa --node with a short list and with the longest.
func oneNode(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	b.columns()
	short, err := b.oneNodeOf(ctx, versions, shortList)
	if err != nil {
		return err
	}
	long, err := b.oneNodeOf(ctx, versions, slices.Max(b.lists))
	if err != nil {
		return err
	}
	b.bothAtMost("the long list beside the short one", ratios(long, short), 1.5, "%.2f times")
	return nil
}

// oneNodeOf returns the median of the agent's processor time for a check, in ms.
func (b *bench) oneNodeOf(ctx context.Context, versions pair[version], nodes int) (cpu pair[float64], err error) {
	cfg := fleetConfig{nodes: nodes, tls: true, flags: []string{"--watch", "1h"}}
	var fleets pair[*fleet]
	for i, v := range versions {
		fleets[i], err = b.startFleet(ctx, v, cfg)
		if err != nil {
			return cpu, err
		}
		defer func() { err = errors.Join(err, fleets[i].stop()) }()
		if err := fleets[i].warmUp(ctx); err != nil {
			return cpu, err
		}
	}
	var samples pair[[]float64]
	for turn := range b.pairs {
		for i, f := range fleets {
			result, err := f.check(ctx, patient, "--node", f.list[turn%nodes].Name)
			if err != nil || result.online != 1 {
				return cpu, errors.Join(err, fmt.Errorf("the node is not online for %s: %s", f.version.name, result.text))
			}
			samples[i] = append(samples[i], ms(result.agentCPU))
		}
	}
	var failed pair[float64]
	for i, f := range fleets {
		cpu[i] = median(samples[i])
		failed[i] = float64(f.failuresAtOnce(ctx))
	}
	b.note("%v", cfg)
	b.both("  processor time of the agent", cpu, "%.1f ms")
	b.bothAtMost(fmt.Sprintf("  not OK, of %d at once", shortList), failed, 0, "%.0f")
	return cpu, nil
}

// failuresAtOnce checks many nodes at once, each by itself, and returns how many checks were not OK.
func (f *fleet) failuresAtOnce(ctx context.Context) int {
	var wg sync.WaitGroup
	errs := make([]error, shortList)
	for i := range errs {
		wg.Go(func() { errs[i] = f.checkCommand(ctx, "--node", f.list[i%len(f.list)].Name).Run() })
	}
	wg.Wait()
	return len(slices.DeleteFunc(errs, func(err error) bool { return err == nil }))
}
