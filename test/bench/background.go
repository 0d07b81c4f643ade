package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// background measures an idle agent's background sweeps, in clusters of each size. The other agents
// run in this process.
func background(ctx context.Context, b *bench) error {
	for _, n := range b.agents {
		if err := b.backgroundOf(ctx, n); err != nil {
			return fmt.Errorf("%d agents: %w", n, err)
		}
	}
	b.note("(over %v each; bytes are what TCP carries, both ways; the agent is not a voter, see -only leader for "+
		"what that costs)", b.watchTime())
	return nil
}

// watchTime returns how long to measure an agent: long enough for several sweeps.
func (b *bench) watchTime() time.Duration { return 3 * b.idle }

func (b *bench) backgroundOf(ctx context.Context, n int) (err error) {
	dir := filepath.Join(b.dir, fmt.Sprint(n))
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	k, err := newKeys(dir)
	if err != nil {
		return err
	}
	var bytes atomic.Int64
	c, err := listed{agents: n, keys: k, apart: true,
		wrap: func(ln net.Listener) net.Listener { return counted{ln, &bytes} }}.start(ctx, dir)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, c.stop())
		debug.FreeOSMemory()
	}()
	a, err := startAgent(ctx, b, fmt.Sprintf("background%d", n), k, "--listen", c.first(), "--data-dir", folder(dir, 0))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	client, err := k.client(api.ClientConfig{})
	if err != nil {
		return err
	}
	defer client.Close()
	err = waitUntil(ctx, time.Minute, "the first sweep", func() bool {
		s, err := client.ClusterStatus(ctx, a.addr, true)
		return err == nil && len(s.Nodes) >= min(n, awa.WatchShareSize/2) // on a long list it watches only a subset
	})
	if err != nil {
		return err
	}
	before := bytes.Load()
	cpu, err := cpuOf(ctx, []*agentProcess{a}, b.watchTime())
	if err != nil {
		return err
	}
	perMinute := float64(bytes.Load()-before) / b.watchTime().Minutes()
	aim := 1.5
	if n <= 100 {
		aim = 0.5
	}
	b.atMost(fmt.Sprintf("%d nodes, share of one core", n), cpu[0], aim, "%.2f %%")
	b.figure(fmt.Sprintf("%d nodes, CPU time a minute", n), fmt.Sprintf("%.2f s", cpu[0]*60/100))
	b.figure(fmt.Sprintf("%d nodes, bytes a minute", n), fmt.Sprintf("%.0f KiB", perMinute/1024))
	memory, err := rss(a.pid())
	if err != nil {
		return err
	}
	sockets, err := sockets(a.pid())
	if err != nil {
		return err
	}
	file, err := os.Stat(filepath.Join(folder(dir, 0), "awa.db"))
	if err != nil {
		return err
	}
	b.figure(fmt.Sprintf("%d nodes, resident memory", n), fmt.Sprintf("%.0f MB", memory))
	b.figure(fmt.Sprintf("%d nodes, sockets", n), fmt.Sprint(sockets))
	b.figure(fmt.Sprintf("%d nodes, awa.db", n), fmt.Sprintf("%.2f MB", float64(file.Size())/1e6))
	return nil
}

// idleLists measures the background sweeps of both versions at the same time, among fake nodes.
func idleLists(ctx context.Context, b *bench) error {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	b.columns()
	const shortList = 100
	for _, n := range append([]int{shortList}, b.lists...) {
		cfg := fleetConfig{nodes: n, tls: true}
		if err := b.idleListOf(ctx, versions, cfg); err != nil {
			return fmt.Errorf("%v: %w", cfg, err)
		}
	}
	b.note("(over %v each)", b.watchTime())
	return nil
}

func (b *bench) idleListOf(ctx context.Context, versions pair[version], cfg fleetConfig) (err error) {
	var agents pair[*agentProcess]
	for i, v := range versions {
		f, failed := b.startFleet(ctx, v, cfg)
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, f.stop()) }()
		agents[i] = f.agentProcess
	}
	// The first sweeps make the handshakes.
	if _, err := cpuOf(ctx, agents[:], b.idle); err != nil {
		return err
	}
	cpu, err := cpuOf(ctx, agents[:], b.watchTime())
	if err != nil {
		return err
	}
	var memory pair[float64]
	for i, a := range agents {
		memory[i], err = rss(a.pid())
		if err != nil {
			return err
		}
	}
	b.note("%v", cfg)
	b.bothAtMost("  share of one core", pair[float64](cpu), cpu[released], "%.2f %%")
	b.bothAtMost("  resident memory", memory, memory[released], "%.0f MB")
	return nil
}

// sockets returns the number of sockets that a process has open.
func sockets(pid int) (n int, err error) {
	dir := fmt.Sprintf("/proc/%d/fd", pid)
	files, err := os.ReadDir(dir)
	for _, f := range files {
		to, _ := os.Readlink(filepath.Join(dir, f.Name())) // "" if it was closed meanwhile
		if strings.HasPrefix(to, "socket:") {
			n++
		}
	}
	return n, err
}

// counted is a listener that counts the traffic on its connections.
type counted struct {
	net.Listener
	bytes *atomic.Int64
}

// Accept implements net.Listener.
func (l counted) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return countedConn{c, l.bytes}, nil
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

// Read implements net.Conn.
func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

// Write implements net.Conn.
func (c countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.bytes.Add(int64(n))
	return n, err
}
