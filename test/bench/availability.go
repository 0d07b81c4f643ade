package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/past"
)

// availabilityAgents is the size of the cluster whose report is measured.
const availabilityAgents = 200

// availability measures the report for 90 days, in which each server was down every second day. At the end, all were off
// together, so the report asks every agent. They are real, and share this machine's processors. The first is a process of
// each version in turn.
func availability(ctx context.Context, b *bench) (err error) {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(b.dir, "availability")
	if err != nil {
		return err
	}
	var names []string
	for i := range availabilityAgents {
		names = append(names, listedName(i))
	}
	incidents := past.Flapping(names)
	now := time.Now()
	writePast := func(dataDir string) error {
		noticed := now.Add(-rand.N(awa.DefaultWatch)) // each agent sweeps at other times
		return past.WriteUntil(noticed, dataDir, 100*past.Day, incidents)
	}
	c, err := listed{agents: availabilityAgents, keys: b.sharedKeys, apart: true, prepare: writePast}.start(ctx, dir)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, c.stop())
		debug.FreeOSMemory()
	}()
	var took pair[float64]
	for i, v := range versions {
		a, err := v.start(ctx, dir, v.name, b.sharedKeys, "--my-name", names[0], "--listen", c.first(),
			"--data-dir", folder(dir, 0))
		if err != nil {
			return err
		}
		reports, err := timeReports(ctx, a)
		if err = errors.Join(err, a.stop()); err != nil {
			return err
		}
		took[i] = ms(reports.medianTime())
	}
	b.columns()
	b.bothAtMost("events --availability --since 90d", took, 1.5*took[released], "%.0f ms")
	return nil
}

func timeReports(ctx context.Context, a *agentProcess) (all costs, err error) {
	const runs = 5
	err = waitUntil(ctx, time.Minute, "the first sweep", func() bool {
		result, err := a.check(ctx, patient)
		return err == nil && result.online == availabilityAgents
	})
	if err != nil {
		return nil, err
	}
	for range runs {
		if err := sleep(ctx, awa.DefaultWatch); err != nil { // the command waits if the last sweep saw the agent start
			return nil, err
		}
		report := exec.CommandContext(ctx, a.version.agent(), "events", "--availability", "--since", "90d", "--agent", a.addr,
			"--key-file", a.keys.file())
		began := time.Now()
		out, err := report.CombinedOutput()
		if err != nil || strings.Contains(string(out), "left out") {
			return nil, errors.Join(err, fmt.Errorf("the report is incomplete: %s", out[max(0, len(out)-300):]))
		}
		all = append(all, costOf(report, began))
	}
	return all, nil
}
