package notify

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// world is a cluster on a simulated clock. Its agents have the real watcher, diagnosis and notifiers. The network, the
// node list and the election of a leader are simulated.
type world struct {
	t        *testing.T
	began    time.Time
	servers  []*server // agents first; the index is the node's id minus one
	services []*service

	mu          sync.Mutex // guards the fields of the world, its servers and its services that change
	clusterName string
	leader      *server
	leaderless  time.Time // when the cluster lost its leader
	blocked     map[path]bool
	journal     []string
	// everySecond is called with mu held.
	everySecond func()
}

// path is the direction of a connection.
type path struct{ from, to *server }

// server is a node with or without an agent.
type server struct {
	node     awa.Node
	hasAgent bool
	listed   bool
	powered  bool
	linked   bool
	running  bool // its agent, or the service on its port
	hung     bool
	boots    int
	check    awa.CheckState // "" for none
	diskFull bool
	skew     time.Duration
	symptom  awa.Cause // see setSymptom

	// notesCrashes is set if its agent reports unexpected reboots, which released agents don't. ranAt is when that agent
	// last ran unless it was stopped, and ranIn the boot in which it did.
	notesCrashes bool
	ranAt        time.Time
	ranIn        int
	lastCrash    *awa.Crash // not modified
	loss         loss

	channels []*service
	disk     *disk
	agent    *agent // the latest process
}

// agent is a process of awa-agent.
type agent struct {
	instance   string
	started    time.Time
	watcher    *watch.Watcher
	dispatcher *Dispatcher
	halt       func() // stops its goroutines, and waits for them
	// findings are those of its latest sweep.
	findings []diagnosis.Finding
}

// withWorld runs a test with the agents n1, n2 and so on, and the nodes t1, t2 and so on without an agent. Nothing runs
// before world.begin.
func withWorld(t *testing.T, agents, agentless int, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, began: time.Now(), blocked: map[path]bool{}, everySecond: func() {}}
		for i := range agents + agentless {
			s := &server{hasAgent: i < agents, listed: true, powered: true, linked: true, running: i >= agents, disk: &disk{}}
			s.node = awa.Node{ID: uint64(i + 1), Name: fmt.Sprint("n", i+1), Host: fmt.Sprintf("10.0.%d.%d", i/200, i%200+1),
				Port: awa.DefaultPort}
			if s.hasAgent {
				s.node.UID = fmt.Sprint("uid", i+1)
			} else {
				s.node.Name, s.node.Port = fmt.Sprint("t", i+1-agents), 22
				s.node = s.node.WithTCP([]awa.Port{22})
			}
			w.servers = append(w.servers, s)
		}
		defer func() {
			for _, s := range w.agents() {
				w.halt(s)
			}
			if t.Failed() {
				t.Log("what happened:\n" + strings.Join(w.journal, "\n"))
			}
		}()
		test(w)
	})
}

// begin starts all agents, and waits until they have pinged each other.
func (w *world) begin() {
	w.leader = w.servers[0]
	for _, s := range w.agents() {
		w.install(s)
	}
	for _, s := range w.agents() {
		s.agent.run()
	}
	w.advance(15 * time.Second)
}

func (w *world) agents() []*server {
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return !s.hasAgent })
}

func (w *world) named(name string) *server {
	return w.servers[slices.IndexFunc(w.servers, func(s *server) bool { return s.node.Name == name })]
}

// voters returns the first 1, 3 or 5 agents.
func (w *world) voters() []*server {
	all := w.agents()
	return all[:min(5, len(all)-(len(all)+1)%2)]
}

// logf adds a line to the journal. The caller holds w.mu.
func (w *world) logf(format string, args ...any) {
	w.journal = append(w.journal, fmt.Sprintf("%6.1f ", time.Since(w.began).Seconds())+fmt.Sprintf(format, args...))
}

// change applies a change under the lock, and adds it to the journal.
func (w *world) change(what string, change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logf("%s", what)
	change()
}

// advance lets whole seconds of simulated time pass.
func (w *world) advance(d time.Duration) {
	for range d / time.Second {
		w.mu.Lock()
		w.elect()
		w.noteRunning()
		w.everySecond()
		w.mu.Unlock()
		<-time.After(time.Second)
	}
}

