//go:build simulation

package watch_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
	"are-we-alive/test/support/testaid"
)

// Simulations run a cluster of real Watchers on an in-memory network and a simulated clock (`make simulation`).
//
//   - AWA_TEST_AGENTS is a comma-separated list of cluster sizes.
//   - AWA_TEST_WATCHERS is how many agents are real, if memory is too small for all. Models stand in for the rest.
//   - AWA_TEST_LOSS is how long the packet loss lasts.
//   - AWA_TEST_ONLY selects the simulations whose names contain it.

// world is the simulated network.
type world struct {
	list     []awa.Node
	agents   []*member
	watchers int                       // how many agents are real; they come first
	indices  map[string]int            // by address
	cut      atomic.Pointer[time.Time] // when the network was partitioned; nil before that
	loss     float64                   // the probability that an attempt is lost
	wrong    atomic.Int64              // offline verdicts on agents that are alive and connected
}

// member is one agent.
type member struct {
	*world
	i         int
	watcher   *watch.Monitor // nil for a model
	model     model          // what it would miss and hear; real agents have one too
	dead      atomic.Bool
	changedAt atomic.Pointer[time.Time] // when it last died or returned; nil if never
	unsteady  atomic.Bool               // others may not know yet that it is back
	side      atomic.Int64              // agents on different sides don't reach each other

	mu      sync.Mutex
	away    map[uint64]time.Time // the nodes that it sees as away, and since when
	fastest float64              // pings a second, over a sweep and the pause after it
	swept   time.Time            // when the last sweep began
	pinged  int                  // nodes, in that sweep
}

// newWorld returns a world of n agents. The first watchers of them are real, and the rest are models.
func newWorld(n, watchers int) *world {
	w := &world{list: nodes(n), watchers: watchers, indices: map[string]int{}}
	for i, node := range w.list {
		w.indices[node.Addr()] = i
		w.agents = append(w.agents, w.newMember(i, i >= watchers))
	}
	return w
}

func (w *world) newMember(i int, model bool) *member {
	m := &member{world: w, i: i, away: map[uint64]time.Time{}}
	m.model = m.newModel()
	if model {
		return m
	}
	cfg := baseConfig()
	cfg.Pinger, cfg.OpinionClient, cfg.Self, cfg.Swept, cfg.Watch = m, m, m.self, m.recordSweep, sweepInterval()
	cfg.Nodes = func() []awa.Node { return w.list }
	m.watcher = watch.New(cfg)
	return m
}

func (m *member) self() awa.Self {
	s := selfOf(m.list[m.i])
	says := m.modelRumors
	if m.watcher != nil {
		says = m.watcher.Rumors
	}
	r := says()
	s.Sees, s.Ailing, s.Hears = r.Sees, r.Ailing, r.Hears
	return s
}

// model stands in for a Monitor, and gives the same ping answers without pinging. It computes the nodes that it misses and
// hears of from the times at which it would have swept. It copies the results of extra pings from a real Monitor.
type model struct {
	phase time.Duration // of its sweeps
	share func() []*member

	mu     sync.Mutex
	began  time.Time // the start of the sweep that produced rumors
	rumors watch.Rumors
}

const (
	// modelEvery is the time between two sweeps that make all extra pings.
	modelEvery = 3000 * time.Millisecond
	// modelFirst is how long a sweep's first pings take if a node is silent. Other agents learn of the node after that.
	modelFirst = awa.DefaultPingTimeout
)

func (m *member) newModel() model {
	return model{phase: rand.N(modelEvery), share: sync.OnceValue(func() (all []*member) {
		of := awa.WatchShareOf(m.list[m.i].UID, len(m.list))
		for _, other := range m.agents {
			if of.Has(m.list[other.i].ID) {
				all = append(all, other)
			}
		}
		return all
	})}
}

