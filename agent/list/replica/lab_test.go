package replica

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

// lab is a simulated cluster in a testing/synctest bubble. The lists and Raft are real, the network consists of
// function calls, and the clock is simulated.
type lab struct {
	t             *testing.T
	registerDelay time.Duration // from an agent's start to its first attempt to register

	mu       sync.Mutex
	agents   map[string]*labAgent // the running agents, by address
	isolated map[string]bool      // addresses that are cut off in both directions
	cutLinks map[[2]string]bool   // pairs of addresses whose link is cut, in either order
	closed   map[string]bool      // addresses that accept no connections, but can connect out
}

// labAgent is one agent in a lab.
type labAgent struct {
	*Replica
	lab            *lab
	name, addr     string
	advertisedAddr string // the address that it sends with its requests
	dir            string
	st             *store.Store
	log            *testaid.Log
	stop           func()

	mu   sync.Mutex
	seen map[string]sighting // by uid
}

// sighting is an agent's state in the last sweep, and when that state began.
type sighting struct {
	online bool
	since  time.Time
	self   awa.Self
}

// withLab runs f with an empty lab.
func withLab(t *testing.T, f func(l *lab)) {
	testaid.InRaftBubble(t, func(t *testing.T) {
		f(&lab{t: t, agents: map[string]*labAgent{}, isolated: map[string]bool{}, closed: map[string]bool{},
			cutLinks: map[[2]string]bool{}})
	})
}

// runLab runs f as a subtest with an empty lab.
func runLab(t *testing.T, name string, f func(*testing.T, *lab)) {
	t.Run(name, func(t *testing.T) { withLab(t, func(l *lab) { f(l.t, l) }) })
}

// start starts an agent on a data directory, or on a new one if dir is "". An agent with no contacts and no list
// creates a cluster. change may be nil; otherwise it adjusts the configuration.
func (l *lab) start(name, addr, dir string, change func(*Config, *awa.Node), contacts ...string) *labAgent {
	l.t.Helper()
	if dir == "" {
		dir = l.t.TempDir()
	}
	st, err := openStore(dir)
	testaid.NoError(l.t, err)
	a := &labAgent{lab: l, name: name, addr: addr, dir: dir, st: st, seen: map[string]sighting{}, log: &testaid.Log{}}
	host, port, _ := net.SplitHostPort(addr)
	want := awa.Node{Name: name, Host: host}
	fmt.Sscan(port, &want.Port)
	cfg := Config{
		List: st, Peers: labPeers{a}, Dir: dir, Instance: awa.NewUID(), Seen: a.lastSeen, Contacts: contacts,
		WhyNoLeader: a.whyNoLeader, Timing: Timing{TakeOverAfter: 2 * time.Minute}, Log: slog.New(slog.NewTextHandler(a.log, nil)),
	}
	if change != nil {
		change(&cfg, &want)
	}
	cfg.Node = func() awa.Node { return want }
	a.Replica = New(cfg)
	a.advertisedAddr = want.Addr()
	l.mu.Lock()
	l.agents[addr] = a
	l.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	all.Go(func() {
		if st.Meta().Cluster == "" && len(contacts) == 0 {
			err = consensus.Bootstrap(st)
		} else if st.Meta().Cluster == "" {
			_, err = Join(ctx, cfg, syncTimeout, func([]FailedContact, time.Duration) bool { return true })
		}
		if err == nil {
			err = CompleteJoin(ctx, cfg)
		}
		if err != nil {
			return
		}
		all.Go(func() { a.sweep(ctx) })
		all.Go(func() {
			time.Sleep(l.registerDelay)
			a.StayRegistered(ctx)
		})
		all.Go(func() { a.PingContacts(ctx) })
		if err := a.Run(ctx); err != nil {
			l.t.Errorf("Run of %s: %v, want no error", name, err)
		}
	})
	a.stop = sync.OnceFunc(func() {
		l.mu.Lock()
		delete(l.agents, addr)
		l.mu.Unlock()
		cancel()
		all.Wait()
		if err := st.Close(); err != nil {
			l.t.Error(err)
		}
	})
	l.t.Cleanup(a.stop)
	return a
}

func openStore(dir string) (*store.Store, error) { return store.Open(filepath.Join(dir, "awa.db")) }

// startAgents starts n agents and waits until they have the same list. At that point only the first agent is a voter.
func (l *lab) startAgents(n int) []*labAgent {
	l.t.Helper()
	all := []*labAgent{l.start("n1", "10.0.0.1:1", "", nil)}
	for i := 2; i <= n; i++ {
		all = append(all, l.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i), "", nil, all[0].addr))
	}
	l.waitFor("all are on the list", func() bool { return len(all[0].st.Nodes()) == n })
	l.waitForSameList()
	return all
}

