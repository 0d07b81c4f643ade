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
	"testing/synctest"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

// lab is a cluster in a bubble of testing/synctest: real lists and real Raft, a network of
// function calls, and a clock that costs no time.
type lab struct {
	t *testing.T

	mu     sync.Mutex
	agents map[string]*labAgent // by address, those that run
	cut    map[string]bool      // addresses that nobody reaches, and that reach nobody
	links  map[[2]string]bool   // pairs of addresses whose link is cut, in either order
}

// labAgent is an agent of a lab.
type labAgent struct {
	*Replica
	lab        *lab
	name, addr string
	stated     string // the address that it names as its own
	dir        string
	st         *store.Store
	log        *testaid.Log
	stop       func()

	mu   sync.Mutex
	seen map[string]sighting // by uid
}

// sighting is since when an agent was seen as it is.
type sighting struct {
	online bool
	since  time.Time
	self   awa.Self
}

// inLab runs a test in a bubble.
func inLab(t *testing.T, f func(l *lab)) {
	synctest.Test(t, func(t *testing.T) {
		f(&lab{t: t, agents: map[string]*labAgent{}, cut: map[string]bool{}})
	})
}

// runLab runs a subtest in a bubble.
func runLab(t *testing.T, name string, f func(*testing.T, *lab)) {
	t.Run(name, func(t *testing.T) { inLab(t, func(l *lab) { f(l.t, l) }) })
}

