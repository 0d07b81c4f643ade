package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goccy/go-json"
	"golang.org/x/sync/errgroup"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// pingRuns is how many checks are measured. Processor time is their mean, so that it includes the garbage collections.
const pingRuns = 10

// pings measures an awa-agent process that watches nodes by ICMP echo, compared with fping on the same
// addresses. It needs root, or a group in net.ipv4.ping_group_range.
func pings(ctx context.Context, b *bench) error {
	for _, nodes := range []int{1000, 10_000} {
		if err := b.pingsOf(ctx, nodes); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) pingsOf(ctx context.Context, nodes int) (err error) {
	a, err := startAgent(ctx, b, fmt.Sprint("ping", nodes), nil, "--first")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	if err := awaitOwnNode(ctx, client, a); err != nil {
		return err
	}
	if err := addPingNodes(ctx, client, a, nodes); err != nil {
		return err
	}
	for began := time.Now(); ; { // until each node has had its turn
		_, err := liveCheck(ctx, client, a, 1+nodes)
		if err == nil {
			break
		}
		if time.Since(began) > 90*time.Second {
			return err
		}
	}
	var ours, theirs costs
	for range pingRuns {
		check, err := liveCheck(ctx, client, a, 1+nodes)
		if err != nil {
			return err
		}
		yardstick, err := fping(ctx, nodes)
		if err != nil {
			return err
		}
		ours = append(ours, check)
		theirs = append(theirs, yardstick)
	}
	what := fmt.Sprint(nodes, " ping nodes, ")
	b.figure(what+"fping -i0: time, processor time", theirs.String())
	b.figure(what+"GET /v1/status: time, processor time", ours.String())
	cpu, err := cpuOf(ctx, []*agentProcess{a}, b.idle)
	if err != nil {
		return err
	}
	b.figure(what+"in the background, share of one core", fmt.Sprintf("%.2f %%", cpu[0]))
	return nil
}

func addPingNodes(ctx context.Context, client *api.Client, a *agentProcess, nodes int) error {
	var writers errgroup.Group
	writers.SetLimit(32)
	for i := range nodes {
		writers.Go(func() error {
			node := map[string]any{"name": nameOf(i), "host": address(i), "port": awa.DefaultPort, awa.KeyICMP: true}
			data, err := json.Marshal(node)
			if err != nil {
				return err
			}
			_, _, err = client.Edit(ctx, a.addr, awa.Edit{Action: awa.Create, Data: data}, 0)
			return err
		})
	}
	return writers.Wait()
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
