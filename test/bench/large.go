package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// mostMemory is the target for the resident memory of an agent with a long list, in MB.
const mostMemory = 300

// large measures today's agent with TLS and a long list: checks of nodes that refuse or are silent, and the outputs
// for nodes that answer. The parts warm and cold have the checks of those.
func large(ctx context.Context, b *bench) error {
	v, err := b.current()
	if err != nil {
		return err
	}
	closed, err := unusedPort()
	if err != nil {
		return err
	}
	hole, err := testaid.OpenHole()
	if err != nil {
		return err
	}
	defer hole.Close()
	for _, n := range b.lists {
		cfg := fleetConfig{nodes: n, tls: true, flags: []string{"--watch", "1h"}}
		b.note("%v", cfg)
		if err := b.outputsOf(ctx, v, cfg); err != nil {
			return fmt.Errorf("%d nodes that answer: %w", n, err)
		}
		cfg.port = closed
		if err := b.outageOf(ctx, v, cfg, "all refuse"); err != nil {
			return fmt.Errorf("%d nodes that refuse: %w", n, err)
		}
		cfg.port = awa.Port(hole.Addr.Port)
		if err := b.outageOf(ctx, v, cfg, "all are silent"); err != nil {
			return fmt.Errorf("%d silent nodes: %w", n, err)
		}
	}
	return nil
}

// outageOf measures checks, with the default time limit, of an agent that reaches no other node.
func (b *bench) outageOf(ctx context.Context, v version, cfg fleetConfig, what string) (err error) {
	f, err := b.startFleet(ctx, v, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.stop()) }()
	var checks costs
	var last checkResult
	for range 3 {
		last, err = f.check(ctx)
		if err != nil {
			return err
		}
		if last.online > 1 {
			return fmt.Errorf("other nodes are online: %s", last.text)
		}
		checks = append(checks, last.cost)
	}
	memory, err := peak(f.pid())
	if err != nil {
		return err
	}
	b.figure("  "+what+", a check, median", fmt.Sprintf("%.0f ms", ms(checks.medianTime())))
	b.atMost("  "+what+", most resident memory of the agent", memory, mostMemory, "%.0f MB")
	b.note("  %.150s", last.text)
	return nil
}

// outputsOf measures the agent's page and metrics, and the list that completions ask for.
func (b *bench) outputsOf(ctx context.Context, v version, cfg fleetConfig) (err error) {
	const aim = 1000 // ms
	web, err := unusedAddr()
	if err != nil {
		return err
	}
	cfg.flags = append([]string{"--web", web}, cfg.flags...)
	f, err := b.startFleet(ctx, v, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.stop()) }()
	if err := f.warmUp(ctx); err != nil {
		return err
	}
	// Each is requested once, because a response is cached for two seconds.
	for _, path := range []string{"/", "/?others=show", "/metrics"} {
		took, size, err := get(ctx, "http://"+web+path)
		if err != nil {
			return err
		}
		b.atMost(fmt.Sprintf("  GET %s, %d kB", path, size/1000), ms(took), aim, "%.0f ms")
	}
	var lists costs
	var tables []time.Duration
	for range 3 {
		list, err := f.command(ctx, nil, "node", "list")
		if err != nil {
			return err
		}
		lists = append(lists, list)
		table, err := f.check(ctx, patient, "-v")
		if err != nil {
			return err
		}
		tables = append(tables, table.cpu)
	}
	memory, err := peak(f.pid())
	if err != nil {
		return err
	}
	b.atMost("  awa-agent node list, median", ms(lists.medianTime()), aim, "%.0f ms")
	b.atMost("  check_awa -v, its own processor time, median", ms(median(tables)), aim, "%.0f ms")
	b.atMost("  all answer, most resident memory of the agent", memory, mostMemory, "%.0f MB")
	return nil
}