// start starts an agent on a data directory, a new one when dir is "". It creates a cluster when
// it has no contacts and no list.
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
		List: st, Peers: labPeers{a}, Dir: dir, Instance: awa.NewUID(), Seen: a.look, Contacts: contacts,
		WhyNoLeader: a.whyNoLeader, Timing: Timing{Vacate: 2 * time.Minute}, Log: slog.New(slog.NewTextHandler(a.log, nil)),
	}
	if change != nil {
		change(&cfg, &want)
	}
	cfg.Node = want
	a.Replica, a.stated = New(cfg), want.Addr()
	l.mu.Lock()
	l.agents[addr] = a
	l.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	all.Go(func() {
		if st.Meta().Cluster == "" && len(contacts) == 0 {
			err = consensus.Bootstrap(st)
		} else if st.Meta().Cluster == "" {
			_, err = Join(ctx, cfg, syncTimeout, func([]Tried, time.Duration) bool { return true })
		}
		if err != nil {
			return
		}
		all.Go(func() { a.sweep(ctx) })
		all.Go(func() { a.StayRegistered(ctx) })
		all.Go(func() { a.Meet(ctx) })
		if err := a.Run(ctx); err != nil {
			l.t.Errorf("%s: %v", name, err)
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

// only starts so many agents, of which the first one has the only vote. All have the same list.
func (l *lab) only(n int) []*labAgent {
	l.t.Helper()
	all := []*labAgent{l.start("n1", "10.0.0.1:1", "", nil)}
	for i := 2; i <= n; i++ {
		all = append(all, l.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i), "", nil, all[0].addr))
	}
	l.until("all are on the list", func() bool { return len(all[0].st.Nodes()) == n })
	l.same()
	return all
}

// two starts two agents, of which the first votes alone.
func (l *lab) two() (voter, follower *labAgent) {
	all := l.only(2)
	return all[0], all[1]
}

// three starts three agents, and waits until all of them vote.
func (l *lab) three() []*labAgent { return l.voters(3) }

func (l *lab) voters(n int) []*labAgent {
	l.t.Helper()
	all := l.only(n)
	l.untilVoters(n)
	for _, a := range all {
		if log := a.log.String(); !strings.Contains(log, "msg=registered ") || strings.Contains(log, "can't change the") {
			l.t.Errorf("%s logs\n%s", a.name, log)
		}
	}
	return all
}

// untilVoters waits until so many agents vote, of those that run, and all know them and a leader.
func (l *lab) untilVoters(n int) {
	l.t.Helper()
	l.until(fmt.Sprint("voters: ", n), func() bool {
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

// isolate cuts an address off from all others, or ends that.
func (l *lab) isolate(addr string, cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut[addr] = cut
	if a := l.agents[addr]; a != nil {
		a.DropStreams()
	}
}

// unlink cuts the link between two agents.
func (l *lab) unlink(a, b *labAgent) {
	l.mu.Lock()
	l.links = map[[2]string]bool{{a.addr, b.addr}: true}
	l.mu.Unlock()
	a.DropStreams()
	b.DropStreams()
}

func (l *lab) isCut(addr string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cut[addr]
}

// until waits until a condition holds, for some minutes of the bubble's clock.
func (l *lab) until(what string, condition func() bool) {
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
	l.t.Fatalf("it never came to be that %s", what)
}

// edit has an agent make an edit, which must succeed.
func (a *labAgent) edit(action awa.Action, data string) uint64 {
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
		a.lab.t.Fatalf("%s: %s %s: %v", a.name, action, data, err)
	}
	return id
}

// same waits until all agents that run hold one list.
func (l *lab) same() {
	l.t.Helper()
	l.until("all lists are the same", func() bool {
		at := map[awa.Position]bool{}
		for _, a := range l.agents {
			at[a.st.Position()] = true
		}
		return len(at) == 1
	})
}

// copied stops an agent, and returns a copy of its data directory.
func (a *labAgent) copied() (dir string) {
	a.lab.t.Helper()
	a.stop()
	dir = a.lab.t.TempDir()
	testaid.NoError(a.lab.t, os.CopyFS(dir, os.DirFS(a.dir)))
	return dir
}

// says reports whether an agent finds a condition, with these words, and with its detail and advice as fields.
func (r *Replica) says(code awa.HealthCode, words string) bool {
	return slices.ContainsFunc(r.Conditions(), func(c awa.Condition) bool {
		hasParts := c.Detail != "" && c.Do != "" && !strings.Contains(c.Detail, "this agent")
		return c.Code == code && strings.Contains(c.Text, words) && hasParts
	})
}

// node returns the node of a name on an agent's list, the zero Node if there is none.
func (a *labAgent) node(name string) awa.Node {
	for _, n := range a.st.Nodes() {
		if n.Name == name {
			return n
		}
	}
	return awa.Node{}
}

func (a *labAgent) has(name string) bool { return a.node(name).ID != 0 }

func (a *labAgent) remove(name string) { a.edit(awa.Delete, fmt.Sprintf(`{"id":%d}`, a.node(name).ID)) }

// untilSays waits until an agent finds a condition, with these words, and with its detail and advice as fields.
func (a *labAgent) untilSays(code awa.HealthCode, words string) {
	a.lab.t.Helper()
	a.lab.until(fmt.Sprintf("%s says %s %q", a.name, code, words), func() bool { return a.says(code, words) })
}

// untilListed waits until the list of each of some agents has it at its address.
func (l *lab) untilListed(all ...*labAgent) {
	l.t.Helper()
	for _, a := range all {
		l.until(a.name+" is at "+a.addr, func() bool { return a.node(a.name).Addr() == a.addr && a.node(a.name).UID == a.uid })
	}
}

// sweep pings all nodes each second.
func (a *labAgent) sweep(ctx context.Context) {
	for tick := time.NewTicker(time.Second); ; {
		select {
		case <-ctx.Done():
			tick.Stop()
			return
		case <-tick.C:
		}
		for _, n := range a.st.Nodes() {
			self, err := labPeers{a}.Ping(ctx, n.Addr(), false)
			if err == nil && self.UID != a.uid {
				a.Answered(n.Addr(), self)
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

// look is Config.Seen.
func (a *labAgent) look(node awa.Node) (Seen, bool) {
	uid := node.UID
	a.mu.Lock()
	defer a.mu.Unlock()
	s, ok := a.seen[uid]
	seen := Seen{Online: s.online, For: time.Since(s.since)}
	for _, n := range a.st.Nodes() {
		a.lab.mu.Lock()
		there := a.lab.agents[n.Addr()]
		seen.Elsewhere = seen.Elsewhere || !s.online && n.UID == uid && there != nil && there.uid == uid && !a.lab.cut[n.Addr()]
		a.lab.mu.Unlock()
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

// whyNoLeader is Config.WhyNoLeader.
func (a *labAgent) whyNoLeader() string {
	h := diagnosis.Agent{UID: a.uid, Status: awa.ClusterStatus{Agent: a.name, SweptAt: time.Now()}}
	for _, uid := range a.Voters() {
		h.Status.Voters = append(h.Status.Voters, a.Replica.name(uid))
	}
	for _, n := range a.st.Nodes() {
		h.Status.Nodes = append(h.Status.Nodes, a.statusOf(n))
	}
	why, _ := h.WhyNoLeader()
	return why
}

// labPeers implements Peers for an agent.
type labPeers struct{ *labAgent }

// reach returns the agent at an address, which hears the caller.
func (p labPeers) reach(addr string) (*labAgent, error) {
	p.lab.mu.Lock()
	to, ok := p.lab.agents[addr]
	ok = ok && !p.lab.cut[addr] && !p.lab.cut[p.addr] &&
		!p.lab.links[[2]string{addr, p.addr}] && !p.lab.links[[2]string{p.addr, addr}]
	p.lab.mu.Unlock()
	if !ok {
		return nil, refused
	}
	if p.Replica != nil && to != p.labAgent {
		from := Caller(p.st, p.stated, p.cfg.Instance)
		from.IP, _, _ = net.SplitHostPort(p.addr)
		to.Heard(from)
	}
	return to, nil
}

// member is reach for what only agents of one list do for each other.
func (p labPeers) member(addr string) (*labAgent, error) {
	to, err := p.reach(addr)
	if err != nil {
		return nil, err
	}
	switch from, m := p.st.Meta(), to.st.Meta(); {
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
	to, err := p.reach(addr)
	if err != nil {
		return self, err
	}
	self = awa.Self{Name: to.name, Instance: to.cfg.Instance}
	to.Describe(&self)
	return self, nil
}

// ClusterStatus implements Peers.
func (p labPeers) ClusterStatus(_ context.Context, addr string, _ bool, names ...string) (s awa.ClusterStatus, err error) {
	to, err := p.member(addr)
	if err != nil {
		return s, err
	}
	m := to.st.Meta()
	s = awa.ClusterStatus{Cluster: m.Cluster, History: m.History, Agent: to.name, SweptAt: time.Now()}
	for _, n := range to.st.Nodes() {
		if !slices.Contains(names, n.Name) {
			continue
		}
		s.Nodes = append(s.Nodes, to.statusOf(n))
	}
	return s, nil
}

// Sync implements Peers.
func (p labPeers) Sync(ctx context.Context, addr string, since awa.Position, limit int) (awa.ChangeSet, error) {
	if _, err := p.member(addr); err != nil {
		return awa.ChangeSet{}, err
	}
	return p.Fetch(ctx, addr, since, limit)
}

// Fetch implements Peers.
func (p labPeers) Fetch(_ context.Context, addr string, since awa.Position, limit int) (set awa.ChangeSet, err error) {
	to, err := p.reach(addr)
	if err != nil {
		return set, err
	}
	m, at := to.st.Meta(), to.st.Position()
	if digest, held, _ := to.st.DigestAt(since.State); held && since.Digest != (awa.Digest{}) && digest != since.Digest {
		return set, awa.Faultf(awa.ErrDiverged, "the lists differ")
	}
	set = awa.ChangeSet{Cluster: m.Cluster, History: m.History, Fork: m.Fork, State: at.State, Digest: at.Digest}
	set.Changes, err = to.st.Changes(since.State, min(limit, 3)) // pages are small here
	return set, err
}

// NodesOf implements Peers.
func (p labPeers) NodesOf(_ context.Context, addr string) (awa.NodeSet, error) {
	to, err := p.reach(addr)
	if err != nil {
		return awa.NodeSet{}, err
	}
	return to.st.NodeSet(), nil
}

// Push implements Peers.
func (p labPeers) Push(_ context.Context, addr string, c awa.Change) error {
	to, err := p.member(addr)
	if err == nil {
		_, err = to.Push(c)
	}
	return err
}

// Edit implements Peers. One that goes to an agent that is cut off is lost on the way.
func (p labPeers) Edit(ctx context.Context, addr string, e awa.Edit, hops int) (uint64, awa.Node, error) {
	to, err := p.member(addr)
	if p.lab.isCut(addr) {
		<-ctx.Done()
		return 0, awa.Node{}, lost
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
	to, err := p.member(addr)
	if err == nil && to.uid != uid {
		err = awa.Faultf(awa.ErrOtherAgent, "the agent there is %s", to.uid)
	}
	if err == nil {
		err = to.AcceptRaft(Caller(p.st, p.stated, p.cfg.Instance))
	}
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	go to.RaftStream(far)
	return near, nil
}
