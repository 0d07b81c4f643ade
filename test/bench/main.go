// Bench measures the project's performance targets, against a baseline from the
// same run where there is one. `make bench` runs it after building the programs
// into bin:
//
//	go run ./test/bench              everything, about an hour
//	go run ./test/bench -only scale  the default settings and long lists, beside the last release
//	go run ./test/bench -only warm   one part
//
// It runs in namespaces of its own, so it needs root or user namespaces.
//
// A missed target is reported but is not a failure, because figures depend on
// the machine. A measurement that can't be made is a failure.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/upgrade/releases"
)

// config selects what to measure, and for how long.
type config struct {
	only    []string      // names of parts; none means all
	lists   []int         // sizes of the long lists
	pause   time.Duration // without a check, before the last check of the part cold
	bin     string        // folder of awa-agent and check_awa
	agents  []int         // sizes of the clusters in the part background
	pages   int           // page requests to take the median of
	pairs   int           // runs of check_awa and of each baseline
	idle    time.Duration // how long the idle agents are watched
	scratch string        // folder for data; "" for the system's

	clusters []int         // sizes of the idle clusters
	queries  time.Duration // how long the DNS queries of queryingAgents are counted

	crowd int // processes on a crowded server

	starved int   // agents that share one core
	racks   []int // sizes of the clusters that lose a rack

	processes int           // agents that detect deaths
	watch     time.Duration // between their sweeps, and those of the idle clusters
}

// part is one measurement.
type part struct {
	name, title string
	measure     func(context.Context, *bench) error
}

func parts() []part {
	return slices.Concat(scaleParts(), []part{
		{"detection", "deaths among awa-agent processes", detection},
		{"starved", "awa-agent processes with TLS on one core, which other programs take for a while", starved},
		{"rack", "awa-agent processes with TLS, of which ten lose power and return", rack},
		{"background", "the background sweeps of an awa-agent process with TLS, default timing", background},
		{"page", "the pages of an awa-agent process: 1,000 nodes, a year of flapping", page},
		{"mesh", "check_awa --mesh with 200 agents, beside a plain check", mesh},
		{"availability", "both reports of 250 agents for 90 days", availability},
		{"outages", "events --outages beside --availability, for 90 days", outages},
		{"plugin", "whole processes of check_awa and check_http, with and without TLS", plugin},
		{"agentless", "an awa-agent process and 1,000 nodes without an agent", agentless},
		{"ping", "devices with host names, watched by port or by ping, beside fping", pings},
		{"websites", "an awa-agent process and 200 HTTPS websites, beside blackbox_exporter", websites},
		{"import-websites", "node import of 250 websites, with TLS and three voters", websiteImport},
		{"votes", "private memory with a long past: two awa-agent processes with TLS join and get a vote", votes},
		{"checks", "idle awa-agent processes with and without local checks", localChecks},
		{"crowded", "idle agents on servers with many mounts, interfaces, routes or processes", crowded},
	})
}

// scale is the name for all of scaleParts.
const scale = "scale"

// scaleParts measure the default settings and long lists, mostly beside the baseline. cold is first, because the others
// run during its pause.
func scaleParts() []part {
	return []part{
		{"cold", "the first check with TLS after a start", cold},
		{"warm", "a check over kept connections: the whole check_awa process, beside fping", warm},
		{"one-node", "check_awa --node with TLS: a short list and a long one", oneNode},
		{"host", "check_awa --as host and --as service with TLS", existingHost},
		{"idle-lists", "the background sweeps of an agent that nobody asks", idleLists},
		{"large", "long lists with TLS: nodes that refuse or are silent, and the outputs", large},
		{"import", "node import into a new cluster, with TLS", imports},
		{"edit-size", "one edit of a short list and of a full one", editSize},
		{"leader", "idle clusters with TLS and host names, beside Serf", idleLeader},
	}
}

func names(parts []part) []string {
	var all []string
	for _, p := range parts {
		all = append(all, p.name)
	}
	return all
}

func main() {
	if err := start(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func start() error {
	if os.Getenv(envFakes) != "" {
		return playFakes(os.Stdin, os.Stdout)
	}
	cfg := parseFlags()
	if os.Getenv(envIsolated) == "" {
		if _, err := releases.Build(baseline); err != nil { // while modules can still be downloaded
			return err
		}
		return isolate()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return run(ctx, cfg, os.Stdout)
}

func parseFlags() config {
	cfg := config{agents: []int{10, 100, 1000}, lists: []int{1000, 10_000}, clusters: []int{3, 8, 30, 64},
		racks: []int{64, 100}}
	only := flag.String("only", "", fmt.Sprintf("parts to measure, separated by commas: %s; %s stands for the first %d; "+
		"all by default", strings.Join(names(parts()), ", "), scale, len(scaleParts())))
	flag.Func("lists", "sizes of the long lists that are checked (1000,10000)", func(s string) (err error) {
		cfg.lists, err = parseNumbers(s)
		return err
	})
	flag.DurationVar(&cfg.pause, "pause", 5*time.Minute, "time without a check in the part cold; other parts run meanwhile")
	flag.StringVar(&cfg.bin, "bin", "bin", "directory of awa-agent and check_awa, as make build leaves them")
	flag.StringVar(&cfg.scratch, "scratch", "", "directory for the data; its disk is the one that is measured "+
		"(the system's directory for temporary files by default)")
	flag.IntVar(&cfg.pages, "pages", 15, "page requests whose median counts")
	flag.Func("agents", "sizes of the clusters in the part background (10,100,1000)", func(s string) (err error) {
		cfg.agents, err = parseNumbers(s)
		return err
	})
	flag.Func("clusters", "sizes of the idle clusters (3,8,30,64)", func(s string) (err error) {
		cfg.clusters, err = parseNumbers(s)
		return err
	})
	flag.DurationVar(&cfg.queries, "queries", 5*time.Minute, "how long the DNS queries of 30 idle agents are counted")
	flag.IntVar(&cfg.crowd, "crowd", 20_000, "processes that the part crowded adds to this machine for a while; 0 for none")
	flag.IntVar(&cfg.starved, "starved", 40, "agents that share one core")
	flag.Func("racks", "sizes of the clusters that lose a rack of ten (64,100)", func(s string) (err error) {
		cfg.racks, err = parseNumbers(s)
		return err
	})
	flag.IntVar(&cfg.processes, "processes", 100, "agents of which some die")
	flag.DurationVar(&cfg.watch, "watch", awa.DefaultWatch, "time between sweeps, in the parts detection and leader")
	flag.IntVar(&cfg.pairs, "pairs", 60, "runs of check_awa, in turns with the programs beside it")
	flag.DurationVar(&cfg.idle, "idle", 20*time.Second, "how long the idle agents are watched")
	flag.Parse()
	if *only != "" {
		cfg.only = strings.Split(*only, ",")
	}
	return cfg
}

// parseNumbers reads numbers separated by commas.
func parseNumbers(s string) (all []int, err error) {
	for text := range strings.SplitSeq(s, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%q is not a number of nodes", text)
		}
		all = append(all, n)
	}
	return all, nil
}