// lastSweep returns when the model's last sweep before a given time began.
func (o *model) lastSweep(before time.Time) time.Time {
	return before.Add(-o.phase).Truncate(modelEvery).Add(o.phase)
}

// missed returns the nodes in a model's share that it has found missing by a given time.
func (m *member) missed(by time.Time) []uint64 {
	ids, looked := []uint64{}, m.model.lastSweep(by.Add(-modelFirst))
	for _, other := range m.model.share() {
		if !m.reached(other, looked) {
			ids = append(ids, m.list[other.i].ID)
		}
	}
	return ids
}

// heard returns the nodes that are missed by at least two of the agents that a model pings at a given time.
func (m *member) heard(at time.Time) awa.IDSet {
	misses, many := make([]int, len(m.list)+1), 0
	ask := func(other *member) {
		if m.reached(other, at) {
			for _, id := range other.missed(at) {
				misses[id]++
				if misses[id] == 2 {
					many++
				}
			}
		}
	}
	for _, other := range m.model.share() {
		ask(other)
	}
	for range len(m.missed(at)) {
		ask(m.agents[rand.IntN(len(m.agents))])
	}
	if many <= 40 {
		return nil
	}
	return awa.NewIDSet(func(yield func(uint64) bool) {
		for id, n := range misses {
			if n >= 2 && !yield(uint64(id)) {
				return
			}
		}
	})
}

// modelRumors returns the rumors in a model's ping answer.
func (m *member) modelRumors() watch.Rumors {
	o, now := &m.model, time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	if began := o.lastSweep(now.Add(-modelFirst)); !began.Equal(o.began) {
		o.began, o.rumors = began, watch.Rumors{Sees: m.missed(now)}
		if len(o.rumors.Sees) > 0 {
			o.rumors.Hears = m.heard(began)
		}
	}
	r := o.rumors
	if original := m.original(); original != nil {
		share := awa.WatchShareOf(m.list[original.i].UID, len(m.list))
		for _, id := range original.watcher.Rumors().Sees {
			if !share.Has(id) && !slices.Contains(r.Sees, id) {
				r.Sees = append(slices.Clip(r.Sees), id)
			}
		}
		slices.Sort(r.Sees)
	}
	return r
}

// reached reports whether this agent could reach another one at a given time.
func (m *member) reached(other *member, at time.Time) bool {
	dead, turned, cut := other.dead.Load(), other.changedAt.Load(), m.cut.Load()
	if turned != nil && turned.After(at) {
		dead = !dead
	}
	return !dead && (cut == nil || cut.After(at) || other.side.Load() == m.side.Load())
}

// original returns the real agent that a model copies, or nil if none is on its side of the partition.
func (m *member) original() *member {
	for i := range min(m.watchers, 20) {
		if like := m.agents[(m.i+i)%m.watchers]; m.reaches(like) {
			return like
		}
	}
	return nil
}

// setDead kills an agent, or brings it back.
func (m *member) setDead(dead bool) {
	now := time.Now()
	m.changedAt.Store(&now)
	m.dead.Store(dead)
}

// opinions returns a model's second opinions. If a node is silent, that takes the whole time limit.
func (m *member) opinions(ctx context.Context, ids []uint64, within time.Duration) (all []awa.Opinion) {
	for _, id := range ids {
		o := awa.Opinion{ID: id, Verdict: awa.Online, RTT: time.Millisecond}
		if !m.reaches(m.agents[id-1]) {
			o = awa.Opinion{ID: id, Verdict: awa.Offline, Stage: awa.StageConnect, Error: "no answer"}
		}
		all = append(all, o)
	}
	if slices.ContainsFunc(all, func(o awa.Opinion) bool { return o.Verdict != awa.Online }) {
		wait(ctx, within)
	}
	return all
}

