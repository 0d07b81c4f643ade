package watch_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
)

// lossyNet is a cluster of real Watchers and a ping node, on a simulated network that loses packets. Packets are resent
// after the times that Linux uses, and a connection whose ping fails is closed.
type lossyNet struct {
	*testing.T
	list     []awa.Node // the ping node is the last
	watchers []*watch.Watcher
	stops    []context.CancelFunc

	mu       sync.Mutex
	random   *rand.Rand
	loss     map[route]float64
	kept     map[route]int // idle connections
	states   []hostState
	findings []string // whatever a check or an event showed other than an online node
}

// route is the way from one node to another, by their indices.
type route struct{ from, to int }

// withLossyNet runs a test whose agents have pinged each other for a minute without loss.
func withLossyNet(t *testing.T, agents int, seed uint64, test func(n *lossyNet)) {
	synctest.Test(t, func(t *testing.T) {
		n := &lossyNet{T: t, list: nodes(agents + 1), random: rand.New(rand.NewPCG(seed, 0)), loss: map[route]float64{},
			kept: map[route]int{}, states: slices.Repeat([]hostState{hostUp}, agents+1)}
		n.list[agents].UID = ""
		n.list[agents] = n.list[agents].WithPing()
		for i := range agents {
			n.watchers = append(n.watchers, watch.New(lossyAgent{n, i}.config()))
		}
		var running sync.WaitGroup
		defer running.Wait()
		for _, w := range n.watchers {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			n.stops = append(n.stops, stop)
			running.Go(func() { w.Run(ctx) })
		}
		advance(time.Minute)
		test(n)
	})
}

// lose sets the share of lost packets on some routes.
func (n *lossyNet) lose(share float64, routes ...route) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range routes {
		n.loss[r] = share
	}
}

// into returns the routes to a node.
func (n *lossyNet) into(node int) (all []route) {
	for other := range n.list {
		if other != node {
			all = append(all, route{other, node})
		}
	}
	return all
}

// outOf returns the routes from a node.
func (n *lossyNet) outOf(node int) (all []route) {
	for _, r := range n.into(node) {
		all = append(all, r.back())
	}
	return all
}

func (n *lossyNet) around(node int) []route { return append(n.into(node), n.outOf(node)...) }

func (r route) back() route { return route{r.to, r.from} }

