package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// imports measures node import into a new cluster of one agent, with TLS.
func imports(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	b.columns()
	var cpu [2]pair[float64]
	for s, n := range []int{500, 5000} {
		var took pair[float64]
		for i, v := range versions {
			c, err := b.importOf(ctx, v, n)
			if err != nil {
				return fmt.Errorf("%d nodes: %w", n, err)
			}
			took[i] = c.took.Seconds()
			cpu[s][i] = c.cpu.Seconds()
		}
		b.both(fmt.Sprint(n, " nodes"), took, "%.2f s")
		b.both(fmt.Sprint(n, " nodes, processor time"), cpu[s], "%.2f s")
	}
	b.bothAtMost("processor time, 5000 beside 500", ratios(cpu[1], cpu[0]), 12, "%.1f times")

	const full = awa.MaxNodes - 1 // the agent is a node too
	c, err := b.importOf(ctx, versions[today], full)
	late := errors.Is(err, errImportLate)
	if err != nil && !late {
		return fmt.Errorf("%d nodes: %w", full, err)
	}
	took := pair[string]{released: "not run", today: fmt.Sprintf("%.2f s", c.took.Seconds())}
	if late {
		took[today] = "stopped"
	}
	b.bothJudged(fmt.Sprint(full, " nodes, which fill the list"), took, "at most 60 s", !late && c.took <= time.Minute)
	if !late {
		b.figure(fmt.Sprint(full, " nodes, processor time"), fmt.Sprintf("%.2f s", c.cpu.Seconds()))
	}
	b.note("(processor time covers the agent and the command)")
	return nil
}

// websiteImport measures node import of as many websites as a cluster can have, at an agent that is not the leader.
func websiteImport(ctx context.Context, b *bench) (err error) {
	v, err := b.current()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(b.dir, "import")
	if err != nil {
		return err
	}
	farm, err := startWebFarm(dir, nodeedit.MaxWebsites, func(http.ResponseWriter, *http.Request) {})
	if err != nil {
		return err
	}
	defer farm.stop()
	var c idleCluster
	defer func() { err = errors.Join(err, c.stop()) }()
	join := "--first"
	for i := range 3 {
		a, err := v.start(ctx, dir, nameOf(i), b.sharedKeys, join)
		if err != nil {
			return err
		}
		c.agents = append(c.agents, a)
		join = "--join=" + c.agents[0].addr
	}
	if err := awaitVoters(ctx, c.agents); err != nil {
		return err
	}
	list := "url,insecure\n" + strings.Join(farm.urls, ",yes\n") + ",yes\n"
	cost, err := c.agents[1].command(ctx, strings.NewReader(list), "node", "import", "-", "--yes")
	if err != nil {
		return err
	}
	b.atMost(fmt.Sprint(len(farm.urls), " websites"), cost.took.Seconds(), 2, "%.2f s")
	return nil
}

// importLimit is the time after which an import is stopped.
const importLimit = 90 * time.Second

var errImportLate = errors.New("the import was stopped after " + importLimit.String())

// importOf imports n nodes whose port is open.
func (b *bench) importOf(ctx context.Context, v version, n int) (c cost, err error) {
	open, err := startFakes(nil)
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, open.stop()) }()
	a, err := b.startAlone(ctx, v)
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	var list strings.Builder
	for i := range n {
		fmt.Fprintf(&list, "%s,%s,%d\n", nameOf(i), address(i), open.port)
	}
	limited, cancel := context.WithTimeoutCause(ctx, importLimit, errImportLate)
	defer cancel()
	agent, err := a.cpuDuring(func() (err error) {
		c, err = a.command(limited, strings.NewReader(list.String()), "node", "import", "-", "--yes")
		return err
	})
	if err != nil {
		return c, errors.Join(context.Cause(limited), err)
	}
	c.cpu += agent
	return c, nil
}

// startAlone starts a new cluster of one agent, with TLS and the default settings.
func (b *bench) startAlone(ctx context.Context, v version) (*agentProcess, error) {
	dir, err := os.MkdirTemp(b.dir, "alone")
	if err != nil {
		return nil, err
	}
	client, err := b.sharedKeys.client(api.ClientConfig{})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	a, err := v.start(ctx, dir, "alone", b.sharedKeys, "--first")
	if err != nil {
		return nil, err
	}
	if err := awaitOwnNode(ctx, client, a); err != nil {
		return nil, errors.Join(err, a.stop())
	}
	return a, nil
}
