package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/past"
)

// availabilityAgents is the size of the cluster whose report is measured.
const availabilityAgents = 250

// availability measures both reports for 90 days. The first agent is a process of each version in turn.
func availability(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	flags := []string{"--availability", "--outages"}
	took := make([]pair[float64], len(flags))
	err = b.withPast(ctx, availabilityAgents, func(start func(version) (*agentProcess, error)) error {
		for i, v := range versions {
			a, err := start(v)
			if err != nil {
				return err
			}
			reports, err := timeReports(ctx, a, availabilityAgents, flags...)
			if err = errors.Join(err, a.stop()); err != nil {
				return err
			}
			for j, flag := range flags {
				took[j][i] = ms(reports[flag].medianTime())
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	b.columns()
	for j, flag := range flags {
		b.bothAtMost("events "+flag+" --since 90d", took[j], 1.1*took[j][released], "%.0f ms")
	}
	return nil
}

// outages measures the list of outages for 90 days, in turns with the availability report.
func outages(ctx context.Context, b *bench) error {
	const noise = 1.1 // both do the same work in the agents, so either can win by chance
	current, err := b.current()
	if err != nil {
		return err
	}
	for _, agents := range []int{25, 250} {
		err := b.withPast(ctx, agents, func(start func(version) (*agentProcess, error)) error {
			a, err := start(current)
			if err != nil {
				return err
			}
			reports, err := timeReports(ctx, a, agents, "--availability", "--outages")
			if err = errors.Join(err, a.stop()); err != nil {
				return err
			}
			yardstick := ms(reports["--availability"].medianTime())
			b.figure(fmt.Sprintf("%d nodes: --availability", agents), fmt.Sprintf("%.0f ms", yardstick))
			b.atMost(fmt.Sprintf("%d nodes: --outages", agents), ms(reports["--outages"].medianTime()), noise*yardstick, "%.0f ms")
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// withPast runs measure with a cluster in which each server was down every second day. At the end, all were off together, so
// a report asks every agent. They are real, and share this machine's processors. start starts the first one as a process.
func (b *bench) withPast(ctx context.Context, agents int,
	measure func(start func(version) (*agentProcess, error)) error) error {
	dir, err := os.MkdirTemp(b.dir, "availability")
	if err != nil {
		return err
	}
	var names []string
	for i := range agents {
		names = append(names, listedName(i))
	}
	incidents := past.Flapping(names)
	now := time.Now()
	writePast := func(dataDir string) error {
		noticed := now.Add(-rand.N(awa.DefaultWatch)) // each agent sweeps at other times
		return past.WriteUntil(noticed, dataDir, 100*past.Day, incidents)
	}
	c, err := listed{agents: agents, keys: b.sharedKeys, apart: true, prepare: writePast}.start(ctx, dir)
	if err != nil {
		return err
	}
	defer debug.FreeOSMemory()
	err = measure(func(v version) (*agentProcess, error) {
		return v.start(ctx, dir, v.name, b.sharedKeys, "--my-name", names[0], "--listen", c.first(),
			"--data-dir", folder(dir, 0))
	})
	return errors.Join(err, c.stop())
}

// timeReports runs awa-agent events with each of some flags in turns, and returns the costs by flag.
func timeReports(ctx context.Context, a *agentProcess, agents int, flags ...string) (map[string]costs, error) {
	const runs = 5
	err := waitUntil(ctx, time.Minute, "the first sweep", func() bool {
		result, err := a.check(ctx, patient)
		return err == nil && result.online == agents
	})
	if err != nil {
		return nil, err
	}
	all := map[string]costs{}
	for _, flag := range slices.Repeat(flags, runs) {
		if err := sleep(ctx, awa.DefaultWatch); err != nil { // the command waits if the last sweep saw the agent start
			return nil, err
		}
		report := exec.CommandContext(ctx, a.version.agent(), "events", flag, "--since", "90d", "--agent", a.addr,
			"--key-file", a.keys.file())
		began := time.Now()
		out, err := report.CombinedOutput()
		if err != nil || strings.Contains(string(out), "Records left out") {
			return nil, errors.Join(err, fmt.Errorf("the report is incomplete: %s", out[max(0, len(out)-300):]))
		}
		all[flag] = append(all[flag], costOf(report, began))
	}
	return all, nil
}
