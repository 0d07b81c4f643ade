package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// websites measures what an agent's requests cost.
func websites(ctx context.Context, b *bench) error {
	for _, page := range []string{`{"status":"up"}`, strings.Repeat("x", 400_000)} {
		const sites = 200
		b.figure("websites, bytes of their page", fmt.Sprintf("%d, %d", sites, len(page)))
		serve := func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, page) }
		err := withWebsites(ctx, b, sites, serve, func(farm *webFarm, idle, watcher *agentProcess) error {
			return besideBlackbox(ctx, b, farm, idle, watcher)
		})
		if err != nil {
			return err
		}
	}
	return endlessCookies(ctx, b)
}

// withWebsites runs measure while one agent watches HTTPS websites with a page, and another is idle.
func withWebsites(ctx context.Context, b *bench, sites int, page http.HandlerFunc,
	measure func(farm *webFarm, idle, watcher *agentProcess) error) (err error) {
	v, err := b.current()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(b.dir, "websites")
	if err != nil {
		return err
	}
	farm, err := startWebFarm(dir, sites, page)
	if err != nil {
		return err
	}
	defer farm.stop()
	var agents []*agentProcess
	for _, name := range []string{"idle", "watcher"} {
		a, failed := v.startIn(ctx, farm.trusting(), dir, name, b.sharedKeys, "--first")
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, a.stop()) }()
		if err := a.awaitOK(ctx); err != nil {
			return err
		}
		agents = append(agents, a)
	}
	if err := addWebsites(ctx, agents[1], farm.urls); err != nil {
		return err
	}
	return measure(farm, agents[0], agents[1])
}

// besideBlackbox compares the watcher with a blackbox_exporter that probes the websites as often. A probe's processor
// time is all that the watcher takes more than the idle agent, so it includes the sweeps.
func besideBlackbox(ctx context.Context, b *bench, farm *webFarm, idle, watcher *agentProcess) error {
	const minutes = 2
	exporter, err := startBlackbox(ctx, b.dir, farm.trusting())
	if err != nil {
		return err
	}
	defer exporter.stop()
	if err := watcher.awaitOK(ctx); err != nil {
		return err
	}
	if err := exporter.scrape(ctx, farm.urls, 1); err != nil { // both programs warm up
		return err
	}

	before := farm.fromAgents.Load()
	cpu, err := cpuOfAllDuring([]int{idle.pid(), watcher.pid(), exporter.pid()}, func() error {
		return exporter.scrape(ctx, farm.urls, minutes)
	})
	probes := farm.fromAgents.Load() - before
	idleMemory, idleErr := rss(idle.pid())
	memory, watcherErr := rss(watcher.pid())
	theirMemory, exporterErr := rss(exporter.pid())
	if err := cmp.Or(err, idleErr, watcherErr, exporterErr, watcher.awaitOK(ctx)); err != nil {
		return err
	}
	ours, theirs := ms(cpu[1]-cpu[0])/float64(probes), ms(cpu[2])/float64(len(farm.urls)*minutes)
	b.figure("the agent's requests a minute", fmt.Sprint(probes/minutes))
	b.figure("processor time for a probe: agent, blackbox_exporter", fmt.Sprintf("%.2f ms, %.2f ms", ours, theirs))
	b.atMost("  agent / blackbox_exporter", ours/theirs, 0.8, "%.2f")
	b.figure("memory: agent, blackbox_exporter", fmt.Sprintf("%.0f MB, %.0f MB", memory, theirMemory))
	b.atMost("  agent - idle agent", memory-idleMemory, 10, "%.1f MB")
	return nil
}

// addWebsites adds the URLs to an agent's list, and waits for their first verdicts.
func addWebsites(ctx context.Context, a *agentProcess, urls []string) error {
	var adding errgroup.Group
	adding.SetLimit(inParallel) // each command waits for a verdict
	for i, site := range urls {
		adding.Go(func() error {
			_, err := a.command(ctx, nil, "node", "add", fmt.Sprint("site", i), site)
			return err
		})
	}
	return adding.Wait()
}

// cpuOfAllDuring returns the processor time of each process while work runs.
func cpuOfAllDuring(pids []int, work func() error) ([]time.Duration, error) {
	used := make([]time.Duration, len(pids))
	read := func() error {
		for i, pid := range pids {
			total, err := threadsTime(pid)
			if err != nil {
				return err
			}
			used[i] = total - used[i]
		}
		return nil
	}
	if err := read(); err != nil {
		return nil, err
	}
	if err := work(); err != nil {
		return nil, err
	}
	return used, read()
}

// blackbox is a running blackbox_exporter.
type blackbox struct {
	helper
	addr string
}

// startBlackbox starts Debian's blackbox_exporter through a command that executes it, and waits until it listens.
func startBlackbox(ctx context.Context, dir string, wrapper []string) (blackbox, error) {
	config := filepath.Join(dir, "blackbox.yml")
	if err := os.WriteFile(config, []byte("modules: {http_2xx: {prober: http}}"), 0o600); err != nil {
		return blackbox{}, err
	}
	port, err := unusedPort()
	if err != nil {
		return blackbox{}, err
	}
	e := blackbox{addr: fmt.Sprint("127.0.0.1:", port)}
	command := append(wrapper, "prometheus-blackbox-exporter", "--config.file="+config, "--web.listen-address="+e.addr)
	if e.helper, err = startHelper(command[0], command[1:]...); err != nil {
		return blackbox{}, err
	}
	err = waitUntil(ctx, time.Minute, "blackbox_exporter, which test/install-debian.sh installs", func() bool {
		_, err := e.get("/-/healthy")
		return err == nil
	})
	if err != nil {
		e.stop()
	}
	return e, err
}

// scrape has each URL probed once a minute, evenly spread as by Prometheus. All probes must succeed.
func (e blackbox) scrape(ctx context.Context, urls []string, minutes int) error {
	due := time.Now()
	for i := range minutes * len(urls) {
		site := urls[i%len(urls)]
		metrics, err := e.get("/probe?target=" + url.QueryEscape(site))
		if err != nil || !strings.Contains(metrics, "\nprobe_success 1\n") {
			return errors.Join(fmt.Errorf("blackbox_exporter doesn't reach %s", site), err)
		}
		due = due.Add(time.Minute / time.Duration(len(urls)))
		if err := sleep(ctx, time.Until(due)); err != nil {
			return err
		}
	}
	return nil
}

func (e blackbox) get(path string) (string, error) {
	answer, err := http.Get("http://" + e.addr + path)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	return string(body), err
}
