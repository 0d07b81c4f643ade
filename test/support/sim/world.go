package sim

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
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

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// Options describe a cluster.
type Options struct {
	Agents int // n1, n2, …
	Ports  int // t1, t2, …, watched by port 22
	Pings  int // p1, p2, …
	// Websites are w1, w2, …, each at an address of its own unless World.ServeAt moves it.
	Websites int
	// OutboundOnly is how many of the agents, the last ones, can only connect out.
	OutboundOnly int
	// StandIns are the agents s1, s2, …, which answer from the truth and run nothing. They make a long list cheap.
	StandIns int
	// TCPInterval is the setting tcp_interval. The judge expects its default.
	TCPInterval time.Duration
	// Watch is the setting watch. The judge expects its default.
	Watch time.Duration
	// Records makes the agents store their events, for Report.
	Records bool
	Seed    uint64
}

// World is a simulated cluster. Only the test's own goroutine may call its methods.
type World struct {
	t, outer *testing.T // inside and outside of the simulated clock
	options  Options
	began    time.Time
	servers  []*server // agents first
	byName   map[string]*server
	byHost   map[string]*server
	present  atomic.Pointer[moment]
	checks   sync.WaitGroup // see StartCheck

	leaderless time.Time // when the cluster lost its leader

	mu       sync.Mutex // guards what follows, and what changes in servers and services
	random   *rand.Rand
	history  []*moment // one for each second
	services []*Service
	judge    *Judge // may be nil
	story    story
	pings    bucket
	attempts map[route]recent // to connect to a server that limits them
}

// server is a node. What can fail on it is in its state.
type server struct {
	index          int // the node's id minus one
	name           string
	ip             string
	machine        *server // the owner of ip: itself, unless it is a website at the address of another node
	kind           awa.NodeKind
	isStandIn      bool
	isOutboundOnly bool
	channels       []*Service
	disk           *disk
	pings          bucket
	pingsSent      bucket
	pingsReceived  recent
	probes         []Probe
	sshLog         []time.Time
	balanced       atomic.Uint64     // a website's requests that have got RepliesMixed, or an agent's with HangsSometimes
	events         []awa.Event       // of its agent
	withheld       []notify.Withheld // what its agent has stored
	reports        reports           // of a stand-in
}

func (s *server) hasAgent() bool   { return s.kind == awa.KindAgent }
func (s *server) hasProcess() bool { return s.hasAgent() && !s.isStandIn }
func (s *server) isPinged() bool   { return s.hasAgent() && !s.isOutboundOnly }
func (s *server) hostName() string { return s.name + ".test" }

// quickAgents is the most agents that a world has under go test -short. Its cost grows with their square.
const quickAgents = 12

// Run runs a test in a new world. No agent runs before World.Begin. A large world skips the rest of its test under -short,
// so play the small ones first.
func Run(t *testing.T, o Options, test func(w *World)) {
	t.Helper()
	if o.Agents > quickAgents {
		testaid.Slow(t)
	}
	skipOutsideSample(t)
	outer := t
	synctest.Test(t, func(t *testing.T) {
		w := &World{t: t, outer: outer, options: o, began: time.Now(), random: rand.New(rand.NewPCG(o.Seed, 1)),
			byName: map[string]*server{}, byHost: map[string]*server{}, attempts: map[route]recent{}}
		m := &moment{paths: map[route]path{}, listState: 1}
		w.addServers(m, "n", o.Agents, awa.KindAgent)
		w.addServers(m, "t", o.Ports, awa.KindTCP)
		w.addServers(m, "p", o.Pings, awa.KindPing)
		w.addServers(m, "w", o.Websites, awa.KindHTTP)
		w.addServers(m, "s", o.StandIns, awa.KindAgent)
		w.publish(m)
		defer w.end()
		test(w)
	})
}

// skipOutsideSample skips all but one test in AWA_TEST_ONE_IN, if that is set. A name's checksum decides, so that each run
// plays the same ones.
func skipOutsideSample(t *testing.T) {
	t.Helper()
	oneIn, err := strconv.ParseUint(cmp.Or(os.Getenv("AWA_TEST_ONE_IN"), "1"), 10, 32)
	if err != nil || oneIn == 0 {
		t.Fatal("AWA_TEST_ONE_IN must be a number above 0")
	}
	name, _, _ := strings.Cut(t.Name(), "/")
	if crc32.ChecksumIEEE([]byte(name))%uint32(oneIn) != 0 {
		t.Skip("not in the sample of AWA_TEST_ONE_IN")
	}
}

