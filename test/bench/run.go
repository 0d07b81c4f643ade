package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// bench is one run: its configuration, data directory and report.
type bench struct {
	config
	*report
	dir        string         // for the current part; empty at its start
	sharedKeys *keys          // for the parts that need no keys of their own
	sequel     *sequel        // nil for none
	held       []func() error // stop the processes that a part keeps for its sequel
}

// sequel is the rest of a part that has to wait. Other parts run meanwhile.
type sequel struct {
	part
	due time.Time
}

// sequelMargin is the longest that the benchmark waits for a sequel rather than start a part that would delay it.
const sequelMargin = 20 * time.Second

// run measures the parts that are asked for.
func run(ctx context.Context, cfg config, out io.Writer) (err error) {
	selected, err := selectParts(cfg.only)
	if err != nil {
		return err
	}
	root, err := os.MkdirTemp(cfg.scratch, "awa-bench-")
	if err != nil {
		return err
	}
	b := &bench{config: cfg, report: &report{out: out}}
	defer func() { err = errors.Join(err, b.release(), os.RemoveAll(root)) }()
	b.sharedKeys, err = newKeys(root)
	if err != nil {
		return err
	}
	b.facts(cfg.scratch)
	for i, p := range selected {
		err = errors.Join(err, b.runPart(ctx, root, p))
		if ctx.Err() != nil {
			break
		}
		last := i == len(selected)-1
		if b.sequel != nil && (last || time.Until(b.sequel.due) < sequelMargin) {
			err = errors.Join(err, b.runSequel(ctx, root))
		}
	}
	b.end()
	return err
}

// selectParts returns the parts with the given names, or all parts for no names.
func selectParts(only []string) ([]part, error) {
	if len(only) == 0 {
		return parts(), nil
	}
	known := append(names(parts()), scale)
	for _, name := range only {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("-only %s is not understood: there are %s", name, strings.Join(known, ", "))
		}
	}
	if slices.Contains(only, scale) {
		only = append(names(scaleParts()), only...)
	}
	return slices.DeleteFunc(parts(), func(p part) bool { return !slices.Contains(only, p.name) }), nil
}

// runPart measures a part in a directory of its own under root.
func (b *bench) runPart(ctx context.Context, root string, p part) (err error) {
	b.section(p.title, "go run ./test/bench -only "+p.name)
	b.dir, err = os.MkdirTemp(root, p.name)
	if err != nil {
		return err
	}
	began := time.Now()
	held := len(b.held)
	err = p.measure(ctx, b)
	if len(b.held) <= held { // otherwise processes still use it
		err = errors.Join(err, os.RemoveAll(b.dir))
	}
	if err != nil {
		b.note("FAILED: %v", err)
		return fmt.Errorf("%s: %w", p.name, err)
	}
	b.note("(measured in %v)", time.Since(began).Round(time.Second))
	return nil
}

func (b *bench) runSequel(ctx context.Context, root string) error {
	next := b.sequel
	b.sequel = nil
	if err := sleep(ctx, time.Until(next.due)); err != nil {
		return err
	}
	return b.runPart(ctx, root, next.part)
}

// release stops the processes that were kept for a sequel.
func (b *bench) release() (err error) {
	for _, stop := range b.held {
		err = errors.Join(err, stop())
	}
	b.held = nil
	return err
}

// sleep waits for d, unless ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
