package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// idleLeader measures the leaders of idle clusters with TLS and the default settings, compared with Serf. All clusters
// run at the same time, so that they see the same machine.
func idleLeader(ctx context.Context, b *bench) (err error) {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	client, err := b.sharedKeys.client(api.ClientConfig{})
	if err != nil {
		return err
	}
	defer client.Close()
	sizes := []int{3, 20}
	var clusters []*idleCluster // by size, then by version
	for _, n := range sizes {
		for _, v := range versions {
			c := &idleCluster{}
			defer func() { err = errors.Join(err, c.stop()) }()
			if err := c.start(ctx, b, v, n); err != nil {
				return err
			}
			clusters = append(clusters, c)
		}
	}
	serf := &serfCluster{}
	defer serf.stop()
	if err := serf.start(ctx, slices.Max(sizes)); err != nil {
		return err
	}
	var pids []int
	for _, c := range clusters {
		leader, err := c.awaitLeader(ctx, client)
		if err != nil {
			return err
		}
		pids = append(pids, leader.pid())
	}
	others := clusters[len(clusters)-1].pids()
	client.CloseIdle()
	if err := sleep(ctx, awa.DefaultWatch); err != nil { // until all agents know the last voter
		return err
	}
	rates, err := ratesOf(ctx, slices.Concat(pids, others, serf.pids()), b.idle)
	if err != nil {
		return err
	}
	b.columns()
	for s, n := range sizes {
		b.reportLeaders(n, pair[idleRate](rates[2*s:]))
	}
	rates = rates[len(pids):]
	b.reportMedian("today", rates[:len(others)]) // a non-voter: what a leader would cost without Raft
	if len(rates) == len(others) {
		b.note("SKIPPED: there is no serf: run test/install-debian.sh serf")
	} else {
		b.reportMedian("Serf", rates[len(others):])
	}
	b.note("(over %v; a wake-up is a thread's turn on a processor)", b.idle)
	return nil
}

func (b *bench) reportLeaders(agents int, rates pair[idleRate]) {
	var wakeups, core pair[float64]
	for i, r := range rates {
		wakeups[i] = r.wakeups
		core[i] = r.core
	}
	b.bothAtMost(fmt.Sprint(agents, " agents, wake-ups a second"), wakeups, wakeups[released], "%.0f")
	b.bothAtMost(fmt.Sprint(agents, " agents, share of one core"), core, core[released], "%.2f %%")
}

func (b *bench) reportMedian(name string, rates []idleRate) {
	var wakeups, core []float64
	for _, r := range rates {
		wakeups = append(wakeups, r.wakeups)
		core = append(core, r.core)
	}
	b.figure(fmt.Sprintf("%s, median of %d agents, wake-ups a second", name, len(rates)), fmt.Sprintf("%.0f", median(wakeups)))
	b.figure(fmt.Sprintf("%s, median of %d agents, share of one core", name, len(rates)), fmt.Sprintf("%.2f %%", median(core)))
}

// idleCluster is a cluster of awa-agent processes, named by nameOf.
type idleCluster struct{ agents []*agentProcess }

// start starts n agents. Call stop even if it fails.
func (c *idleCluster) start(ctx context.Context, b *bench, v version, n int) error {
	dir, err := os.MkdirTemp(b.dir, "cluster")
	if err != nil {
		return err
	}
	join := "--first"
	for i := range n {
		a, err := v.start(ctx, dir, nameOf(i), b.sharedKeys, join)
		if err != nil {
			return err
		}
		c.agents = append(c.agents, a)
		join = "--join=" + c.agents[0].addr
	}
	return nil
}

func (c *idleCluster) pids() (all []int) {
	for _, a := range c.agents {
		all = append(all, a.pid())
	}
	return all
}

// awaitLeader returns the leader once all agents are online and the cluster has all its voters.
func (c *idleCluster) awaitLeader(ctx context.Context, client *api.Client) (leader *agentProcess, err error) {
	const mostVoters = 5
	err = waitUntil(ctx, 2*time.Minute, fmt.Sprintf("the voters of %d agents", len(c.agents)), func() bool {
		s, err := client.ClusterStatus(ctx, c.agents[0].addr, true)
		if err != nil || len(s.Voters) < min(len(c.agents), mostVoters) {
			return false
		}
		for i, a := range c.agents {
			if nameOf(i) == s.Leader {
				leader = a
			}
		}
		return leader != nil && checkOnline(s.Nodes, len(c.agents)) == nil
	})
	return leader, err
}

// stop kills the agents, because an orderly stop hands over votes and leadership, which takes seconds for each.
func (c *idleCluster) stop() (err error) {
	for _, a := range c.agents {
		a.cmd.Process.Kill() // an error means that it has ended
		err = errors.Join(err, unlessExit(a.stop()))
	}
	return err
}

// idleRate is what a process uses over time.
type idleRate struct {
	wakeups float64 // per second
	core    float64 // share of one core, in percent
}

// ratesOf watches processes for d.
func ratesOf(ctx context.Context, pids []int, d time.Duration) (rates []idleRate, err error) {
	before := make([]scheduled, len(pids))
	for i, pid := range pids {
		before[i], err = scheduledOf(pid)
		if err != nil {
			return nil, err
		}
	}
	if err := sleep(ctx, d); err != nil {
		return nil, err
	}
	for i, pid := range pids {
		after, err := scheduledOf(pid)
		if err != nil {
			return nil, err
		}
		rates = append(rates, idleRate{
			wakeups: float64(after.turns-before[i].turns) / d.Seconds(),
			core:    100 * float64(after.cpu-before[i].cpu) / float64(d),
		})
	}
	return rates, nil
}
