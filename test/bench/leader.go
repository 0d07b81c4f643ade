package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
)

// idleLeader measures idle clusters with TLS and host names, beside Serf. Each agent has a server of its own, and
// reports to systemd. Clusters of one size run at the same time, so that they see the same machine.
func idleLeader(ctx context.Context, b *bench) error {
	names, err := startNameServer(ctx, b.dir)
	if err != nil {
		return err
	}
	defer names.stop()
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: b.notifySocket()})
	if err != nil {
		return err
	}
	defer systemd.Close()
	go io.Copy(io.Discard, systemd) // until it is closed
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
	var clusters pair[idleCluster]
	for i, v := range versions {
		defer func() { err = errors.Join(err, clusters[i].stop()) }()
		if err := clusters[i].start(ctx, b, v, i, n); err != nil {
			return err
		}
	}
	serf := &serfCluster{}
	defer serf.stop()
	if err := serf.start(ctx, n); err != nil {
		return err
	}
	for i := range clusters {
		if err := clusters[i].awaitRoles(ctx); err != nil {
			return err
		}
	}
	if err := sleep(ctx, 4*b.watch); err != nil { // until all agents know the last voter, and have their connections
		return err
	}
	pids := slices.Concat(clusters[released].pids(), clusters[today].pids(), serf.pids())
	rates, err := ratesOf(ctx, pids, b.watchTime())
	if err != nil {
		return err
	}
	b.note("%d agents", n)
	for _, c := range clusters {
		noted := c.roles
		if err := c.awaitRoles(ctx); err != nil {
			return err
		}
		if !slices.Equal(c.roles, noted) {
			b.note("  the roles of %s have changed meanwhile, so its figures are mixed", c.agents[0].version.name)
		}
	}
	b.reportRoles(clusters, pair[[]idleRate]{rates[:n], rates[n : 2*n]})
	b.besideSerf(n, clusters[today].rateOf(nonVoter, rates[n:]), rates[2*n:])
	if n < slices.Max(b.clusters) || b.queries == 0 {
		return nil
	}
	serf.stop()
	if err := clusters[released].stop(); err != nil { // with devices, it would overload two cores
		return err
	}
	return b.idleQueries(ctx, clusters[today].agents[0], names)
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

// besideSerf reports Serf's median, and compares a non-voter among eight agents with it.
func (b *bench) besideSerf(agents int, ours idleRate, serf []idleRate) {
	if len(serf) == 0 {
		b.note("SKIPPED: there is no serf: run test/install-debian.sh serf")
		return
	}
	theirs := medianRate(serf)
	b.note("  Serf: %.0f wake-ups a second, %.2f %% of one core, %.3f GB a day, %.0f MB, %.0f MB private",
		theirs.wakeups, theirs.core, theirs.traffic, theirs.memory, theirs.private)
	if agents == 8 {
		b.atMost("  a non-voter's traffic beside Serf's", ours.traffic/theirs.traffic, 1.2, "%.2f times")
		b.atMost("  a non-voter's processor time beside Serf's", ours.core/theirs.core, 1, "%.2f times")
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
