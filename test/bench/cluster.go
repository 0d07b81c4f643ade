package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/goccy/go-json"
	"golang.org/x/sync/errgroup"

	"are-we-alive/agent/daemon"
	"are-we-alive/agent/list/consensus"
	"are-we-alive/agent/list/replica"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// cluster is a number of agents in this process.
type cluster struct {
	nodes   []awa.Node // the list
	keys    *keys      // nil for none
	cancel  context.CancelFunc
	running errgroup.Group

	mu      sync.Mutex
	daemons []*daemon.Daemon
}

// run opens and starts a daemon. It may be called from many goroutines.
func (c *cluster) run(ctx context.Context, cfg daemon.Config) error {
	cfg.Log = slog.New(slog.DiscardHandler)
	d, err := daemon.Open(cfg)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.daemons = append(c.daemons, d)
	c.running.Go(func() error { return d.Run(ctx) })
	return nil
}

// stop ends all daemons.
func (c *cluster) stop() error {
	c.cancel()
	err := c.running.Wait()
	for _, d := range c.daemons {
		err = errors.Join(err, d.Close())
	}
	return err
}

// waitUntil waits until ok returns true.
func waitUntil(ctx context.Context, limit time.Duration, what string, ok func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !ok() {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
	return nil
}

// checkOnline returns an error unless a sweep saw the given number of agents online.
func checkOnline(nodes []awa.NodeStatus, online int) error {
	why := ""
	for _, n := range nodes {
		if n.Verdict == awa.Online {
			online--
		} else {
			why = n.Node.Name + ": " + n.Error
		}
	}
	if online != 0 {
		return fmt.Errorf("%d agents more than that should be online (%s)", online, why)
	}
	return nil
}

// listed is a cluster whose agents start with the same list, written directly to their data
// directories. They neither vote nor sweep, except for the first, which sweeps once.
type listed struct {
	agents int
	keys   *keys // nil for none
	apart  bool  // don't start the first agent: it will be a separate process
	// wrap, if not nil, wraps the other agents' listeners.
	wrap func(net.Listener) net.Listener
	// prepare, if not nil, gets each data directory before any agent starts.
	prepare func(dataDir string) error
}

// start makes the cluster in a directory.
func (l listed) start(ctx context.Context, dir string) (c *cluster, err error) {
	if err := checkRoomFor(l.agents); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	c = &cluster{cancel: cancel, keys: l.keys}
	listeners := make([]net.Listener, l.agents)
	defer func() {
		if err != nil {
			err = errors.Join(err, c.stop())
		}
		for i, ln := range listeners {
			forProcess := l.apart && i == 0
			if ln != nil && (err != nil || forProcess) {
				ln.Close()
			}
		}
	}()
	addrs := make([]net.Addr, l.agents)
	for i := range listeners {
		listeners[i], err = net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return c, err
		}
		addrs[i] = listeners[i].Addr()
		if l.wrap != nil && i > 0 {
			listeners[i] = l.wrap(listeners[i])
		}
	}
	if err := c.seed(dir, addrs); err != nil {
		return c, err
	}
	if err := l.prepareAll(dir); err != nil {
		return c, err
	}
	// Only the first daemon needs to reach the others. Failing the others' dials keeps their first
	// sweeps short. Those sweeps are over when the dials stop.
	var dials atomic.Int64
	mute := func(context.Context, string, string) (net.Conn, error) {
		dials.Add(1)
		return nil, syscall.EMFILE // a local error, which yields no verdict
	}
	start := func(i int, dial api.Dial) error {
		return c.run(ctx, daemon.Config{
			Name: c.nodes[i].Name, Host: "127.0.0.1", Port: c.nodes[i].Port,
			DataDir: folder(dir, i), Listener: listeners[i], Dial: dial, KeyFile: l.keys.file(),
			Watch: time.Hour, Timing: replica.Timing{Timing: consensus.Timing{Heartbeat: time.Hour, Tick: time.Hour}},
		})
	}
	var others errgroup.Group
	others.SetLimit(inParallel)
	for i := 1; i < l.agents; i++ {
		others.Go(func() error { return start(i, mute) })
	}
	if err := others.Wait(); err != nil {
		return c, err
	}
	var begun int64
	since := time.Now()
	err = waitUntil(ctx, time.Minute, "the first sweeps", func() bool {
		if n := dials.Load(); n != begun {
			begun = n
			since = time.Now()
		}
		return begun >= int64(l.agents-1) && time.Since(since) > time.Second
	})
	if err != nil || l.apart {
		return c, err
	}
	return c, start(0, nil)
}

func (l listed) prepareAll(dir string) error {
	var all errgroup.Group
	all.SetLimit(inParallel)
	for i := range l.agents {
		if l.prepare != nil {
			all.Go(func() error { return l.prepare(folder(dir, i)) })
		}
	}
	return all.Wait()
}

func listedName(i int) string { return fmt.Sprintf("node%04d", i+1) }

// inParallel is how many data directories are written or opened at a time.
const inParallel = 8

// first returns the address of the only agent that may be asked for its status.
func (c *cluster) first() string { return c.nodes[0].Addr() }

func folder(dir string, i int) string { return filepath.Join(dir, fmt.Sprintf("agent%04d", i+1)) }

// seed writes a list of the nodes at addrs into the data directory of each.
func (c *cluster) seed(dir string, addrs []net.Addr) (err error) {
	stores := make([]*store.Store, len(addrs))
	defer func() {
		for _, s := range stores {
			if s != nil {
				err = errors.Join(err, s.Close())
			}
		}
	}()
	var all errgroup.Group
	all.SetLimit(inParallel)
	for i := range stores {
		all.Go(func() (err error) {
			if err := os.MkdirAll(folder(dir, i), 0o700); err != nil {
				return err
			}
			stores[i], err = store.Open(filepath.Join(folder(dir, i), "awa.db"))
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	changes := make([]awa.Change, len(addrs))
	for i, addr := range addrs {
		node := awa.Node{
			ID: uint64(i) + 1, Name: listedName(i), Host: addr.(*net.TCPAddr).IP.String(),
			Port: awa.Port(addr.(*net.TCPAddr).Port),
			UID:  stores[i].Meta().UID,
		}
		data, err := json.Marshal(node)
		if err != nil {
			return err
		}
		changes[i] = awa.Change{ID: node.ID, Action: awa.Create, Data: string(data), Index: node.ID + 1, Term: 1}
		c.nodes = append(c.nodes, node)
	}
	list := awa.ChangeSet{Cluster: awa.NewUID(), History: awa.NewHistory(awa.History{}), Changes: changes}
	for _, s := range stores {
		all.Go(func() error { return s.Init(list) })
	}
	return all.Wait()
}
