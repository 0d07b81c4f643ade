package watch_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
)

// hostState is the truth about a server without an agent.
type hostState string

const (
	hostUp     hostState = "up"
	hostOff    hostState = "off"
	hostClosed hostState = "closed" // it is up, and its port isn't
)

// site is a cluster of real Watchers and probers, and one server without an agent, on a simulated network and clock.
type site struct {
	*testing.T
	host        awa.Node
	agents      []*siteAgent
	answersPing bool
	rtt         time.Duration // to the host

	mu       sync.Mutex
	state    hostState
	arrivals []arrival   // the connection attempts that the host got
	events   []awa.Event // about the host, from all agents
}

type arrival struct {
	at   time.Time
	from *siteAgent
}

type siteAgent struct {
	site       *site
	node       awa.Node
	blind      bool // it has no route to the host
	cantPing   bool
	lacksFiles atomic.Bool          // it has no descriptor for a probe
	connects   atomic.Int64         // how many connections to the host it began
	swept      func(awa.NodeStatus) // gets the host's status from each background sweep

	watcher *watch.Watcher // nil while it is dead; site.mu guards it
	stop    func()
	sent    int // packets to the host; site.mu guards it
}

// newSite returns a site whose agents don't run yet.
func newSite(t *testing.T, agents int) *site {
	all := nodes(agents + 1)
	s := &site{T: t, host: all[agents], state: hostUp, rtt: time.Millisecond}
	s.host.UID = ""
	s.host = s.host.WithTCP([]awa.Port{22})
	for _, n := range all[:agents] {
		s.agents = append(s.agents, &siteAgent{site: s, node: n, swept: func(awa.NodeStatus) {}})
	}
	t.Cleanup(func() {
		for _, a := range s.running() {
			a.kill()
		}
	})
	return s
}

func (s *site) list() (all []awa.Node) {
	for _, a := range s.agents {
		all = append(all, a.node)
	}
	return append(all, s.host)
}

func (s *site) startAll() {
	for _, a := range s.agents {
		a.install()
	}
	for _, a := range s.agents {
		a.run()
	}
}

func (s *site) running() []*siteAgent {
	return slices.DeleteFunc(slices.Clone(s.agents), func(a *siteAgent) bool { return a.alive() == nil })
}

func (s *site) setHostState(state hostState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = state
}

func (s *site) recordEvents(events []awa.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range events {
		if e.NodeID == s.host.ID {
			s.events = append(s.events, e)
		}
	}
}

// arrivalsSince returns the attempts that the host has got since a time.
func (s *site) arrivalsSince(since time.Time) []arrival {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.arrivals), func(a arrival) bool { return !a.at.After(since) })
}

func (a *siteAgent) alive() *watch.Watcher {
	a.site.mu.Lock()
	defer a.site.mu.Unlock()
	return a.watcher
}

func (a *siteAgent) self() awa.Self {
	self := selfOf(a.node)
	self.TCP, self.Ping, self.CantPing = true, true, a.cantPing
	if w := a.alive(); w != nil {
		self.Sees = w.Rumors().Sees
	}
	return self
}

// install makes a new Watcher for the agent, which answers but doesn't sweep yet.
func (a *siteAgent) install() {
	life, cancel := context.WithCancel(a.site.Context())
	cfg := baseConfig()
	cfg.Pinger, cfg.Prober, cfg.Nodes, cfg.Self = a, a, a.site.list, a.self
	cfg.Agentless = probe.NewTable(life, probe.Config{Connect: a.connect, Echo: a.echo})
	cfg.Events = a.site.recordEvents
	cfg.Swept = func(r watch.Result) { a.swept(r.Nodes[len(r.Nodes)-1]) }
	a.stop = cancel
	a.site.mu.Lock()
	defer a.site.mu.Unlock()
	a.watcher = watch.New(cfg)
}

func (a *siteAgent) run() {
	ctx, cancel := context.WithCancel(a.site.Context())
	var running sync.WaitGroup
	w, stopProbes := a.alive(), a.stop
	running.Go(func() { w.Run(ctx) })
	a.stop = func() {
		cancel()
		running.Wait()
		stopProbes()
	}
}

// kill makes the agent silent.
func (a *siteAgent) kill() {
	a.stop()
	a.site.mu.Lock()
	defer a.site.mu.Unlock()
	a.watcher = nil
}

// check returns the host's status from a live check with check_awa's default time.
func (a *siteAgent) check() awa.NodeStatus {
	r := a.alive().SweepShared(0, 4*time.Second)
	return r.Nodes[len(r.Nodes)-1]
}

// call returns the running agent at addr, or fails when ctx ends.
func (a *siteAgent) call(ctx context.Context, addr string) (*siteAgent, *watch.Watcher, error) {
	for _, other := range a.site.agents {
		if w := other.alive(); w != nil && other.node.Addr() == addr {
			return other, w, silence(wait(ctx, time.Millisecond))
		}
	}
	<-ctx.Done()
	return nil, nil, silence(ctx.Err())
}

func silence(err error) error {
	if err == nil {
		return nil
	}
	return &awa.PingError{Stage: awa.StageConnect, Err: err}
}

// StartPing implements watch.Starter.
func (a *siteAgent) StartPing(ctx context.Context, addr string, _ bool, done func(awa.Self, error)) {
	go func() {
		other, _, err := a.call(ctx, addr)
		if err != nil {
			done(awa.Self{}, err)
			return
		}
		done(other.self(), nil)
	}()
}

// Opinions implements watch.Prober.
func (a *siteAgent) Opinions(ctx context.Context, addr string, q awa.ProbeQuery) ([]awa.Opinion, error) {
	_, w, err := a.call(ctx, addr)
	if err != nil {
		return nil, err
	}
	answer := make(chan []awa.Opinion, 1)
	go func() { answer <- w.Probe(a.site.Context(), q) }()
	select {
	case opinions := <-answer:
		return opinions, awa.CheckOpinions(opinions, q.Nodes)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// send sends a packet to the host, and returns the state in which it finds it.
func (a *siteAgent) send(isSYN bool) hostState {
	s := a.site
	s.mu.Lock()
	defer s.mu.Unlock()
	a.sent++
	if a.blind || s.state == hostOff {
		return hostOff
	}
	if isSYN {
		s.arrivals = append(s.arrivals, arrival{time.Now(), a})
	}
	return s.state
}

// connect is a probe.Connect. Like a kernel, it repeats its SYN every second.
func (a *siteAgent) connect(ctx context.Context, _ string, _ []awa.Port, done func(error)) {
	a.connects.Add(1)
	go func() {
		if a.lacksFiles.Load() {
			done(silence(awa.ErrShortage))
			return
		}
		state := a.send(true)
		for state == hostOff && wait(ctx, time.Second) == nil && ctx.Err() == nil {
			state = a.send(true)
		}
		err := errors.Join(ctx.Err(), wait(ctx, a.site.rtt))
		if err == nil && state == hostClosed {
			err = syscall.ECONNREFUSED
		}
		done(silence(err))
	}()
}

// echo is a probe.Echo. The servers of dead agents don't answer.
func (a *siteAgent) echo(ctx context.Context, host string, sent func(), done func(time.Duration, error)) {
	go func() {
		if a.cantPing {
			done(0, silence(awa.ErrCantPing))
			return
		}
		sent()
		if host != a.site.host.Host || a.send(false) == hostOff || !a.site.answersPing {
			<-ctx.Done()
			done(0, silence(ctx.Err()))
			return
		}
		done(a.site.rtt, silence(wait(ctx, a.site.rtt)))
	}()
}
