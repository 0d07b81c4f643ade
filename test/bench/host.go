package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// existingHost measures the processor time of the two checks that a host with our line gets, in the plugin and the agent.
func existingHost(ctx context.Context, b *bench) (err error) {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	cfg := fleetConfig{nodes: shortList, tls: true, flags: []string{"--watch", "1h"}}
	var fleets pair[*fleet]
	for i, v := range versions {
		fleets[i], err = b.startFleet(ctx, v, cfg)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, fleets[i].stop()) }()
		if err := fleets[i].warmUp(ctx); err != nil {
			return err
		}
		fleets[i].version.dir, err = besidePing(b.dir, v)
		if err != nil {
			return err
		}
	}
	var samples pair[[]float64]
	for turn := range b.pairs {
		for i, f := range fleets {
			cpu, err := f.hostCost(ctx, turn%shortList)
			if err != nil {
				return err
			}
			samples[i] = append(samples[i], cpu)
		}
	}
	b.columns()
	b.note("%v", cfg)
	cpu := pair[float64]{median(samples[released]), median(samples[today])}
	b.both("  processor time for a host", cpu, "%.1f ms")
	b.atMost("  today / "+baseline, cpu[today]/cpu[released], 1.03, "%.2f") // equal programs differ by that much
	return nil
}

// besidePing installs a version's check_awa in a new directory, beside Debian's check_ping.
func besidePing(parent string, v version) (dir string, err error) {
	dir, err = os.MkdirTemp(parent, "plugins")
	if err != nil {
		return "", err
	}
	if _, err := install(v.check(), dir); err != nil {
		return "", err
	}
	return dir, os.Symlink(filepath.Join(filepath.Dir(checkHTTP), "check_ping"), filepath.Join(dir, "check_ping"))
}

// hostCost returns the processor time of a node's host check and its service, in ms.
func (f *fleet) hostCost(ctx context.Context, n int) (cpu float64, err error) {
	node := f.list[n]
	for _, role := range []string{"host", "service"} {
		result, err := f.check(ctx, "--as", role, "-v", "--for", node.Name, "--address", node.Host, "--perfdata", "fixed")
		if err != nil || result.exit != exitOK || !strings.Contains(result.text, node.Name+" online") {
			return 0, errors.Join(err, fmt.Errorf("the %s is not OK for %s: %s", role, f.version.name, result.text))
		}
		cpu += ms(result.cpu + result.agentCPU)
	}
	return cpu, nil
}