// startTwo starts two agents. The first is the sole voter.
func (l *lab) startTwo() (voter, follower *labAgent) {
	all := l.startAgents(2)
	return all[0], all[1]
}

// startThreeVoters starts three agents and waits until all of them are voters.
func (l *lab) startThreeVoters() []*labAgent { return l.startVoters(3) }

// startVoters starts n agents and waits until all of them are voters.
func (l *lab) startVoters(n int) []*labAgent {
	l.t.Helper()
	all := l.startAgents(n)
	l.waitForVoters(n)
	for _, a := range all {
		if log := a.log.String(); !strings.Contains(log, "msg=registered ") || strings.Contains(log, "can't change the") {
			l.t.Errorf("%s logs\n%s", a.name, log)
		}
	}
	return all
}

// waitForVoters waits until n running agents are voters, and every running agent knows n voters and a leader.
func (l *lab) waitForVoters(n int) {
	l.t.Helper()
	l.waitFor(fmt.Sprint("voters: ", n), func() bool {
		voting := 0
		for _, a := range l.agents {
			voters := a.Voters()
			if slices.Contains(voters, a.uid) {
				voting++
			}
			if len(voters) != n || a.Leader() == "" {
				return false
			}
		}
		return voting == n
	})
}

// setIsolated cuts an address off from all others, or reconnects it.
func (l *lab) setIsolated(addr string, cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isolated[addr] = cut
	if a := l.agents[addr]; a != nil {
		a.DropStreams()
	}
}

// cutLink cuts the link between two agents.
func (l *lab) cutLink(a, b *labAgent) {
	l.mu.Lock()
	l.cutLinks[[2]string{a.addr, b.addr}] = true
	l.mu.Unlock()
	a.DropStreams()
	b.DropStreams()
}

// closePort makes an agent refuse the connections of all others.
func (l *lab) closePort(a *labAgent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed[a.addr] = true
}

func (l *lab) isIsolated(addr string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isolated[addr]
}

