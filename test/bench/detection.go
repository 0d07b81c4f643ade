package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// detection measures how soon the agents of a cluster detect deaths. They are real processes, some
// of which are silenced with SIGSTOP. `make simulation` with the same number of agents predicts the
// result. Two cores sustain about 2,000 pings a second, enough for 100 agents. More agents need a
// longer sweep interval, both here and in the simulation (AWA_TEST_WATCH).
func detection(ctx context.Context, b *bench) (err error) {
	c := &cluster{}
	addrs := make([]net.Addr, b.processes)
	port := firstPort
	for i := range addrs {
		ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		for ; err != nil && port < lastPort; port++ {
			ln, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		}
		if err != nil {
			return err
		}
		addrs[i] = ln.Addr()
		if err := ln.Close(); err != nil {
			return err
		}
		port++
	}
	dir := filepath.Join(b.dir, "detection")
	if err := c.seed(dir, addrs); err != nil {
		return err
	}
	processes := make([]*agentProcess, b.processes)
	defer func() {
		for _, a := range processes {
			if a != nil {
				a.cmd.Process.Signal(syscall.SIGCONT)
				err = errors.Join(err, a.stop())
			}
		}
	}()
	var starts errgroup.Group
	starts.SetLimit(inParallel)
	for i, n := range c.nodes {
		starts.Go(func() (err error) {
			processes[i], err = startAgent(ctx, b, n.Name, nil, "--listen", n.Addr(), "--data-dir", folder(dir, i),
				"--watch", b.watch.String())
			return err
		})
	}
	if err := starts.Wait(); err != nil {
		return err
	}
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	for _, n := range c.nodes {
		err := waitUntil(ctx, 12*b.watch, n.Name+" to see all others", func() bool {
			st, err := client.ClusterStatus(ctx, n.Addr(), true)
			return err == nil && checkOnline(st.Nodes, b.processes) == nil
		})
		if err != nil {
			return err
		}
	}
	// So many starts delay answers as packet loss does, and agents give a node more time until it has had 16 in time.
	if err := sleep(ctx, 17*b.watch); err != nil {
		return err
	}
	order := rand.Perm(b.processes)
	silent := map[int]bool{}
	for _, n := range []int{1, b.processes / 5} {
		if err := b.deaths(ctx, c, client, processes, order[:n], silent); err != nil {
			return err
		}
		order = order[n:]
	}
	return nil
}

// firstPort and lastPort bound the agents' ports. They lie below Linux's ephemeral ports, because
// the agents open thousands of connections before the last one listens.
const (
	firstPort = 10_000
	lastPort  = 32_000
)

// deaths stops more processes, adds them to the silent ones, and reports how soon the others
// notice.
func (b *bench) deaths(ctx context.Context, c *cluster, client *api.Client, processes []*agentProcess, dead []int,
	silent map[int]bool) error {
	at := time.Now()
	most := 6 * b.watch // the deadline for all agents to notice
	for _, i := range dead {
		if err := processes[i].cmd.Process.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		silent[i] = true
	}
	if err := sleep(ctx, most); err != nil {
		return err
	}
	var knew []time.Duration
	for i, n := range c.nodes {
		if silent[i] {
			continue
		}
		set, err := client.Events(ctx, n.Addr(), awa.EventQuery{Since: at})
		if err != nil {
			return err
		}
		var latest time.Duration
		names := map[string]bool{}
		for _, e := range set.Events {
			if e.Kind == awa.EventOffline {
				names[e.Node] = true
				latest = max(latest, e.At.Sub(at))
			}
		}
		for _, i := range dead {
			if !names[c.nodes[i].Name] {
				return fmt.Errorf("%s does not know after %v that %s is silent", n.Name, most, c.nodes[i].Name)
			}
		}
		knew = append(knew, latest)
	}
	slices.Sort(knew)
	for _, share := range []int{50, 99, 100} {
		b.figure(fmt.Sprintf("%d agents, of which %d are silent, %d %% of the others know", b.processes, len(dead), share),
			fmt.Sprintf("%.1f s", percentile(knew, share).Seconds()))
	}
	return nil
}
