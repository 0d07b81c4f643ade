package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// pingRuns is how many checks are measured.
	pingRuns = 5
	// checkPause is the time before each of them. A host that was pinged more recently may not be pinged again.
	checkPause = 11 * time.Second
)

// pings measures agents that watch devices, with TLS, beside fping on the same addresses.
func pings(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	names, err := startNameServer(ctx, b.dir)
	if err != nil {
		return err
	}
	defer names.stop()
	open, err := openPort()
	if err != nil {
		return err
	}
	defer open.Close()
	b.columns()
	for _, n := range []int{60, 150, 300} {
		var first pair[checkResult]
		for i, v := range versions {
			first[i], err = b.checkAfterImport(ctx, v, devices{count: n, port: portOf(open)})
			if err != nil {
				return err
			}
		}
		b.note("the first check after an import of %d host names", n)
		b.reportCold(first)
	}
	for _, d := range []devices{{count: 50, port: portOf(open)}, {count: 1000}} {
		if err := b.healthyDevices(ctx, versions, d); err != nil {
			return fmt.Errorf("%v: %w", d, err)
		}
	}
	return b.manyPings(ctx, versions[today], devices{count: 10_000})
}

func (b *bench) checkAfterImport(ctx context.Context, v version, d devices) (_ checkResult, err error) {
	a, err := b.startAlone(ctx, v)
	if err != nil {
		return checkResult{}, err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	if err := d.addTo(ctx, a); err != nil {
		return checkResult{}, err
	}
	return a.check(ctx)
}

// healthyDevices measures checks of devices that all answer, and then the background.
func (b *bench) healthyDevices(ctx context.Context, versions pair[version], d devices) (err error) {
	var agents pair[*agentProcess]
	for i, v := range versions {
		agents[i], err = b.startAlone(ctx, v)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, agents[i].stop()) }()
		if err := d.addTo(ctx, agents[i]); err != nil {
			return err
		}
		if err := agents[i].awaitOK(ctx); err != nil {
			return err
		}
	}
	var checks pair[costs]
	for range pingRuns {
		if err := sleep(ctx, checkPause); err != nil {
			return err
		}
		for i, a := range agents {
			result, err := a.check(ctx, patient)
			if err != nil || result.exit != exitOK {
				return errors.Join(err, fmt.Errorf("%s: %s", a.version.name, result.text))
			}
			checks[i] = append(checks[i], cost{took: result.took, cpu: result.agentCPU})
		}
	}
	b.note("%v", d)
	b.both("  a check", pair[float64]{ms(checks[released].medianTime()), ms(checks[today].medianTime())}, "%.0f ms")
	cpu := pair[float64]{ms(checks[released].meanCPU()), ms(checks[today].meanCPU())}
	b.both("  the agent's processor time for that", cpu, "%.0f ms")
	if d.port != 0 {
		return nil
	}
	return b.besideFping(ctx, agents, d)
}

// besideFping measures the background pings of two agents, and of fping at its default pace of 100 a second.
func (b *bench) besideFping(ctx context.Context, agents pair[*agentProcess], d devices) error {
	args := []string{"-q", "-l", "-p", "10000"}
	for i := range d.count {
		args = append(args, device(i).ip.String())
	}
	yardstick, err := startHelper("fping", args...)
	if err != nil {
		return err
	}
	defer yardstick.stop()
	if err := sleep(ctx, checkPause); err != nil {
		return err
	}
	rates, err := ratesOf(ctx, []int{agents[released].pid(), agents[today].pid(), yardstick.pid()}, b.watchTime())
	if err != nil {
		return err
	}
	theirs := rates[2].core
	wakeups := pair[float64]{rates[released].wakeups, rates[today].wakeups}
	b.both("  in the background, wake-ups a second", wakeups, "%.0f")
	core := pair[float64]{rates[released].core, rates[today].core}
	b.both("  in the background, share of one core", core, "%.2f %%")
	what := fmt.Sprintf("  beside fping -l, which takes %.2f %%", theirs)
	b.bothAtMost(what, ratios(core, pair[float64]{theirs, theirs}), 3, "%.1f times")
	return nil
}

// manyPings measures a long list of ping nodes, without the baseline.
func (b *bench) manyPings(ctx context.Context, v version, d devices) (err error) {
	a, err := b.startAlone(ctx, v)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	if err := d.addTo(ctx, a); err != nil {
		return err
	}
	if err := a.awaitOK(ctx); err != nil {
		return err
	}
	rates, err := ratesOf(ctx, []int{a.pid()}, b.idle)
	if err != nil {
		return err
	}
	result, err := a.check(ctx, patient)
	if err != nil {
		return err
	}
	b.note("%v: %s", d, result.verdict())
	b.figure("  a check, and the agent's processor time", costs{{took: result.took, cpu: result.agentCPU}}.String())
	b.figure("  in the background, share of one core", fmt.Sprintf("%.2f %%", rates[0].core))
	return nil
}
