package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

const (
	// queryingAgents is the size of the cluster whose DNS queries are counted.
	queryingAgents = 30
	// mostAgentsAtOnce is how many agents two cores carry beside Serf.
	mostAgentsAtOnce = 80
)

// idleLeader measures idle clusters with TLS and host names, beside Serf. Each agent has a server of its own, and
// reports to systemd. Clusters of one size run at the same time if they fit, so that they see the same machine.
func idleLeader(ctx context.Context, b *bench) error {
	names, stop, err := b.startServices(ctx)
	if err != nil {
		return err
	}
	defer stop()
	b.columns()
	for _, n := range b.clusters {
		if err := b.idleClustersOf(ctx, n, names); err != nil {
			return fmt.Errorf("%d agents: %w", n, err)
		}
	}
	b.note("(medians over %v; a wake-up is a thread's turn on a processor; traffic is both ways)", b.watchTime())
	return nil
}

func (b *bench) idleClustersOf(ctx context.Context, n int, names *nameServer) (err error) {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	serf := &serfCluster{}
	defer serf.stop()
	if err := serf.start(ctx, n); err != nil {
		return err
	}
	rounds := [][]int{{released, today}}
	if 2*n > mostAgentsAtOnce {
		rounds = [][]int{{released}, {today}}
	}
	b.note("%d agents", n)
	var clusters pair[idleCluster]
	defer func() { err = errors.Join(err, clusters[released].stop(), clusters[today].stop()) }()
	var ours, theirs pair[[]idleRate]
	for _, round := range rounds {
		var running []*idleCluster
		for _, v := range round {
			if err := clusters[v].start(ctx, b, versions[v], v, n); err != nil {
				return err
			}
			running = append(running, &clusters[v])
		}
		rates, err := b.idleRates(ctx, running, serf)
		if err != nil {
			return err
		}
		for i, v := range round {
			ours[v] = rates[i*n : (i+1)*n]
			theirs[v] = rates[len(round)*n:]
		}
		if err := clusters[released].stop(); err != nil { // what follows would overload two cores beside it
			return err
		}
	}
	b.reportRoles(clusters, ours)
	b.besideSerf(ours, theirs)
	if n == 8 && len(theirs[today]) > 0 {
		traffic := clusters[today].rateOf(nonVoter, ours[today]).traffic / medianRate(theirs[today]).traffic
		b.atMost("  a non-voter's traffic beside Serf's", traffic, 1.2, "%.2f times")
	}
	if n != queryingAgents || b.queries == 0 {
		return nil
	}
	serf.stop()
	return b.idleQueries(ctx, clusters[today].agents[0], names)
}

// idleRates waits until the clusters have settled, and returns the rates of their agents, followed by Serf's.
func (b *bench) idleRates(ctx context.Context, clusters []*idleCluster, serf *serfCluster) ([]idleRate, error) {
	var pids []int
	for _, c := range clusters {
		if err := c.awaitRoles(ctx); err != nil {
			return nil, err
		}
		pids = append(pids, c.pids()...)
	}
	if err := sleep(ctx, 4*b.watch); err != nil { // until all agents know the last voter, and have their connections
		return nil, err
	}
	rates, err := ratesOf(ctx, append(pids, serf.pids()...), b.watchTime())
	if err != nil {
		return nil, err
	}
	for _, c := range clusters {
		now := *c
		if err := now.awaitRoles(ctx); err != nil {
			return nil, err
		}
		if !slices.Equal(now.roles, c.roles) {
			b.note("  the roles of %s have changed meanwhile, so its figures are mixed", c.agents[0].version.name)
		}
	}
	return rates, nil
}

func (b *bench) reportRoles(clusters pair[idleCluster], rates pair[[]idleRate]) {
	for _, role := range []string{leader, voter, nonVoter} {
		if !slices.Contains(clusters[today].roles, role) {
			continue
		}
		before := clusters[released].rateOf(role, rates[released])
		now := clusters[today].rateOf(role, rates[today])
		b.both("  "+role+", wake-ups a second", pair[float64]{before.wakeups, now.wakeups}, "%.0f")
		b.both("  "+role+", share of one core", pair[float64]{before.core, now.core}, "%.2f %%")
		b.both("  "+role+", traffic a day", pair[float64]{before.traffic, now.traffic}, "%.3f GB")
		b.both("  "+role+", memory", pair[float64]{before.memory, now.memory}, "%.0f MB")
		b.both("  "+role+", private memory", pair[float64]{before.private, now.private}, "%.0f MB")
	}
}

// besideSerf reports Serf's median, and compares the processor time of each version with Serf's at the same time.
func (b *bench) besideSerf(ours, beside pair[[]idleRate]) {
	serf := beside[today]
	if len(serf) == 0 {
		b.note("SKIPPED: there is no serf: run test/install-debian.sh serf")
		return
	}
	theirs := medianRate(serf)
	b.note("  Serf: %.0f wake-ups a second, %.2f %% of one core, %.3f GB a day, %.0f MB, %.0f MB private",
		theirs.wakeups, theirs.core, theirs.traffic, theirs.memory, theirs.private)
	// In a small cluster most agents vote, so the median would hide the leader.
	what, coreOf := "  processor time beside Serf's, median", func(all []idleRate) float64 { return medianRate(all).core }
	if len(serf) < 2*mostVoters {
		what, coreOf = "  processor time beside Serf's, sum", totalCore
	}
	var times pair[float64]
	for v := range times {
		times[v] = coreOf(ours[v]) / coreOf(beside[v])
	}
	if aim, hasAim := map[int]float64{8: 0.6, 30: 0.9, 64: 1.6}[len(serf)]; hasAim {
		b.bothAtMost(what, times, aim, "%.2f times")
	} else {
		b.both(what, times, "%.2f times")
	}
}

// idleQueries adds named devices to the cluster of an agent, and counts all queries at the name server.
func (b *bench) idleQueries(ctx context.Context, a *agentProcess, names *nameServer) error {
	open, err := openPort()
	if err != nil {
		return err
	}
	defer open.Close()
	for _, d := range []devices{{count: 50}, {first: 50, count: 50, port: portOf(open)}} {
		if err := d.addTo(ctx, a); err != nil {
			return err
		}
	}
	if err := a.awaitOK(ctx); err != nil {
		return err
	}
	if err := sleep(ctx, b.watchTime()); err != nil { // until the other agents have the addresses too
		return err
	}
	before, err := names.queries()
	if err != nil {
		return err
	}
	if err := sleep(ctx, b.queries); err != nil {
		return err
	}
	after, err := names.queries()
	if err != nil {
		return err
	}
	what := fmt.Sprintf("  DNS queries a second with 100 devices, over %v", b.queries)
	b.atMost(what, float64(after-before)/b.queries.Seconds(), 5, "%.1f")
	return nil
}
