// Package awatest runs clusters of agents in one process, for tests. The agents are the production ones (daemon.Open
// and Run), on loopback and in temporary directories. Only the network is replaced, so that tests can partition it.
//
// Whatever a test does to its cluster, the node lists must be consistent in the end. Every test's cleanup asserts this:
// see Cluster.finish. Tests with their own clusters run in parallel unless the machine is too busy. Their package's
// TestMain must call Main.
package awatest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/agent/list/consensus"
	"are-we-alive/agent/list/replica"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// Patience is the timeout for every wait. It only matters when a test fails or the machine is very
// busy.
const Patience = 2 * time.Minute

// Timing is the agents' default timing in tests: fast, but slow enough for a busy machine.
var Timing = replica.Timing{
	Heartbeat: time.Second, Commit: 50 * time.Millisecond, Settle: 200 * time.Millisecond,
	Replace: 2 * time.Second, Tick: 50 * time.Millisecond,
	MoveAfter: 500 * time.Millisecond, TakeOverAfter: 3 * time.Second, EditTimeout: 5 * time.Second,
}

// Watch is the time between two background sweeps.
const Watch = 200 * time.Millisecond

// Option changes how a cluster is made.
type Option func(*options)

type options struct {
	configure func(i int, cfg *daemon.Config)
	idle      bool
	anyVoters bool
	keys      []trust.Key
}

// Configure lets a test change the configuration of agent i before each start.
func Configure(f func(i int, cfg *daemon.Config)) Option {
	return func(o *options) { o.configure = f }
}

// Idle creates the cluster without starting its agents.
func Idle() Option { return func(o *options) { o.idle = true } }

// KeepVoters stops the leader from replacing a voter that is down for the duration of a test.
func KeepVoters() Option {
	return Configure(func(_ int, cfg *daemon.Config) { cfg.Timing.Replace = time.Hour })
}

// AnyVoters makes New return without waiting for the voters.
func AnyVoters() Option { return func(o *options) { o.anyVoters = true } }

// WithKey creates a cluster key file, so that agents and clients use TLS.
func WithKey(keys ...trust.Key) Option { return func(o *options) { o.keys = keys } }

// Cluster is a group of agents, identified by index. The first agent founds the cluster, and the
// others join any agent that exists when they start.
//
// Its methods are safe for concurrent use, unless one agent is started and stopped at the same
// time. But they end the test on failure, so only Edit may be called outside the test's goroutine.
type Cluster struct {
	t        testing.TB
	opts     options
	net      *network
	client   *api.Client
	keys     *trust.Keyring // the client's; nil without a key
	file     string         // the key file; "" without a key
	outcomes outcomes

	mu     sync.Mutex
	agents []*agent
}

// agent is one agent, across all its restarts.
type agent struct {
	name  string
	dir   string
	uid   string // "" before its first start
	first bool
	log   *logbook
	left  bool // the test took it out of the cluster

	daemon *daemon.Daemon     // of the latest run
	cancel context.CancelFunc // nil while it is down
	done   chan struct{}      // closed when the run ends
	err    error              // what Run returned; read it after done
	died   bool               // it ended on its own, unexpectedly
}

// New creates and starts a cluster of n agents. It waits until each has the whole list and the
// number of voters matches consensus.TargetVoters.
func New(t testing.TB, n int, opts ...Option) *Cluster {
	t.Helper()
	takeTurn(t)
	c := &Cluster{t: t, net: newNetwork()}
	for _, o := range opts {
		o(&c.opts)
	}
	c.outcomes.keys = map[string]*account{}
	folder := t.TempDir() // is removed after the clean-up below
	c.setUpKey(folder)
	c.client = api.NewClient(c.clientConfig())
	t.Cleanup(c.finish)
	for i := range n {
		c.add(filepath.Join(folder, fmt.Sprintf("n%d", i)))
	}
	if n > 0 {
		c.agents[0].first = true
	}
	if c.opts.idle {
		return c
	}
	for i := range n {
		c.Start(i)
		if i == 0 {
			c.Wait("the first agent begins a cluster", func() error { _, err := c.joined(0); return err })
		}
	}
	c.WaitAll(n)
	if !c.opts.anyVoters {
		c.WaitVoters(consensus.TargetVoters(n))
	}
	return c
}