// waitFor waits until a condition is true. It fails the test after five simulated minutes.
func (l *lab) waitFor(what string, condition func() bool) {
	l.t.Helper()
	for range 3000 {
		if condition() {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	for _, a := range l.agents {
		l.t.Logf("%s at %+v, leader %s, nodes %v\n%s", a.name, a.st.Position(), a.Leader(), a.st.Nodes(), a.log)
	}
	l.t.Fatalf("timed out waiting until %s", what)
}

// mustEdit submits an edit through this agent and returns the id of the change. It fails the test on an error.
func (a *labAgent) mustEdit(action awa.Action, data string) uint64 {
	a.lab.t.Helper()
	e, err := awa.Edit{Action: action, Data: []byte(data)}.Parse()
	if err == nil {
		e, err = e.Stamped("a test", time.Now())
	}
	var id uint64
	if err == nil {
		id, _, err = a.Edit(context.Background(), e, 0)
	}
	if err != nil {
		for _, other := range a.lab.agents {
			a.lab.t.Logf("%s has %+v\n%s", other.name, other.st.Meta(), other.log)
		}
		a.lab.t.Fatalf("%s: edit %s %s: %v, want success", a.name, action, data, err)
	}
	return id
}

// waitForSameList waits until all running agents have the same list.
func (l *lab) waitForSameList() {
	l.t.Helper()
	l.waitFor("all lists are the same", func() bool {
		at := map[awa.Position]bool{}
		for _, a := range l.agents {
			at[a.st.Position()] = true
		}
		return len(at) == 1
	})
}

// stopAndCopy stops an agent, and returns a copy of its data directory.
func (a *labAgent) stopAndCopy() (dir string) {
	a.lab.t.Helper()
	a.stop()
	dir = a.lab.t.TempDir()
	testaid.NoError(a.lab.t, os.CopyFS(dir, os.DirFS(a.dir)))
	return dir
}

// hasCondition reports whether the agent has a condition with this code whose text contains words. The condition must
// also have its detail and advice as separate fields.
func (r *Replica) hasCondition(code awa.HealthCode, words string) bool {
	return slices.ContainsFunc(r.Conditions(), func(c awa.Condition) bool {
		hasParts := c.Detail != "" && c.Do != "" && !strings.Contains(c.Detail, "this agent")
		return c.Code == code && strings.Contains(c.Text, words) && hasParts
	})
}

// node returns the named node from the agent's list, or the zero Node.
func (a *labAgent) node(name string) awa.Node {
	for _, n := range a.st.Nodes() {
		if n.Name == name {
			return n
		}
	}
	return awa.Node{}
}

func (a *labAgent) hasNode(name string) bool { return a.node(name).ID != 0 }

func (a *labAgent) mustRemove(name string) {
	a.mustEdit(awa.Delete, fmt.Sprintf(`{"id":%d}`, a.node(name).ID))
}

// waitForCondition waits until hasCondition is true.
func (a *labAgent) waitForCondition(code awa.HealthCode, words string) {
	a.lab.t.Helper()
	a.lab.waitFor(fmt.Sprintf("%s says %s %q", a.name, code, words), func() bool { return a.hasCondition(code, words) })
}

// waitForListing waits until each agent finds itself on its own list, with its current address and uid.
func (l *lab) waitForListing(all ...*labAgent) {
	l.t.Helper()
	for _, a := range all {
		l.waitFor(a.name+" is at "+a.addr, func() bool { return a.node(a.name).Addr() == a.addr && a.node(a.name).UID == a.uid })
	}
}

// sweep pings all nodes every second until ctx ends.
func (a *labAgent) sweep(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for _, n := range a.st.Nodes() {
			self, err := labPeers{a}.Ping(ctx, n.Addr(), false)
			if err == nil && self.UID != a.uid {
				a.RecordAnswer(n.Addr(), self)
			}
			a.mu.Lock()
			now := sighting{online: err == nil && self.UID == n.UID, since: time.Now(), self: self}
			if before, ok := a.seen[n.UID]; ok && before.online == now.online {
				now.since = before.since
			}
			a.seen[n.UID] = now
			a.mu.Unlock()
		}
	}
}

// lastSeen implements Config.Seen.
func (a *labAgent) lastSeen(node awa.Node) (Seen, bool) {
	uid := node.UID
	a.mu.Lock()
	defer a.mu.Unlock()
	s, ok := a.seen[uid]
	seen := Seen{Online: s.online, For: time.Since(s.since)}
	if s.online {
		seen.BackAt = s.since
	}
	for _, n := range a.st.Nodes() {
		a.lab.mu.Lock()
		occupant := a.lab.agents[n.Addr()]
		answersOthers := occupant != nil && occupant.uid == uid && !a.lab.isolated[n.Addr()]
		a.lab.mu.Unlock()
		if !s.online && n.UID == uid && answersOthers {
			seen.OnlyOthersReach = true
		}
	}
	return seen, ok
}

// statusOf returns what the agent's last sweep saw of a node.
func (a *labAgent) statusOf(n awa.Node) awa.NodeStatus {
	a.mu.Lock()
	seen := a.seen[n.UID]
	a.mu.Unlock()
	status := awa.NodeStatus{Node: n, Verdict: awa.Offline, Since: seen.since}
	if seen.self.UID != "" {
		status.Self = &seen.self
		status.Verdict = awa.Mismatch
	}
	if seen.online {
		status.Verdict = awa.Online
	}
	return status
}

// whyNoLeader implements Config.WhyNoLeader.
func (a *labAgent) whyNoLeader() string {
	h := diagnosis.Agent{UID: a.uid, Status: awa.ClusterStatus{Agent: a.name, SweptAt: time.Now()}}
	for _, uid := range a.Voters() {
		h.Status.Voters = append(h.Status.Voters, a.Replica.nameOf(uid))
	}
	for _, n := range a.st.Nodes() {
		h.Status.Nodes = append(h.Status.Nodes, a.statusOf(n))
	}
	why, _ := h.WhyNoLeader()
	return why
}

// labPeers implements Peers for an agent.
type labPeers struct{ *labAgent }

// connect returns the agent at addr and reports the request to that agent. It fails if the link is cut.
func (p labPeers) connect(addr string) (*labAgent, error) {
	p.lab.mu.Lock()
	to, running := p.lab.agents[addr]
	isolated := p.lab.isolated[addr] || p.lab.isolated[p.addr]
	linkCut := p.lab.cutLinks[[2]string{addr, p.addr}] || p.lab.cutLinks[[2]string{p.addr, addr}]
	closed := p.lab.closed[addr] && addr != p.addr
	p.lab.mu.Unlock()
	if !running || isolated || linkCut || closed {
		return nil, errRefused
	}
	if p.Replica != nil && to != p.labAgent {
		from := Caller(p.st, p.advertisedAddr, p.cfg.Instance)
		from.IP, _, _ = net.SplitHostPort(p.addr)
		to.RecordRequest(from)
	}
	return to, nil
}

// connectSameHistory is like connect, but also fails if the two agents differ in cluster or history.
func (p labPeers) connectSameHistory(addr string) (*labAgent, error) {
	to, err := p.connect(addr)
	if err != nil {
		return nil, err
	}
	from := p.st.Meta()
	m := to.st.Meta()
	switch {
	case m.Cluster == "":
		return nil, awa.NotJoined(to.name)
	case from.Cluster != "" && from.Cluster != m.Cluster:
		return nil, awa.Faultf(awa.ErrOtherCluster, "%s belongs to another cluster", to.name)
	case from.Cluster != "" && from.History != m.History:
		return nil, awa.Faultf(awa.ErrOtherHistory, "%s follows another history", to.name)
	}
	return to, nil
}

// Ping implements Peers.
func (p labPeers) Ping(_ context.Context, addr string, _ bool) (self awa.Self, err error) {
	to, err := p.connect(addr)
	if err != nil {
		return self, err
	}
	self = awa.Self{Name: to.name, Instance: to.cfg.Instance}
	to.Describe(&self)
	for _, n := range to.st.Nodes() {
		if to.statusOf(n).Verdict != awa.Online {
			self.Sees = append(self.Sees, n.ID)
		}
	}
	return self, nil
}

// ClusterStatus implements Peers.
func (p labPeers) ClusterStatus(_ context.Context, addr string, _ bool, names ...string) (s awa.ClusterStatus, err error) {
	to, err := p.connectSameHistory(addr)
	if err != nil {
		return s, err
	}
	m := to.st.Meta()
	s = awa.ClusterStatus{Cluster: m.Cluster, History: m.History, Agent: to.name, SweptAt: time.Now()}
	for _, n := range to.st.Nodes() {
		if !slices.Contains(names, n.Name) {
			continue
		}
		st := to.statusOf(n)
		own, _ := to.st.Agent(to.uid)
		if seen, _ := to.lastSeen(n); seen.OnlyOthersReach && slices.Contains(own.ClosedPaths(), n.ID) {
			st.Verdict = awa.Online
			st.ReportedBy = []string{"another agent"}
		}
		s.Nodes = append(s.Nodes, st)
	}
	return s, nil
}

// Sync implements Peers.
func (p labPeers) Sync(ctx context.Context, addr string, since awa.Position, limit int) (awa.ChangeSet, error) {
	if _, err := p.connectSameHistory(addr); err != nil {
		return awa.ChangeSet{}, err
	}
	return p.Fetch(ctx, addr, since, limit)
}

// Fetch implements Peers.
func (p labPeers) Fetch(_ context.Context, addr string, since awa.Position, limit int) (set awa.ChangeSet, err error) {
	to, err := p.connect(addr)
	if err != nil {
		return set, err
	}
	m := to.st.Meta()
	at := to.st.Position()
	digest, found, _ := to.st.DigestAt(since.State)
	if found && since.Digest != (awa.Digest{}) && digest != since.Digest {
		return set, awa.Faultf(awa.ErrDiverged, "the lists differ")
	}
	set = awa.ChangeSet{Cluster: m.Cluster, History: m.History, Fork: m.Fork, State: at.State, Digest: at.Digest}
	set.Changes, err = to.st.Changes(since.State, min(limit, 3)) // pages are small here
	return set, err
}

// NodesOf implements Peers.
func (p labPeers) NodesOf(_ context.Context, addr string) (awa.NodeSet, error) {
	to, err := p.connect(addr)
	if err != nil {
		return awa.NodeSet{}, err
	}
	return to.st.NodeSet(), nil
}

// Push implements Peers.
func (p labPeers) Push(_ context.Context, addr string, c awa.Change) error {
	to, err := p.connectSameHistory(addr)
	if err == nil {
		_, err = to.Push(c)
	}
	return err
}

// Edit implements Peers. An edit that is sent to an isolated agent gets no reply.
func (p labPeers) Edit(ctx context.Context, addr string, e awa.Edit, hops int) (uint64, awa.Node, error) {
	to, err := p.connectSameHistory(addr)
	if p.lab.isIsolated(addr) {
		<-ctx.Done()
		return 0, awa.Node{}, errReplyLost
	}
	if err != nil {
		return 0, awa.Node{}, err
	}
	parsed, err := e.Parse()
	if err != nil {
		return 0, awa.Node{}, err
	}
	return to.Edit(ctx, parsed, hops)
}

// DialRaft implements Peers.
func (p labPeers) DialRaft(_ context.Context, addr, uid string) (net.Conn, error) {
	to, err := p.connectSameHistory(addr)
	if err == nil && to.uid != uid {
		err = awa.Faultf(awa.ErrOtherAgent, "the agent there is %s", to.uid)
	}
	if err == nil {
		err = to.AcceptRaft(Caller(p.st, p.advertisedAddr, p.cfg.Instance))
	}
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	go to.RaftStream(far)
	return near, nil
}
