package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"are-we-alive/test/upgrade/releases"
)

// baseline is the released commit that today's programs are compared with.
const baseline = releases.Last

// version is a directory with awa-agent and check_awa.
type version struct{ name, dir string }

func (v version) agent() string { return filepath.Join(v.dir, "awa-agent") }

func (v version) check() string { return filepath.Join(v.dir, "check_awa") }

// pair holds a value for the released programs and one for today's.
type pair[T any] [2]T

// The indexes of a pair.
const (
	released = iota
	today
)

// current returns today's programs.
func (b *bench) current() (version, error) {
	dir, err := filepath.Abs(b.bin)
	if err != nil {
		return version{}, err
	}
	v := version{name: "today", dir: dir}
	for _, program := range []string{v.agent(), v.check()} {
		if _, err := os.Stat(program); err != nil {
			return version{}, fmt.Errorf("%w: run make build first", err)
		}
	}
	return v, nil
}

// versions returns the programs of the baseline, which it builds if necessary, and today's.
func (b *bench) versions() (pair[version], error) {
	current, err := b.current()
	if err != nil {
		return pair[version]{}, err
	}
	dir, err := releases.Build(baseline)
	return pair[version]{released: {name: baseline, dir: dir}, today: current}, err
}

// command runs a command of awa-agent, which must succeed. stdin may be nil.
func (v version) command(ctx context.Context, stdin io.Reader, args ...string) (cost, error) {
	cmd := exec.CommandContext(ctx, v.agent(), args...)
	cmd.Stdin = stdin
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		return cost{}, fmt.Errorf("%s: %w: %s", cmd, err, out[max(0, len(out)-300):])
	}
	return costOf(cmd, began), nil
}

// ratios divides each version's value by its value in base.
func ratios(values, base pair[float64]) pair[float64] {
	return pair[float64]{released: values[released] / base[released], today: values[today] / base[today]}
}
