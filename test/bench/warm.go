package main

import (
	"context"
	"errors"
	"fmt"
)

// warm measures whole check_awa processes whose agent has a connection to each node, compared with fping on the same
// addresses.
func warm(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	b.columns()
	for _, n := range b.lists {
		for _, tls := range []bool{false, true} {
			cfg := fleetConfig{nodes: n, tls: tls, flags: []string{"--watch", "1h"}}
			if err := b.warmOf(ctx, versions, cfg); err != nil {
				return fmt.Errorf("%v: %w", cfg, err)
			}
		}
	}
	b.note("(in turns; times are medians, processor times are means; the nodes share this machine's cores)")
	return nil
}

// warmFigures are the checks of one version.
type warmFigures struct {
	plugin      costs
	agent       costs   // only processor time
	opened      int     // the most connections that one check opened
	memory      float64 // of check_awa, in MB
	agentMemory float64 // its peak, in MB
}

func (b *bench) warmOf(ctx context.Context, versions pair[version], cfg fleetConfig) (err error) {
	var fleets pair[*fleet]
	var figures pair[warmFigures]
	for i, v := range versions {
		fleets[i], err = b.startFleet(ctx, v, cfg)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, fleets[i].stop()) }()
		if err := fleets[i].warmUp(ctx); err != nil {
			return err
		}
		figures[i].memory, err = runForPeak(fleets[i].checkCommand(ctx, patient))
		if err != nil {
			return err
		}
	}
	var yardstick costs
	for range warmTurns(cfg.nodes) {
		for i, f := range fleets {
			if err := figures[i].measure(ctx, f); err != nil {
				return err
			}
		}
		ping, err := fping(ctx, cfg.nodes)
		if err != nil {
			return err
		}
		yardstick = append(yardstick, ping)
	}
	b.reportWarm(cfg, figures, yardstick)
	if cfg.tls {
		return b.reportFloor(ctx, cfg.nodes, figures)
	}
	return nil
}

func (b *bench) reportFloor(ctx context.Context, nodes int, figures pair[warmFigures]) error {
	floor, err := b.tlsFloor(ctx, nodes)
	if err != nil {
		return err
	}
	var times pair[float64]
	for i, w := range figures {
		times[i] = ms(w.agent.meanCPU()) / ms(floor.meanCPU())
	}
	b.note("  a bare write and read for each node takes %.0f ms of processor time", ms(floor.meanCPU()))
	b.bothAtMost("  the agent beside that", times, 2.5, "%.1f times")
	return nil
}

// warmTurns returns how often a list is checked. The checks of a short list are cheaper and vary more.
func warmTurns(nodes int) int {
	if nodes < 10_000 {
		return 21
	}
	return 7
}

func (w *warmFigures) measure(ctx context.Context, f *fleet) error {
	result, err := f.checkFleet(ctx, patient)
	if err != nil {
		return err
	}
	if result.online != len(f.list) {
		return fmt.Errorf("not all nodes are online for %s: %s", f.version.name, result.text)
	}
	w.plugin = append(w.plugin, result.cost)
	w.agent = append(w.agent, cost{cpu: result.agentCPU})
	w.opened = max(w.opened, result.opened)
	w.agentMemory, err = peak(f.pid())
	return err
}

func (b *bench) reportWarm(cfg fleetConfig, figures pair[warmFigures], yardstick costs) {
	floor := ms(yardstick.medianTime())
	var took, times, agent, plugin, memory, agentMemory, opened pair[float64]
	for i, w := range figures {
		took[i] = ms(w.plugin.medianTime())
		times[i] = took[i] / floor
		agent[i] = ms(w.agent.meanCPU())
		plugin[i] = ms(w.plugin.meanCPU())
		memory[i] = w.memory
		agentMemory[i] = w.agentMemory
		opened[i] = float64(w.opened)
	}
	b.note("%v; fping -i0 takes %.0f ms", cfg, floor)
	b.both("  a check", took, "%.0f ms")
	b.both("  that beside fping -i0", times, "%.2f times")
	b.bothAtMost("  processor time of the agent", agent, agent[released], "%.0f ms")
	b.bothAtMost("  processor time of check_awa", plugin, plugin[released], "%.0f ms")
	b.both("  most resident memory of check_awa", memory, "%.0f MB")
	b.both("  most resident memory of the agent", agentMemory, "%.0f MB")
	b.both("  most connections that a check opened", opened, "%.0f")
}