// elect replaces a leader that has no majority, two seconds later. The caller holds w.mu.
func (w *world) elect() {
	hasMajority := func(s *server) bool {
		votes := 0
		for _, v := range w.voters() {
			if s.works() && w.answers(s, v) {
				votes++
			}
		}
		return votes >= diagnosis.Majority(len(w.voters()))
	}
	if w.leader != nil && !hasMajority(w.leader) {
		w.leader, w.leaderless = nil, time.Now()
	}
	if w.leader != nil || time.Since(w.leaderless) < 2*time.Second {
		return
	}
	for _, s := range slices.Backward(w.voters()) { // the last one, so that the leader is not the agent with the lowest id
		if w.leader == nil && hasMajority(s) {
			w.leader = s
			w.logf("%s leads", s.node.Name)
		}
	}
}

func (s *server) works() bool { return s.powered && s.running && !s.hung }

// reaches reports whether packets get from one server to another and back. The caller holds w.mu.
func (w *world) reaches(from, to *server) bool {
	return from == to || from.powered && from.linked && to.powered && to.linked && !w.blocked[path{from, to}]
}

// answers reports whether to answers a ping of from. The caller holds w.mu.
func (w *world) answers(from, to *server) bool { return w.reaches(from, to) && to.works() }

// start starts the agent of a server, or its service.
func (w *world) start(s *server) {
	if !s.hasAgent {
		w.change(s.node.Name+" starts", func() { s.running = true })
		return
	}
	w.install(s)
	s.agent.run()
}

// install makes a new agent on a server, which answers but doesn't sweep yet.
func (w *world) install(s *server) {
	a := &agent{instance: fmt.Sprint("i", time.Now().UnixNano()), started: time.Now()}
	log, net := slog.New(slog.DiscardHandler), network{w, s, a}
	a.dispatcher = NewDispatcher(Agent{UID: s.node.UID, Store: s.disk, Fetch: net.fetch, Clock: time.Now, Log: log})
	var channels []Channel
	for _, c := range s.channels {
		channels = append(channels, Channel{c.name, link{w, s, c}, c.options.after, c.options.repeat, c.options.routes, c.isScript})
	}
	a.dispatcher.SetChannels(channels)
	a.watcher = watch.New(watch.Config{
		Pinger: net, Prober: net, Agentless: probe.Table{awa.KindTCP: net.connect},
		Nodes: w.list, Memory: s.disk, Clock: time.Now, Log: log,
		Self:   func() awa.Self { return w.self(s, a) },
		Await:  func(context.Context, uint64) error { return nil },
		Heard:  func(awa.Node, awa.Self) {},
		Always: func() []string { return nil },
		Busy:   func() bool { return false },
		Events: a.dispatcher.Add,
		Swept:  func(r watch.Result) { w.swept(s, a, r) },
	})
	w.change(s.node.Name+" starts", func() {
		s.running = true
		s.hung = false
		s.agent = a
		s.noteStart()
	})
}

// run starts the agent's goroutines.
func (a *agent) run() {
	ctx, cancel := context.WithCancel(context.Background())
	var parts sync.WaitGroup
	parts.Go(func() { a.watcher.Run(ctx) })
	parts.Go(func() { a.dispatcher.Run(ctx) })
	a.halt = func() {
		cancel()
		parts.Wait()
	}
}

func (w *world) halt(s *server) {
	if s.agent != nil {
		s.agent.halt()
	}
}

func (w *world) kill(s *server) {
	w.change(s.node.Name+" is killed", func() { s.running, s.hung = false, false })
	w.halt(s)
}

func (w *world) hang(s *server) {
	w.change(s.node.Name+" hangs", func() { s.hung = true })
	w.halt(s)
}

func (w *world) resume(s *server) {
	w.change(s.node.Name+" resumes", func() { s.hung = false })
	s.agent.run()
}

func (w *world) powerOff(s *server) {
	w.change(s.node.Name+" loses power", func() { s.powered, s.running, s.hung = false, false, false })
	w.halt(s)
}