// Add creates another agent without starting it, and returns its index.
func (c *Cluster) Add() int {
	c.t.Helper()
	return c.add(c.t.TempDir())
}

func (c *Cluster) add(dir string) int {
	c.t.Helper()
	i, err := c.net.add()
	if err != nil {
		c.t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.agents = append(c.agents, &agent{name: fmt.Sprintf("n%d", i), dir: dir, log: new(logbook)})
	return i
}

func (c *Cluster) agent(i int) *agent {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.agents[i]
}

// Len is the number of agents.
func (c *Cluster) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.agents)
}

// Name is the name of an agent's node.
func (c *Cluster) Name(i int) string { return c.agent(i).name }

// Addr is the address of an agent.
func (c *Cluster) Addr(i int) string { return c.net.addr(i) }

// WebAddr returns the --web address of a running agent, or "" if Config.Web is empty.
func (c *Cluster) WebAddr(i int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.agents[i].daemon.WebAddr()
}

// Summary returns the status line that a running agent reports to systemd.
func (c *Cluster) Summary(i int) string {
	c.mu.Lock()
	d := c.agents[i].daemon
	c.mu.Unlock()
	return d.Summary()
}

// Dir is the data directory of an agent.
func (c *Cluster) Dir(i int) string { return c.agent(i).dir }

// UID is the uid of an agent; "" before its first start.
func (c *Cluster) UID(i int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.agents[i].uid
}

// Logged reports whether an agent has written a line with all of these texts.
func (c *Cluster) Logged(i int, texts ...string) bool { return c.agent(i).log.has(texts) }

// Client returns a client that doesn't identify itself as an agent.
func (c *Cluster) Client() *api.Client { return c.client }

// Stranger returns a client that identifies itself as the given agent.
func (c *Cluster) Stranger(who awa.Caller) *api.Client {
	cfg := c.clientConfig()
	cfg.Caller = func() awa.Caller { return who }
	s := api.NewClient(cfg)
	c.t.Cleanup(s.Close)
	return s
}

// Up reports whether an agent is running.
func (c *Cluster) Up(i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.agents[i].cancel != nil
}

// Running returns the indexes of the running agents.
func (c *Cluster) Running() []int {
	var up []int
	for i := range c.Len() {
		if c.Up(i) {
			up = append(up, i)
		}
	}
	return up
}

// Start starts stopped agents, with the directories and ports that they had before.
func (c *Cluster) Start(agents ...int) {
	c.t.Helper()
	for _, i := range agents {
		if err := c.TryStart(i); err != nil {
			c.t.Fatalf("start agent %d: %v", i, err)
		}
	}
}