func (m *member) recordSweep(l watch.Result) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !m.swept.IsZero() {
		m.fastest = max(m.fastest, float64(m.pinged)/l.At.Sub(m.swept).Seconds())
	}
	m.swept, m.pinged = l.At, l.Pinged
	if m.dead.Load() || m.unsteady.Load() { // it would see healthy agents as away
		return
	}
	for _, n := range l.Nodes {
		if n.Verdict == awa.Online {
			delete(m.away, n.Node.ID)
			continue
		}
		if _, ok := m.away[n.Node.ID]; !ok {
			m.away[n.Node.ID] = now
		}
		if other := m.agents[n.Node.ID-1]; n.Verdict == awa.Offline && m.reaches(other) && !other.unsteady.Load() {
			m.wrong.Add(1)
		}
	}
}

// reaches reports whether this agent can reach another one now.
func (m *member) reaches(other *member) bool {
	return !other.dead.Load() && other.side.Load() == m.side.Load()
}

// reach returns the agent at an address. If the attempt gets no answer, it fails when ctx ends.
func (m *member) reach(ctx context.Context, addr string) (*member, error) {
	to := m.agents[m.indices[addr]]
	isLost := m.loss > 0 && rand.Float64() < m.loss
	if m.dead.Load() || !m.reaches(to) || isLost {
		<-ctx.Done()
		return nil, &awa.PingError{Stage: awa.StageConnect, Err: ctx.Err()}
	}
	return to, nil
}

func (m *member) StartPing(ctx context.Context, addr string, _ *socket.Attempt, done func(awa.Self, error)) {
	go func() {
		if to, err := m.reach(ctx, addr); err != nil {
			done(awa.Self{}, err)
		} else {
			done(to.self(), nil)
		}
	}()
}

func (m *member) Opinions(ctx context.Context, addr string, q awa.ProbeQuery) ([]awa.Opinion, error) {
	to, err := m.reach(ctx, addr)
	if err != nil {
		return nil, err
	}
	if to.watcher == nil {
		return to.opinions(ctx, q.Nodes, cmp.Or(q.Within, awa.DefaultPingTimeout)), nil
	}
	return to.watcher.Probe(ctx, q), nil
}

// start runs all agents, and returns a function that stops them.
func (w *world) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	for _, m := range w.agents[:w.watchers] {
		all.Go(func() {
			if wait(ctx, rand.N(5*time.Second)) == nil { // agents don't start together
				m.watcher.Run(ctx)
			}
		})
	}
	return func() { cancel(); all.Wait() }
}

// detectionTimes returns how long each living real agent took to detect all the nodes that it can't reach, sorted. An
// agent that has not detected them all counts as an hour.
func (w *world) detectionTimes(since time.Time) []time.Duration {
	var all []time.Duration
	for _, m := range w.agents {
		if m.watcher == nil || m.dead.Load() {
			continue
		}
		m.mu.Lock()
		var latest time.Duration
		for _, other := range w.agents {
			if m.reaches(other) {
				continue
			}
			if at, ok := m.away[w.list[other.i].ID]; ok {
				latest = max(latest, at.Sub(since))
			} else {
				latest = time.Hour
			}
		}
		m.mu.Unlock()
		all = append(all, latest)
	}
	slices.Sort(all)
	return all
}

// percentile returns the time within which a fraction of the agents had detected the fault.
func percentile(all []time.Duration, fraction float64) time.Duration {
	return all[min(int(float64(len(all))*fraction), len(all)-1)].Round(10 * time.Millisecond)
}

// sweepInterval is the time between two sweeps.
func sweepInterval() time.Duration {
	if d, err := time.ParseDuration(os.Getenv("AWA_TEST_WATCH")); err == nil {
		return d
	}
	return awa.DefaultWatch
}

// warmUp is how long the agents run before the fault.
func warmUp() time.Duration { return 3 * sweepInterval() }

// maxDetectionTime is the time within which 99.9 % of the agents must detect a fault.
func maxDetectionTime() time.Duration { return 12 * sweepInterval() / 5 }

