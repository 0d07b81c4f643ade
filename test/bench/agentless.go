package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// agentless measures an awa-agent process that probes the ports of 1,000 nodes, compared with fping on the same
// addresses. The agent is alone, so it probes every port. All addresses answer ping, so a silent port is like one
// behind a firewall.
func agentless(ctx context.Context, b *bench) (err error) {
	const nodes = 1000
	ping, err := fping(ctx, nodes)
	if err != nil {
		return err
	}
	b.figure("1000 addresses, fping -i0", fmt.Sprintf("%.0f ms", ms(ping.took)))
	open, err := startFakes(nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, open.stop()) }()
	hole, err := testaid.OpenHole()
	if err != nil {
		return err
	}
	defer hole.Close()
	a, err := startAgent(ctx, b, "agentless", nil, "--first")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	for _, silent := range []int{0, 100, nodes} {
		var list strings.Builder
		for i := range nodes {
			port := int(open.port)
			if i < silent {
				port = hole.Addr.Port
			}
			fmt.Fprintf(&list, "n%d,%s,%d\n", i, address(i), port)
		}
		if err := b.importAndAsk(ctx, a, list.String(), fmt.Sprint(silent, " silent ports"), 1+nodes-silent); err != nil {
			return err
		}
	}
	return nil
}

// importAndAsk measures the import of a list, checks of it, and the background sweeps. The first check probes the ports
// that a background sweep has not probed yet. Most later checks only ping, and reuse the results of the ports.
func (b *bench) importAndAsk(ctx context.Context, a *agentProcess, list, what string, online int) error {
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	if err := awaitOwnNode(ctx, client, a); err != nil {
		return err
	}
	imported, err := a.command(ctx, strings.NewReader(list), "node", "import", "-", "--yes")
	if err != nil {
		return err
	}
	b.figure(what+", node import", fmt.Sprintf("%.0f ms", ms(imported.took)))
	first, err := liveCheck(ctx, client, a, online)
	if err != nil {
		return err
	}
	b.figure(what+", first check: time, processor time", costs{first}.String())
	var later costs
	for range 9 {
		check, err := liveCheck(ctx, client, a, online)
		if err != nil {
			return err
		}
		later = append(later, check)
	}
	b.figure(what+", later checks: time, processor time", later.String())
	// A shorter time could miss the probes, which are all due at about the same time.
	cpu, err := cpuOf(ctx, []*agentProcess{a}, max(b.idle, 2*awa.DefaultTCPInterval))
	if err != nil {
		return err
	}
	b.figure(what+", in the background, share of one core", fmt.Sprintf("%.2f %%", cpu[0]))
	return nil
}

// awaitOwnNode waits until a new agent has started its cluster.
func awaitOwnNode(ctx context.Context, client *api.Client, a *agentProcess) error {
	return waitUntil(ctx, time.Minute, "the agent's own node", func() bool {
		set, _ := client.Nodes(ctx, a.addr)
		return len(set.Nodes) > 0
	})
}

// liveCheck measures one GET /v1/status. It fails unless the given number of nodes is online.
func liveCheck(ctx context.Context, client *api.Client, a *agentProcess, online int) (cost, error) {
	before, err := threadsTime(a.pid())
	if err != nil {
		return cost{}, err
	}
	began := time.Now()
	status, err := client.ClusterStatus(ctx, a.addr, false)
	took := time.Since(began)
	if err := cmp.Or(err, checkOnline(status.Nodes, online)); err != nil {
		return cost{}, err
	}
	after, err := threadsTime(a.pid())
	return cost{took: took, cpu: after - before}, err
}