// end turns a node's server off, or kills its agent.
func (n *lossyNet) end(node int, state hostState) {
	if node < len(n.stops) {
		n.stops[node]()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.states[node] = state
}

// check returns a node's verdict from a live check at an agent.
func (n *lossyNet) check(agent, node int) awa.Verdict {
	return n.watchers[agent].SweepShared(0, 4*time.Second).Nodes[node].Verdict
}

// timeUntil returns how long it takes until a background check of the first agent gives a node the verdict.
func (n *lossyNet) timeUntil(node int, verdict awa.Verdict) time.Duration {
	began := time.Now()
	for n.watchers[0].Last().Nodes[node].Verdict != verdict && time.Since(began) < time.Hour {
		advance(100 * ms)
	}
	return time.Since(began)
}

// findingsDuring runs live checks at all agents for a while, and returns what they and the background checks found.
func (n *lossyNet) findingsDuring(span time.Duration) []string {
	n.mu.Lock()
	n.findings = nil
	n.mu.Unlock()
	for began := time.Now(); time.Since(began) < span; advance(30 * time.Second) {
		for i, w := range n.watchers {
			lossyAgent{n, i}.note(w.SweepShared(0, 4*time.Second))
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.findings)
}

// passes sends a packet, and reports whether it arrives.
func (n *lossyNet) passes(r route) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.states[r.to] != hostOff && n.random.Float64() >= n.loss[r]
}

// deliver resends a segment until it arrives on each of the routes in turn, with pauses that double.
func (n *lossyNet) deliver(ctx context.Context, routes ...route) error {
	for _, r := range routes {
		for pause := 204 * ms; !n.passes(r); pause *= 2 {
			if err := wait(ctx, pause); err != nil {
				return &awa.PingError{Stage: awa.StageReply, Err: err}
			}
		}
	}
	return nil
}

// exchange sends a request and gets its answer, over a kept connection or a new one. If that is a sample and sample is not
// nil, it calls sample.
func (n *lossyNet) exchange(ctx context.Context, r route, fresh bool, sample func(lost bool)) error {
	n.mu.Lock()
	isClosed := n.states[r.to] == hostClosed
	isKept := !fresh && !isClosed && n.kept[r] > 0
	if isKept {
		n.kept[r]--
	}
	n.mu.Unlock()
	if !isKept {
		for !n.passes(r) || !n.passes(r.back()) {
			if err := wait(ctx, time.Second+ms); err != nil {
				return silence(err)
			}
		}
		if isClosed {
			return silence(syscall.ECONNREFUSED)
		}
		if err := n.deliver(ctx, r, r.back()); err != nil { // the TLS handshake
			return err
		}
	}
	sent := time.Now()
	if err := n.deliver(ctx, r); err != nil {
		return err
	}
	lost := time.Since(sent) > 0
	if err := n.deliver(ctx, r.back()); err != nil {
		return err
	}
	if isKept && sample != nil {
		sample(lost)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.kept[r] = 1
	return nil
}

// lossyAgent connects a Watcher to a lossyNet.
type lossyAgent struct {
	net   *lossyNet
	index int
}

func (a lossyAgent) config() watch.Config {
	cfg := baseConfig()
	cfg.Pinger = a
	cfg.Sampler = a
	cfg.Prober = a
	cfg.Agentless = probe.NewTable(a.net.Context(), probe.Config{Echo: a.echo})
	cfg.Nodes = func() []awa.Node { return a.net.list }
	cfg.Self = a.self
	cfg.Swept = a.note
	return cfg
}

func (a lossyAgent) self() awa.Self {
	self := selfOf(a.net.list[a.index])
	self.Ping = true
	self.Sees = a.net.watchers[a.index].Rumors().Sees
	self.Loss, self.Echoes = a.net.watchers[a.index].Loss()
	return self
}

// note records the findings of a check.
func (a lossyAgent) note(r watch.Result) {
	notReached := a.net.watchers[a.index].NotReached()
	a.net.mu.Lock()
	defer a.net.mu.Unlock()
	add := func(finding string) {
		a.net.findings = append(a.net.findings, fmt.Sprintf("n%d at %s: %s", a.index+1, r.At.Format("15:04:05"), finding))
	}
	for _, st := range r.Nodes {
		if st.Verdict != awa.Online {
			add(st.Node.Name + " is " + statusText(st))
		}
		if st.Flapping > 0 {
			add(st.Node.Name + " is flapping")
		}
	}
	if notReached.Of > 0 {
		add("not reached")
	}
}

func (a lossyAgent) routeTo(addr string) route {
	return route{a.index, slices.IndexFunc(a.net.list, func(n awa.Node) bool { return n.Addr() == addr })}
}

// StartPing implements watch.Starter.
func (a lossyAgent) StartPing(ctx context.Context, addr string, fresh bool, done func(awa.Self, error)) {
	go func() {
		r := a.routeTo(addr)
		err := a.net.exchange(ctx, r, fresh, nil)
		done(lossyAgent{a.net, r.to}.self(), err)
	}()
}

// StartSample implements watch.Sampler.
func (a lossyAgent) StartSample(ctx context.Context, addr string, report awa.LossReport, sample func(lost bool),
	done func(awa.Self, error)) {
	go func() {
		r := a.routeTo(addr)
		err := a.net.exchange(ctx, r, false, sample)
		if err == nil {
			a.net.watchers[r.to].Called(awa.Caller{UID: a.net.list[a.index].UID, Loss: report})
		}
		done(lossyAgent{a.net, r.to}.self(), err)
	}()
}

// Opinions implements watch.Prober.
func (a lossyAgent) Opinions(ctx context.Context, addr string, q awa.ProbeQuery) ([]awa.Opinion, error) {
	r := a.routeTo(addr)
	if err := a.net.exchange(ctx, r, false, nil); err != nil {
		return nil, err
	}
	opinions := a.net.watchers[r.to].Probe(ctx, q)
	return opinions, ctx.Err()
}

// echo is a probe.Echo. It loses no replies, because one ping a second can't tell more than 50 % loss from death.
func (a lossyAgent) echo(ctx context.Context, host string, sent func(), done func(time.Duration, error)) {
	go func() {
		sent()
		r := a.routeTo(awa.Node{Host: host, Port: awa.DefaultPort}.Addr())
		if a.net.passes(r) {
			done(ms, nil)
			return
		}
		<-ctx.Done()
		done(0, silence(ctx.Err()))
	}()
}
