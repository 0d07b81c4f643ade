// Bench measures the project's performance targets, against a baseline from the
// same run where there is one. `make bench` runs it after building the programs
// into bin:
//
//	go run ./test/bench              everything, about twenty minutes
//	go run ./test/bench -only edits  one part
//
// A missed target is reported but is not a failure, because figures depend on
// the machine. A measurement that can't be made is a failure.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
)

// config selects what to measure, and for how long.
type config struct {
	only    []string      // names of parts; none means all
	bin     string        // folder of awa-agent and check_awa
	runs    int           // edit runs to take the median of
	each    time.Duration // length of a run with one number of writers
	agents  []int         // sizes of the clusters that are swept
	sweeps  int           // sweeps to take the median of
	pairs   int           // runs of check_awa and of each baseline
	idle    time.Duration // how long the idle agents are watched
	scratch string        // folder for data; "" for the system's

	processes int           // agents that detect deaths
	watch     time.Duration // between their sweeps
}

// part is one measurement.
type part struct {
	name, title string
	measure     func(context.Context, *bench) error
}

func parts() []part {
	return []part{
		{"edits", "edits, three voters in one process, through the HTTP API", edits},
		{"sweep", "sweeps, all agents in one process on loopback", sweeps},
		{"blackhole", "a sweep of ten nodes, one of which swallows every packet", blackhole},
		{"tls", "TLS: handshakes, a sweep, and idle connections beside those without TLS", tlsCosts},
		{"connections", "memory of kept connections: fasthttp beside net/http", connections},
		{"large", "long lists, an awa-agent process and nodes on loopback", large},
		{"growth", "GET /v1/status of 10,000 nodes and of 1,000, in turns", growth},
		{"detection", "deaths among awa-agent processes", detection},
		{"background", "the background sweeps of an awa-agent process with TLS, default timing", background},
		{"page", "the page of an awa-agent process, all nodes on it", page},
		{"plugin", "whole processes of check_awa and check_http, one after the other", plugin},
		{"plugin-tls", "the same with TLS and a certificate on both sides", pluginTLS},
		{"idle", "three idle awa-agent processes, all voters, default timing", idle},
		{"agentless", "an awa-agent process and 1,000 nodes without an agent", agentless},
		{"ping", "an awa-agent process and ping nodes on loopback, beside fping", pings},
		{"checks", "idle awa-agent processes with and without local checks", localChecks},
	}
}

func names() []string {
	var all []string
	for _, p := range parts() {
		all = append(all, p.name)
	}
	return all
}

func main() {
	cfg := config{agents: []int{10, 100, 1000}, sweeps: 15}
	only := flag.String("only", "", "parts to measure, separated by commas: "+strings.Join(names(),
		", ")+"; all by default")
	flag.StringVar(&cfg.bin, "bin", "bin", "directory of awa-agent and check_awa, as make build leaves them")
	flag.StringVar(&cfg.scratch, "scratch", "", "directory for the data; its disk is the one that is measured "+
		"(the system's directory for temporary files by default)")
	flag.IntVar(&cfg.runs, "runs", 3, "runs of edits whose median counts")
	flag.DurationVar(&cfg.each, "each", 3*time.Second, "length of a run of edits")
	flag.IntVar(&cfg.sweeps, "sweeps", cfg.sweeps, "sweeps whose median counts")
	flag.Func("agents", "sizes of the clusters that are swept (10,100,1000)", func(s string) (err error) {
		cfg.agents, err = parseNumbers(s)
		return err
	})
	flag.IntVar(&cfg.processes, "processes", 100, "agents of which some die")
	flag.DurationVar(&cfg.watch, "watch", awa.DefaultWatch, "time between the sweeps of those agents")
	flag.IntVar(&cfg.pairs, "pairs", 60, "runs of check_awa, in turns with the programs beside it")
	flag.DurationVar(&cfg.idle, "idle", 20*time.Second, "how long the idle agents are watched")
	flag.Parse()
	if *only != "" {
		cfg.only = strings.Split(*only, ",")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, cfg, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// parseNumbers reads numbers separated by commas.
func parseNumbers(s string) (all []int, err error) {
	for text := range strings.SplitSeq(s, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%q is not a number of agents", text)
		}
		all = append(all, n)
	}
	return all, nil
}

// bench is one run: its configuration, data directory and report.
type bench struct {
	config
	*report
	dir string // for the current part; empty at its start

}

// run measures the parts that are asked for.
func run(ctx context.Context, cfg config, out io.Writer) (err error) {
	for _, name := range cfg.only {
		if !slices.Contains(names(), name) {
			return fmt.Errorf("-only %s is not understood: there are %s", name, strings.Join(names(), ", "))
		}
	}
	b := &bench{config: cfg, report: &report{out: out}}
	b.facts(cfg.scratch)
	var errs []error
	for _, p := range parts() {
		if len(cfg.only) > 0 && !slices.Contains(cfg.only, p.name) {
			continue
		}
		b.section(p.title, "go run ./test/bench -only "+p.name)
		if err := b.runPart(ctx, p); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", p.name, err))
			b.note("FAILED: %v", err)
		}
		if ctx.Err() != nil {
			break
		}
	}
	b.end()
	return errors.Join(errs...)
}

// runPart measures a part in a directory of its own.
func (b *bench) runPart(ctx context.Context, p part) (err error) {
	if b.dir, err = os.MkdirTemp(b.scratch, "awa-bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	return p.measure(ctx, b)
}

// program returns the path of one of our programs.
func (b *bench) program(name string) (string, error) {
	path, err := filepath.Abs(filepath.Join(b.bin, name))
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		return "", fmt.Errorf("%w: run make build first", err)
	}
	return path, nil
}