// simulation is something that happens to n agents.
type simulation struct {
	name    string
	loss    float64
	happens func(*world) // nil: nothing
	most    time.Duration
	lasts   time.Duration // after it has happened
}

func simulations(n int) []simulation {
	seen := 5 * sweepInterval() // how long the agents get to detect the fault
	die := func(dead int) func(*world) {
		return func(w *world) {
			for _, i := range rand.Perm(n)[:dead] {
				w.agents[i].setDead(true)
			}
		}
	}
	return []simulation{
		{"1 death", 0, die(1), maxDetectionTime(), seen},
		{"40 deaths", 0, die(40), maxDetectionTime(), seen},
		{"half of all die", 0, die(n / 2), maxDetectionTime(), seen},
		{"cut in halves", 0, func(w *world) {
			now := time.Now()
			w.cut.Store(&now)
			for _, i := range rand.Perm(n)[:n/2] {
				w.agents[i].side.Store(1)
			}
		}, maxDetectionTime(), seen},
		{"a node flaps", 0, func(w *world) {
			w.agents[0].unsteady.Store(true)
			for range 10 {
				advance(7 * time.Second)
				w.agents[0].setDead(!w.agents[0].dead.Load())
			}
		}, 0, seen},
		{"one attempt in a hundred is lost", 0.01, nil, 0, lossLasts()},
	}
}

// lossLasts returns for how long attempts are lost.
func lossLasts() time.Duration {
	if d, err := time.ParseDuration(os.Getenv("AWA_TEST_LOSS")); err == nil {
		return d
	}
	return 3 * time.Minute
}

// TestSimulation injects faults into clusters of several sizes. No agent may report a node offline that it can reach, or
// ping more than 50 nodes a second.
func TestSimulation(t *testing.T) {
	testaid.Slow(t)
	fmt.Printf("%-8s%-36s%8s%8s%8s%8s%10s\n", "agents", "what happens", "half", "99 %", "99.9 %", "all", "pings/s")
	for text := range strings.SplitSeq(os.Getenv("AWA_TEST_AGENTS"), ",") {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("AWA_TEST_AGENTS: %v", err)
		}
		watchers, err := strconv.Atoi(cmp.Or(os.Getenv("AWA_TEST_WATCHERS"), text))
		if err != nil {
			t.Fatalf("AWA_TEST_WATCHERS: %v", err)
		}
		for _, s := range simulations(n) {
			if only := os.Getenv("AWA_TEST_ONLY"); only != "" && !strings.Contains(s.name, only) {
				continue
			}
			t.Run(fmt.Sprintf("%d agents, %s", n, s.name), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { s.run(t, n, watchers) })
			})
		}
	}
}

func (s simulation) run(t *testing.T, n, watchers int) {
	w := newWorld(n, watchers)
	w.loss = s.loss
	stop := w.start(t.Context())
	advance(warmUp())
	began := time.Now()
	if s.happens != nil {
		s.happens(w)
	}
	advance(s.lasts)
	stop()
	fastest := 0.0
	for _, m := range w.agents {
		fastest = max(fastest, m.fastest)
	}
	line := fmt.Sprintf("%-8d%-36s", n, s.name)
	if s.most > 0 {
		known := w.detectionTimes(began)
		for _, share := range []float64{0.5, 0.99, 0.999, 1} {
			line += fmt.Sprintf("%8.1f", percentile(known, share).Seconds())
		}
		if got := percentile(known, 0.999); got > s.most {
			t.Errorf("99.9 %% of the agents know after %v, not within %v", got, s.most)
		}
	} else {
		line += fmt.Sprintf("%32s", "")
	}
	fmt.Printf("%s%10.1f\n", line, fastest)
	if fastest > 50.05 {
		t.Errorf("an agent pings %.1f nodes a second, want at most 50", fastest)
	}
	if wrong := w.wrong.Load(); wrong > 0 {
		t.Errorf("%d times an agent says of a node that it can reach that it is offline", wrong)
	}
}
