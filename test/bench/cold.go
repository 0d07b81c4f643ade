package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// cold measures checks with TLS and the default settings: the first after a start, and one after a pause. The agents
// stay up for the pause, in which other parts run.
func cold(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	b.columns()
	var all []pair[*fleet]
	for _, n := range b.lists {
		fleets, err := b.firstChecks(ctx, versions, fleetConfig{nodes: n, tls: true})
		if err != nil {
			return fmt.Errorf("%d nodes: %w", n, err)
		}
		all = append(all, fleets)
	}
	// All pauses begin together, with every connection open.
	for _, fleets := range all {
		for _, f := range fleets {
			if err := f.warmUp(ctx); err != nil {
				return err
			}
		}
	}
	began := time.Now()
	measure := func(ctx context.Context, b *bench) error { return b.checksAfterPause(ctx, all, began) }
	b.sequel = &sequel{part: part{"cold", "a check with TLS after a pause", measure}, due: began.Add(b.pause)}
	b.note("(the check after a pause of %v follows below)", b.pause)
	return nil
}

// firstChecks starts a fleet of each version, and checks it at once. The fleets run until the benchmark releases them.
func (b *bench) firstChecks(ctx context.Context, versions pair[version], cfg fleetConfig) (fleets pair[*fleet], err error) {
	ping, err := fping(ctx, cfg.nodes)
	if err != nil {
		return fleets, err
	}
	var first pair[checkResult]
	var needed pair[string]
	for i, v := range versions {
		fleets[i], err = b.startFleet(ctx, v, cfg)
		if err != nil {
			return fleets, err
		}
		b.held = append(b.held, fleets[i].stop)
		first[i], needed[i], err = fleets[i].checkUntilOK(ctx)
		if err != nil {
			return fleets, err
		}
		// Otherwise its unfinished handshakes would slow down the next fleet.
		if err := fleets[i].warmUp(ctx); err != nil {
			return fleets, err
		}
	}
	b.note("%v, the first check after the start; fping -i0 takes %.0f ms", cfg, ms(ping.took))
	b.reportCold(first)
	b.bothTexts("  checks in a row until one is OK", needed)
	return fleets, nil
}

// checkUntilOK returns the first check, and how many were needed.
func (f *fleet) checkUntilOK(ctx context.Context) (first checkResult, needed string, err error) {
	const most = 6
	for n := 1; n <= most; n++ {
		result, err := f.checkFleet(ctx)
		if err != nil {
			return first, "", err
		}
		if n == 1 {
			first = result
		}
		if result.exit == exitOK {
			return first, fmt.Sprint(n), nil
		}
	}
	return first, fmt.Sprint("over ", most), nil
}

func (b *bench) checksAfterPause(ctx context.Context, all []pair[*fleet], began time.Time) (err error) {
	defer func() { err = errors.Join(err, b.release()) }()
	b.columns()
	for _, fleets := range all {
		nodes := len(fleets[today].list)
		b.note("%d nodes, TLS, after %v without a check", nodes, time.Since(began).Round(time.Second))
		var results pair[checkResult]
		// Today's goes first, because handshakes continue after a check that has run out of time.
		for _, i := range []int{today, released} {
			results[i], err = fleets[i].checkFleet(ctx)
			if err != nil {
				return err
			}
		}
		b.reportCold(results)
		opened := pair[float64]{float64(results[released].opened), float64(results[today].opened)}
		b.bothAtMost("  connections that it opened", opened, float64(nodes)/10, "%.0f")
	}
	b.note("(the fake nodes never close an idle connection)")
	return nil
}

func (b *bench) reportCold(results pair[checkResult]) {
	var took pair[float64]
	var verdicts pair[string]
	for i, r := range results {
		took[i] = ms(r.took)
		verdicts[i] = r.verdict()
	}
	b.both("  its time", took, "%.0f ms")
	b.bothJudged("  its state, and the nodes online", verdicts, "OK", results[today].exit == exitOK)
	b.note("  today: %.200s", results[today].text)
}