// TryStart is Start for an agent that daemon.Open may refuse.
func (c *Cluster) TryStart(i int) error {
	a := c.agent(i)
	if err := c.waitStopped(i); err != nil {
		return err
	}
	ln := c.net.attach(i)
	d, err := daemon.Open(c.config(i, ln))
	if err != nil {
		ln.Close()
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	c.mu.Lock()
	a.daemon, a.cancel, a.done, a.uid = d, cancel, done, d.Node().UID
	c.mu.Unlock()
	go func() {
		defer close(done)
		err := errors.Join(d.Run(ctx), d.Close())
		c.net.kill(i, func() {}) // as the end of its process would
		c.mu.Lock()
		defer c.mu.Unlock()
		a.err, a.cancel, a.died = err, nil, ctx.Err() == nil
	}()
	return nil
}

func (c *Cluster) config(i int, ln net.Listener) daemon.Config {
	a := c.agent(i)
	cfg := daemon.Config{
		Name: a.name, Host: "127.0.0.1", DataDir: a.dir, First: a.first,
		Watch: Watch, Timing: Timing, Log: a.log.logger(),
		Listener: ln, Dial: c.net.dialer(i), KeyFile: c.file,
	}
	for j := range c.Len() {
		if j != i && !a.first {
			cfg.Join = append(cfg.Join, c.Addr(j))
		}
	}
	if c.opts.configure != nil {
		c.opts.configure(i, &cfg)
	}
	return cfg
}

// Stop stops agents as SIGTERM does, all at once, and waits until they have
// ended.
func (c *Cluster) Stop(agents ...int) {
	c.t.Helper()
	began := time.Now()
	for _, i := range agents {
		c.cancel(i)
	}
	for _, i := range agents {
		if err := c.waitStopped(i); err != nil {
			c.t.Errorf("agent %d ended with an error: %v", i, err)
		}
	}
	// The agent promises to stop within three seconds, and closes its directory after that.
	if took := time.Since(began); took > testaid.Stretch(6*time.Second) {
		c.t.Errorf("the agents %v took %s to stop", agents, took)
	}
}

// Kill simulates a simultaneous crash of the agents. Their connections break, so they can neither
// hand over leadership nor finish a request.
func (c *Cluster) Kill(agents ...int) {
	c.t.Helper()
	for _, i := range agents {
		c.net.kill(i, func() { c.cancel(i) })
	}
}

// cancel asks an agent to stop.
func (c *Cluster) cancel(i int) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.agents[i]
	if a.cancel == nil {
		c.t.Errorf("agent %d does not run, and shall be stopped (%v)", i, a.err)
		return
	}
	a.cancel()
	a.cancel = nil
}

// WaitEnded waits until a killed agent has released its data directory.
func (c *Cluster) WaitEnded(i int) {
	c.t.Helper()
	if err := c.waitStopped(i); err != nil {
		c.t.Fatalf("agent %d: %v", i, err)
	}
}

// waitStopped waits until a canceled agent has stopped, if it was running, and returns the error that it
// ended with.
func (c *Cluster) waitStopped(i int) error {
	a := c.agent(i)
	if a.done == nil {
		return nil
	}
	select {
	case <-a.done:
		return a.err
	case <-time.After(Patience):
		return fmt.Errorf("it still runs after %s", Patience)
	}
}

// Ended waits until an agent ends on its own and returns Run's error. The agent then leaves the
// cluster until Return is called.
func (c *Cluster) Ended(i int) error {
	c.t.Helper()
	err := c.waitStopped(i)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.agents[i].left, c.agents[i].died, c.agents[i].err = true, false, nil
	return err
}

// Leave takes a stopped agent out of the cluster: the test's cleanup neither starts it nor checks
// its list.
func (c *Cluster) Leave(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.agents[i].left = true
}

// Return undoes Leave.
func (c *Cluster) Return(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.agents[i].left = false
}

// Move assigns a new port to a stopped agent.
func (c *Cluster) Move(i int) {
	c.t.Helper()
	if c.Up(i) {
		c.t.Fatalf("agent %d must be down to get another port", i)
	}
	if err := errors.Join(c.waitStopped(i), c.net.move(i)); err != nil {
		c.t.Fatal(err)
	}
}

// Wipe empties the data directory of an agent that is down.
func (c *Cluster) Wipe(i int) {
	c.t.Helper()
	if c.Up(i) {
		c.t.Fatalf("agent %d must be down to lose its data", i)
	}
	if err := errors.Join(c.waitStopped(i), os.RemoveAll(c.Dir(i))); err != nil {
		c.t.Fatal(err)
	}
}

// Cut partitions these agents from all others: connections break, and new ones are refused. Agents
// in different cuts can't reach each other either.
func (c *Cluster) Cut(agents ...int) { c.net.cut(false, agents) }

// CutSilently is like Cut, but new connections hang.
func (c *Cluster) CutSilently(agents ...int) { c.net.cut(true, agents) }

// Heal undoes all cuts.
func (c *Cluster) Heal() { c.net.heal() }
