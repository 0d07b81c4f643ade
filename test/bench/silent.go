package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// silentNode measures how much one node without an agent, whose port drops every packet, delays a check.
func silentNode(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	hole, err := testaid.OpenHole()
	if err != nil {
		return err
	}
	defer hole.Close()
	var without, down, maintained pair[float64]
	var both errgroup.Group // they mostly wait, so they don't disturb each other
	for i, v := range versions {
		both.Go(func() error {
			times, err := b.silentNodeOf(ctx, v, hole.Addr.Port)
			without[i] = ms(times.without)
			down[i] = ms(times.down)
			maintained[i] = ms(times.maintained)
			return err
		})
	}
	if err := both.Wait(); err != nil {
		return err
	}
	aim := without[today] + ms(time.Second)
	b.columns()
	b.both("a check without that node", without, "%.0f ms")
	b.bothAtMost("it is known to be down", down, aim, "%.0f ms")
	b.bothAtMost("it is under maintenance", maintained, aim, "%.0f ms")
	b.note("(the slowest check in %v; the node's address answers ping)", silentPeriod)
	return nil
}

// silentPeriod is how long each state is checked. It includes a background check, so that a result that the agent reuses
// for a moment can't hide a slow check.
const silentPeriod = awa.DefaultWatch + time.Second

// silentTimes are the times of a check in each state of the node.
type silentTimes struct{ without, down, maintained time.Duration }

func (b *bench) silentNodeOf(ctx context.Context, v version, port int) (times silentTimes, err error) {
	a, err := b.startAlone(ctx, v)
	if err != nil {
		return times, err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	first, err := a.check(ctx)
	if err != nil {
		return times, err
	}
	times.without = first.took
	if _, err := a.command(ctx, nil, "node", "add", "silent", address(1).String(), fmt.Sprint(port), "--tcp"); err != nil {
		return times, err
	}
	if err := a.awaitOffline(ctx); err != nil {
		return times, err
	}
	times.down, err = a.slowestCheck(ctx, exitCritical)
	if err != nil {
		return times, err
	}
	if _, err := a.command(ctx, nil, "node", "maintain", "silent", "--for", "1h"); err != nil {
		return times, err
	}
	times.maintained, err = a.slowestCheck(ctx, exitOK)
	return times, err
}

// awaitOffline waits until the agent's background checks have found a node offline.
func (a *agentProcess) awaitOffline(ctx context.Context) error {
	client, err := a.keys.client(api.ClientConfig{})
	if err != nil {
		return err
	}
	defer client.Close()
	return waitUntil(ctx, time.Minute, "a node that is offline", func() bool {
		s, err := client.ClusterStatus(ctx, a.addr, true)
		return err == nil && slices.ContainsFunc(s.Nodes, func(n awa.NodeStatus) bool { return n.Verdict == awa.Offline })
	})
}

// slowestCheck repeats a check for silentPeriod. Each must have the given exit code.
func (a *agentProcess) slowestCheck(ctx context.Context, exit int) (slowest time.Duration, err error) {
	for began := time.Now(); time.Since(began) < silentPeriod; {
		result, err := a.check(ctx)
		if err != nil {
			return 0, err
		}
		if result.exit != exit {
			return 0, fmt.Errorf("%s should be %s: %s", a.version.name, stateName(exit), result.text)
		}
		slowest = max(slowest, result.took)
		if err := sleep(ctx, 250*time.Millisecond); err != nil {
			return 0, err
		}
	}
	return slowest, nil
}