func (w *World) addServers(m *moment, prefix string, count int, kind awa.NodeKind) {
	for number := 1; number <= count; number++ {
		i := len(w.servers)
		s := &server{index: i, name: fmt.Sprint(prefix, number), ip: fmt.Sprintf("10.0.%d.%d", i/200, i%200+1),
			kind: kind, isStandIn: prefix == "s", disk: newDisk()}
		s.machine = s
		node := awa.Node{ID: uint64(i + 1), Name: s.name, Host: s.ip, Port: awa.DefaultPort, Changed: 1}
		switch kind {
		case awa.KindAgent:
			node.UID = fmt.Sprint("uid", i+1)
			s.isOutboundOnly = !s.isStandIn && number > count-w.options.OutboundOnly
			node = node.WithOutboundOnly(s.isOutboundOnly)
		case awa.KindTCP:
			node.Port = 22
			node = node.WithTCP([]awa.Port{22})
		case awa.KindPing:
			node = node.WithPing()
		case awa.KindHTTP:
			node.Host = s.hostName()
			node.Port = 80
			node = node.WithTCP([]awa.Port{80}).WithWebsite(&awa.Website{URL: URL(s.name)})
		}
		w.servers = append(w.servers, s)
		w.byName[s.name] = s
		w.byHost[s.ip] = s
		w.byHost[s.hostName()] = s
		m.states = append(m.states, &state{node: node, listed: true, powered: true, linked: true, running: !s.hasProcess()})
	}
}

// end stops all agents, and prints the story of a test that has failed.
func (w *World) end() {
	w.mu.Lock()
	w.judge = nil
	w.mu.Unlock()
	for _, s := range w.agents() {
		w.now().of(s).process.exit()
	}
	w.checks.Wait()
	<-time.After(time.Minute) // for the packets under way
	if w.t.Failed() || w.outer.Failed() {
		w.t.Log("The story:\n" + w.story.code(w.options))
	}
}

// Begin starts all agents, and lets 15 s pass. n1 leads.
func (w *World) Begin() {
	w.tell("Begin")
	w.change(func(m *moment) { m.leader = w.servers[0] })
	for _, s := range w.agents() {
		w.install(s)
	}
	for _, s := range w.agents() {
		w.now().of(s).process.run()
	}
	for range 15 {
		w.tick()
	}
}

// Advance lets whole seconds pass.
func (w *World) Advance(d time.Duration) {
	for range d / time.Second {
		w.mu.Lock()
		w.story.waited += time.Second
		w.mu.Unlock()
		w.tick()
	}
}

// tick does what happens by itself, and waits for the next whole second.
func (w *World) tick() {
	w.elect()
	w.dismissMaintainedCrashes()
	w.blockShutRoutes()
	if w.second(time.Now())%5 == 0 {
		w.endMaintenances()
		w.reopenPaths()
	}
	w.mu.Lock()
	w.recordHistory()
	if w.judge != nil {
		w.judge.everySecond()
	}
	w.mu.Unlock()
	<-time.After(time.Second - time.Since(w.began)%time.Second)
}

// T returns the test inside the simulated clock.
func (w *World) T() *testing.T { return w.t }

// Names returns the names of all nodes, the agents first.
func (w *World) Names() (all []string) {
	for _, s := range w.servers {
		all = append(all, s.name)
	}
	return all
}

// agents returns the servers that have a real agent.
func (w *World) agents() []*server { return w.servers[:w.options.Agents:w.options.Agents] }

// voters returns the first 1, 3 or 5 agents that accept connections.
func (w *World) voters() []*server {
	agents := w.options.Agents - w.options.OutboundOnly
	return w.servers[:min(5, agents-(agents+1)%2)]
}

func (w *World) named(name string) *server {
	s := w.byName[name]
	if s == nil {
		panic("the world has no node " + name)
	}
	return s
}

// now returns the present state of the world. It is safe for concurrent use.
func (w *World) now() *moment { return w.present.Load() }

// change replaces the present with a changed copy.
func (w *World) change(change func(m *moment)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recordHistory()
	m := *w.now()
	m.states = slices.Clone(m.states)
	m.paths = maps.Clone(m.paths)
	change(&m)
	w.publish(&m)
	w.recordHistory()
}

func (w *World) publish(m *moment) {
	m.list = sync.OnceValue(m.listedNodes)
	w.present.Store(m)
}

// set changes the state of a server.
func (w *World) set(s *server, change func(st *state)) {
	w.change(func(m *moment) {
		m.states[s.index] = new(*m.of(s))
		change(m.of(s))
	})
}

// elect replaces a leader that has no majority, two seconds later.
func (w *World) elect() {
	m := w.now()
	hasMajority := func(s *server) bool {
		votes := count(w.voters(), func(v *server) bool { return m.mayAnswer(s, v) })
		return m.of(s).works() && 2*votes > len(w.voters())
	}
	if m.leader != nil && !hasMajority(m.leader) {
		w.change(func(m *moment) { m.leader = nil })
		w.leaderless = time.Now()
	}
	if m.leader != nil || time.Since(w.leaderless) < 2*time.Second {
		return
	}
	for _, s := range slices.Backward(w.voters()) { // the last one, so that the leader doesn't have the lowest id
		if hasMajority(s) {
			w.change(func(m *moment) { m.leader = s })
			w.remark("%s leads", s.name)
			return
		}
	}
}

func count[T any](all []T, matches func(T) bool) (n int) {
	for _, one := range all {
		if matches(one) {
			n++
		}
	}
	return n
}