func (w *world) powerOn(s *server) {
	w.change(s.node.Name+" boots", func() { s.powered, s.boots = true, s.boots+1 })
	w.start(s)
}

// stop stops an agent, which says goodbye to the agents that it reaches. It returns those agents.
func (w *world) stop(s *server, why awa.StopReason) (told []*server) {
	w.change(fmt.Sprintf("%s says goodbye (%s)", s.node.Name, string(why)), func() {
		told = slices.DeleteFunc(w.agents(), func(o *server) bool { return o == s || !w.answers(s, o) })
	})
	for _, o := range told {
		o.agent.watcher.Goodbye(s.node.UID, s.agent.instance, why)
	}
	w.kill(s)
	w.change(s.node.Name+" has stopped cleanly", func() { s.ranAt = time.Time{} })
	return told
}

func (w *world) setLink(s *server, up bool) {
	w.change(fmt.Sprintf("the link of %s is up: %v", s.node.Name, up), func() { s.linked = up })
}

// block drops, or lets through again, the connections that one server opens to another.
func (w *world) block(from, to *server, blocked bool) {
	w.change(fmt.Sprintf("the path from %s to %s is blocked: %v", from.node.Name, to.node.Name, blocked), func() {
		w.blocked[path{from, to}] = blocked
	})
}

func (w *world) setCheck(s *server, state awa.CheckState) {
	w.change(fmt.Sprintf("the check of %s is %s", s.node.Name, state), func() { s.check = state })
}

// maintain puts a node under maintenance for a time, or ends that if it is 0.
func (w *world) maintain(s *server, d time.Duration) {
	w.change(fmt.Sprintf("%s is under maintenance for %v", s.node.Name, d), func() {
		s.node.Maintenance = time.Now().Add(d).UTC().Format(time.RFC3339)
	})
}

func (w *world) list() (all []awa.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.servers {
		if s.listed {
			all = append(all, s.node)
		}
	}
	return all
}

// leaderOf returns the leader that an agent knows, or nil. The caller holds w.mu.
func (w *world) leaderOf(s *server) *server {
	if w.leader == nil || !w.answers(s, w.leader) && !w.answers(w.leader, s) {
		return nil
	}
	return w.leader
}

// self returns an agent's answer to a ping.
func (w *world) self(s *server, a *agent) awa.Self {
	w.mu.Lock()
	now := time.Now().Add(s.skew)
	self := awa.Self{Name: s.node.Name, UID: s.node.UID, Cluster: "c", Instance: a.instance, Boot: fmt.Sprint("boot", s.boots),
		Time: now.Unix(), TimeMS: now.UnixMilli(), Started: a.started.Add(s.skew).Unix(), TCP: true, Ping: true,
		Crash: s.lastCrash}
	if leader := w.leaderOf(s); leader != nil {
		self.Leader = leader.node.UID
	}
	if s.check != "" {
		self.Checks = []awa.CheckResult{{Name: "raid", State: s.check, Text: "md0 is " + string(s.check)}}
	}
	if s.diskFull {
		self.Health = append(self.Health, awa.DiskFull)
	}
	w.mu.Unlock()
	self.Sees = a.watcher.Rumors().Sees
	if a.watcher.NotReached().Of > 0 {
		self.Health = append(self.Health, awa.NotReached)
	}
	a.dispatcher.Describe(&self)
	return self
}

// swept diagnoses a background sweep, and passes it to the dispatcher.
func (w *world) swept(s *server, a *agent, r watch.Result) {
	r = r.Current(w.list())
	known := diagnosis.Agent{UID: s.node.UID, HasKey: true, NotReached: a.watcher.NotReached(),
		Compare: func(awa.Self) awa.HealthCode { return "" }}
	w.mu.Lock()
	st := awa.ClusterStatus{Cluster: "c", ClusterName: w.clusterName, Agent: s.node.Name, Isolated: r.Isolated, SweptAt: r.At,
		Nodes: w.withLoss(w.withSymptoms(r.Nodes))}
	if leader := w.leaderOf(s); leader != nil {
		st.Leader = leader.node.Name
	}
	for _, v := range w.voters() {
		st.Voters = append(st.Voters, v.node.Name)
	}
	if s.diskFull {
		known.Found = append(known.Found, awa.DiskFull.Condition(st.Agent))
	}
	w.mu.Unlock()
	if a.dispatcher.Trouble() != "" {
		known.Found = append(known.Found, awa.NotNotified.Condition(st.Agent))
	}
	known.Status = st
	st.Health = known.Facts()
	findings := diagnosis.Diagnose(st, time.Now().UTC())
	w.mu.Lock()
	a.findings = findings
	w.mu.Unlock()
	a.dispatcher.Swept(Sweep{Status: st, Findings: findings, Interval: awa.DefaultWatch})
}

