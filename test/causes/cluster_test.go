package causes

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/server"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/resolve"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

const (
	clusterID = "c1"
	listState = 7
)

// cluster is a few agents without Raft and without a disk. Each has the real client, server, keyring and watcher. web1
// is the observer. The listed addresses are never dialed: agent.dial leads each to a socket of the test.
type cluster struct {
	t               testing.TB
	key             trust.Key
	agents          []*agent
	web1, db1, web2 *agent // web2 is nil in a cluster of two

	mu     sync.Mutex
	offset time.Duration // of all clocks from time.Now
	faults map[*agent]fault
	events []awa.Event // those of web1
	heard  func()      // is called for each answer to a ping of web1; may be nil
}

// fault is what is wrong with an agent. The zero fault is nothing.
type fault struct {
	socket   socket          // where connections to the agent end instead
	https    socket          // the website's port 443
	onlyFor  *agent          // if set, socket applies only to this caller
	errno    syscall.Errno   // fails the connections to the agent
	host     string          // replaces its address on the list
	key      *trust.Keyring  // replaces the key that it calls with
	keyless  bool            // it calls without a key
	answer   func(*awa.Self) // changes its ping answer
	callsAs  string          // the IP address from which it keeps calling web1
	isMute   bool            // it is outbound-only, and doesn't report
	isFrozen bool            // it has no agent, and its SSH no longer greets
	noLeader bool
	// seenAs changes what a sweep of web1 found, for a fault that sockets can't show. The events and the log lack it.
	seenAs func(*awa.NodeStatus)
}

// agent implements the part of server.Agent that pings, second opinions and doctor need.
type agent struct {
	server.Agent
	c       *cluster
	node    awa.Node
	keys    *trust.Keyring
	socket  socket
	names   *resolve.Names
	client  *api.Client
	watcher *watch.Monitor
	log     testaid.Log

	mu       sync.Mutex
	last     watch.Result
	instance int
}

// newCluster starts the named agents, the first of which must be web1 and db1.
func newCluster(t testing.TB, offset time.Duration, names ...string) *cluster {
	c := &cluster{t: t, key: trust.NewKey(), offset: offset, faults: map[*agent]fault{}}
	for i, name := range names {
		node := awa.Node{ID: uint64(i + 1), Name: name, Host: fmt.Sprint("127.0.0.", 11+i), Port: awa.DefaultPort,
			UID: fmt.Sprintf("%032x", i+1)}
		c.agents = append(c.agents, &agent{c: c, node: node})
	}
	c.web1, c.db1 = c.agents[0], c.agents[1]
	if len(names) > 2 {
		c.web2 = c.agents[2]
	}
	for _, a := range c.agents {
		a.start()
	}
	return c
}

func (a *agent) start() {
	c := a.c
	a.keys = a.keyring(c.key)
	a.names = resolve.NewNames(nil)
	c.t.Cleanup(a.names.Close)
	a.client = api.NewClient(api.ClientConfig{Dial: a.dial, Secure: a.secure, Names: a.names})
	a.watcher = watch.New(watch.Config{
		Pinger: a.client, OpinionClient: a.client, Agentless: a.probers(),
		Nodes: c.Nodes, Self: a.Self,
		Memory: noDisk{}, Clock: c.now, Heard: a.answered,
		Events: a.happened, Log: slog.New(slog.NewJSONHandler(&a.log, nil)),
		Await: func(context.Context, uint64) error { return context.DeadlineExceeded },
		Busy:  func() bool { return false },
	})
	if a.node.Name == shop {
		a.socket = c.workingWebsite()
	} else {
		a.socket = a.serve(a.keys)
	}
	c.t.Cleanup(a.client.Close)
}

func (a *agent) keyring(key trust.Key) *trust.Keyring {
	keys, err := trust.NewAgent([]trust.Key{key}, a.node.UID, a.node.Name)
	testaid.NoError(a.c.t, err)
	return keys
}

// serve answers on a new socket, and returns it. keys is nil for an agent without a key.
func (a *agent) serve(keys *trust.Keyring) socket {
	cfg := server.Config{Agent: a, Log: slog.New(slog.DiscardHandler), Secure: trust.PlainListener}
	if keys != nil {
		cfg.Secure, cfg.Role = keys.Listener, keys.RoleOf
	}
	return a.c.serve(server.NewServer(cfg))
}

