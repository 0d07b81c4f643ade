package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awatest/testaid"
)

// agentless measures an awa-agent process that watches 1,000 nodes by their ports, beside fping of the same addresses.
func agentless(ctx context.Context, b *bench) (err error) {
	const nodes = 1000
	ping, err := fping(ctx, nodes, "-c1", "-i1")
	if err != nil {
		return err
	}
	b.figure("1000 addresses, fping -i1", fmt.Sprintf("%.0f ms", ms(ping.took)))
	open, err := new(fakes).listen()
	if err != nil {
		return err
	}
	defer open.Close()
	hole, err := testaid.OpenHole()
	if err != nil {
		return err
	}
	defer hole.Close()
	a, err := startAgent(ctx, b, "agentless", "--first", "--key-file", "")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	for _, silent := range []int{0, 100, nodes} {
		var list strings.Builder
		for i := range nodes {
			port := open.Addr().(*net.TCPAddr).Port
			if i < silent {
				port = hole.Addr.Port
			}
			fmt.Fprintf(&list, "n%d,%s,%d\n", i, address(i), port)
		}
		if err := b.importAndAsk(ctx, a, list.String(), fmt.Sprint(silent, " silent"), 1+nodes-silent); err != nil {
			return err
		}
	}
	return nil
}

// importAndAsk measures the import of a list, a status of it, and the background sweeps.
func (b *bench) importAndAsk(ctx context.Context, a *agentProcess, list, what string, online int) error {
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	if err := awaitOwnNode(ctx, client, a); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, a.cmd.Path, "node", "import", "-", "--yes", "--agent", a.addr, "--key-file", "")
	cmd.Stdin, cmd.Stderr = strings.NewReader(list), os.Stderr
	began := time.Now()
	if err := cmd.Run(); err != nil {
		return err
	}
	b.figure(what+", node import", fmt.Sprintf("%.0f ms", ms(time.Since(began))))
	var took []time.Duration
	for range 5 {
		began := time.Now()
		st, err := client.ClusterStatus(ctx, a.addr, false)
		if err := cmp.Or(err, seen(st.Nodes, online)); err != nil {
			return err
		}
		took = append(took, time.Since(began))
	}
	b.figure(what+", GET /v1/status, median", fmt.Sprintf("%.0f ms", ms(median(took))))
	cpu, err := cpuOf(ctx, []*agentProcess{a}, b.idle)
	if err == nil {
		b.figure(what+", in the background, share of one core", fmt.Sprintf("%.2f %%", cpu[0]))
	}
	return err
}

// awaitOwnNode waits until a new agent has started its cluster.
func awaitOwnNode(ctx context.Context, client *api.Client, a *agentProcess) error {
	return until(ctx, time.Minute, "the agent's own node", func() bool {
		set, _ := client.Nodes(ctx, a.addr)
		return len(set.Nodes) > 0
	})
}