// network is the network as one agent sees it.
type network struct {
	w     *world
	from  *server
	agent *agent
}

// call returns the server at a host, and its agent, once that has got the request. It fails as a real call would.
func (n network) call(ctx context.Context, host string) (*server, *agent, error) {
	w := n.w
	w.mu.Lock()
	to := w.servers[slices.IndexFunc(w.servers, func(s *server) bool { return s.node.Host == host })]
	reached, running, hung, called := w.reaches(n.from, to), to.running, to.hung, to.agent
	caller := awa.Caller{UID: n.from.node.UID, Addr: n.from.node.Addr(), IP: n.from.node.Host, Instance: n.agent.instance}
	w.mu.Unlock()
	stage := awa.StageConnect
	switch {
	case !reached:
	case !running:
		return nil, nil, &awa.PingError{Stage: awa.StageConnect, Err: syscall.ECONNREFUSED}
	case hung:
		stage = awa.StageReply
	case to.hasAgent:
		called.watcher.Called(caller)
		return to, called, nil
	default:
		return to, nil, nil
	}
	<-ctx.Done()
	return nil, nil, &awa.PingError{Stage: stage, Err: ctx.Err()}
}

func hostOf(addr string) string { return addr[:strings.LastIndex(addr, ":")] }

// StartPing implements watch.Starter.
func (n network) StartPing(ctx context.Context, addr string, _ bool, done func(awa.Self, error)) {
	go func() {
		to, called, err := n.call(ctx, hostOf(addr))
		if err != nil {
			done(awa.Self{}, err)
			return
		}
		done(n.w.self(to, called), nil)
	}()
}

func (n network) connect(ctx context.Context, node awa.Node, done func(probe.Result)) {
	go func() {
		_, _, err := n.call(ctx, node.Host)
		done(probe.Result{Err: err})
	}()
}

// Probe implements watch.Prober.
func (n network) Probe(ctx context.Context, addr string, ids []uint64, within time.Duration) ([]awa.Opinion, error) {
	_, called, err := n.call(ctx, hostOf(addr))
	if err != nil {
		return nil, err
	}
	return called.watcher.Probe(ctx, ids, within), nil
}

func (n network) fetch(ctx context.Context, addr, channel string) ([]byte, error) {
	_, called, err := n.call(ctx, hostOf(addr))
	if err != nil {
		return nil, err
	}
	ledger, ok := called.dispatcher.Sent(channel)
	if !ok {
		return nil, awa.ErrBadInput
	}
	return ledger, nil
}

// disk is what an agent stores.
type disk struct {
	mu        sync.Mutex
	values    map[string][]byte
	sightings map[uint64]awa.Sighting
}

// Notified implements Memory.
func (d *disk) Notified(key string) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.values[key], nil
}

// SaveNotified implements Memory.
func (d *disk) SaveNotified(key string, b []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.values == nil {
		d.values = map[string][]byte{}
	}
	d.values[key] = b
	return nil
}

// Sightings implements watch.Memory.
func (d *disk) Sightings() ([]awa.Sighting, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Values(d.sightings)), nil
}

// Remember implements watch.Memory.
func (d *disk) Remember(seen []awa.Sighting, gone []uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.sightings == nil {
		d.sightings = map[uint64]awa.Sighting{}
	}
	for _, s := range seen {
		d.sightings[s.ID] = s
	}
	for _, id := range gone {
		delete(d.sightings, id)
	}
	return nil
}