// dial connects to the socket behind a listed address.
func (a *agent) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	i := slices.IndexFunc(a.c.agents, func(to *agent) bool { return to.node.Addr() == addr })
	if i < 0 {
		return nil, connectError(syscall.EHOSTUNREACH)
	}
	to := a.c.agents[i]
	switch f := to.fault(); {
	case f.errno != 0:
		return nil, connectError(f.errno)
	case f.socket != nil && (f.onlyFor == nil || f.onlyFor == a):
		return f.socket(ctx)
	}
	return to.socket(ctx)
}

func (a *agent) secure(ctx context.Context, conn net.Conn, addr, uid string) (net.Conn, error) {
	switch f := a.fault(); {
	case f.keyless:
		return conn, nil
	case f.key != nil:
		return f.key.Secure(ctx, conn, addr, uid)
	}
	return a.keys.Secure(ctx, conn, addr, uid)
}

func (a *agent) fault() fault {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	return a.c.faults[a]
}

// set replaces the fault of an agent, and closes the connections that were opened before.
func (a *agent) set(f fault) {
	a.c.mu.Lock()
	a.c.faults[a] = f
	a.c.mu.Unlock()
	for _, caller := range a.c.agents {
		caller.client.CloseIdle()
	}
}

func (a *agent) answered(awa.Node, awa.Self) {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	if a == a.c.web1 && a.c.heard != nil {
		a.c.heard()
	}
}

func (a *agent) happened(events []awa.Event) {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	if a == a.c.web1 {
		a.c.events = append(a.c.events, events...)
	}
}

// sweep pings all nodes, and keeps the result.
func (a *agent) sweep() { a.keep(a.watcher.SweepShared(listState, 0)) }

func (a *agent) keep(result watch.Result) {
	result.Nodes = slices.Clone(result.Nodes)
	for i, other := range a.c.agents {
		if change := other.fault().seenAs; change != nil && a == a.c.web1 {
			change(&result.Nodes[i])
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = result
}

// restart makes the agent answer as a new process.
func (a *agent) restart() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.instance++
}

// known returns the input for package diagnosis after the last sweep, as package daemon builds it.
func (a *agent) known() diagnosis.Agent {
	a.mu.Lock()
	last := a.last
	a.mu.Unlock()
	self, f := a.Self(), a.fault()
	st := awa.ClusterStatus{Cluster: clusterID, History: self.History, Agent: a.node.Name, State: listState,
		Isolated: last.Isolated, SweptAt: last.At, Took: last.Took, Nodes: last.Nodes}
	st.Answered = diagnosis.Answered(st)
	st.Voters = a.c.voters()
	known := diagnosis.Agent{UID: a.node.UID, HasKey: !f.keyless, Lag: last.Lag,
		Compare: func(awa.Self) awa.HealthCode { return "" }}
	switch {
	case f.noLeader:
		known.Leaderless = time.Minute
	case diagnosis.VotersOf(st).Spare() >= 0:
		st.Leader = a.c.web1.node.Name
	}
	for _, code := range self.Health {
		c := code.Condition(a.node.Name)
		if code == awa.SetAside {
			c.Since = self.SavedAt
		}
		if self.Disks[code] != "" {
			c = diagnosis.DiskCondition(code, a.node.Name, self.Vitals)
		}
		known.Found = append(known.Found, c)
	}
	known.Status = st
	return known
}

// Self implements server.Agent.
func (a *agent) Self() awa.Self {
	now := a.c.now()
	a.mu.Lock()
	instance := fmt.Sprint("i", a.instance)
	a.mu.Unlock()
	self := awa.Self{Name: a.node.Name, UID: a.node.UID, Instance: instance, Cluster: clusterID, State: listState,
		History: awa.History{Epoch: 1, ID: "0123456789abcdef"}, Version: awa.Version, Time: now.Unix(),
		TimeMS: now.UnixMilli(), Kinds: []awa.NodeKind{awa.KindHTTP}}
	if change := a.fault().answer; change != nil {
		change(&self)
	}
	return self
}

// Heard implements server.Agent.
func (a *agent) Heard(awa.Caller) {}

// Status implements server.Agent. web1 returns its last sweep, so that all outputs describe the same one.
func (a *agent) Status(awa.StatusQuery) (awa.ClusterStatus, error) {
	if a != a.c.web1 {
		a.sweep()
	}
	known := a.known()
	known.Status.Health = known.Conditions()
	return known.Status, nil
}

// Nodes implements server.Agent.
func (a *agent) Nodes() (awa.NodeSet, error) {
	return awa.NodeSet{Cluster: clusterID, History: a.Self().History, State: listState, Nodes: a.c.Nodes()}, nil
}

// Probe implements server.Agent.
func (a *agent) Probe(ctx context.Context, q awa.ProbeQuery) []awa.Opinion {
	return a.watcher.Probe(ctx, q)
}

// Nodes returns the node list.
func (c *cluster) Nodes() (all []awa.Node) {
	for _, a := range c.agents {
		n := a.node
		n.Host = cmp.Or(a.fault().host, n.Host)
		if n.Name == printer {
			n.UID = ""
			n = n.WithTCP([]awa.Port{n.Port})
		}
		if n.Name == shop || n.Name == blog {
			n = asWebsite(n)
		}
		all = append(all, n.WithOutboundOnly(n.Name == behindNAT))
	}
	return all
}

// printer is the name of the node that has no agent.
const printer = "printer"

// behindNAT is the name of the outbound-only server.
const behindNAT = "nat1"

// voters returns the first three agents, or web1 in a cluster of two.
func (c *cluster) voters() []string {
	if c.web2 == nil {
		return []string{"web1"}
	}
	return []string{"web1", "db1", "web2"}
}

func (c *cluster) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Add(c.offset).UTC()
}

func (c *cluster) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offset += d
}

// takeEvents returns the events of web1 since the last call.
func (c *cluster) takeEvents() []awa.Event {
	c.mu.Lock()
	defer c.mu.Unlock()
	events := c.events
	c.events = nil
	return events
}

// noDisk stores nothing. It stands in for the store of the watcher, the notifier, the event log and the page.
type noDisk struct{}

func (noDisk) ScanEvents(func(uint64) bool, func(*awa.Event)) error { return nil }

func (noDisk) EditLastEvents(uint64, func(uint64, *awa.Event)) error { return nil }

func (noDisk) Sightings() ([]awa.Sighting, error)             { return nil, nil }
func (noDisk) Remember([]awa.Sighting, []uint64) error        { return nil }
func (noDisk) Notified(string) ([]byte, error)                { return nil, nil }
func (noDisk) SaveNotified(string, []byte) error              { return nil }
func (noDisk) AppendEvents([]awa.Event, int, time.Time) error { return nil }
func (noDisk) Events(awa.EventQuery) (awa.EventSet, error)    { return awa.EventSet{}, nil }
func (noDisk) SaveWatched(time.Time) error                    { return nil }
func (noDisk) Watched() (time.Time, error)                    { return time.Time{}, nil }
func (noDisk) Meta() awa.Meta                                 { return awa.Meta{} }
func (noDisk) State() uint64                                  { return 0 }
func (noDisk) ClusterName() string                            { return "" }
func (noDisk) Nodes() []awa.Node                              { return nil }
func (noDisk) Changes(uint64, int) ([]awa.Change, error)      { return nil, nil }

// probers returns probers that remember nothing, because the test's clock jumps over the pause after a refusal.
func (a *agent) probers() probe.Table {
	cfg := probe.Config{Connect: a.client.StartConnect, Echo: noEcho}
	table := probe.NewTable(a.c.t.Context(), cfg)
	table[awa.KindTCP] = func(ctx context.Context, c probe.Call, done func(probe.Result)) {
		if a.c.agents[c.Node.ID-1].fault().isFrozen {
			go done(probe.Result{Err: &awa.PingError{Stage: awa.StageReply, Err: awa.ErrNoGreeting}})
			return
		}
		probe.NewTable(a.c.t.Context(), cfg)[awa.KindTCP](ctx, c, done)
	}
	table[awa.KindHTTP] = a.c.requestWebsite
	return table
}

// noEcho is the probe.Echo of an agent that may not ping, because every loopback address would answer.
func noEcho(_ context.Context, _ string, _ func(), done func(time.Duration, error)) {
	go done(0, &awa.PingError{Stage: awa.StageConnect, Err: awa.ErrCantPing})
}
