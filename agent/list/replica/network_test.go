package replica

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// network has other agents that answer as a test says. What is not set is refused.
type network struct {
	Peers
	selfs   map[string]awa.Self      // answers to pings, by address
	lists   map[string]awa.ChangeSet // by address; at "hangs:1" nobody ever answers
	replies map[string][]reply       // answers to edits, by address, one after the other; the last one stays
	gone    []time.Duration          // for how long each of the next agents that are asked has missed a node
	refuse  error                    // the answer to pushes

	list   List // of the agent that asks
	mu     sync.Mutex
	to     []string // where edits and questions for changes went
	edits  []awa.Edit
	pushed []uint64
}

// In network.gone: the node answers, or the agent that asks answers at its address.
const alive, asker time.Duration = -1, -2

// reply is what an agent answers to an edit that is passed on to it.
type reply struct {
	id   uint64
	err  error
	hang bool // it answers only when nobody waits any more
}

// replica returns an agent on the network that takes no part in Raft.
func (n *network) replica(t *testing.T, list List) *Replica {
	n.list = list
	return New(Config{List: list, Peers: n, Dir: t.TempDir(), Instance: "this", Seen: seenAs(nil),
		WhyNoLeader: func() string { return "" }, Log: slog.New(slog.DiscardHandler)})
}

// listOf returns a list of other agents.
func listOf(t *testing.T, agents int) *store.Store {
	return testlist.New(t, testlist.Changes(t, agents))
}

// knowsTwoVoters returns a replica that knows of two voters, n0 and n1, and has heard that n0 leads.
func knowsTwoVoters(t *testing.T, net *network) *Replica {
	r := net.replica(t, listOf(t, 2))
	r.learn(says(1, 1, 1, 2))
	return r
}

// setOf returns a whole list as an agent sends it.
func setOf(all []awa.Change) awa.ChangeSet {
	return awa.ChangeSet{Cluster: testlist.Cluster, History: testlist.History, State: uint64(len(all)), Changes: all}
}

func (n *network) Ping(_ context.Context, addr string, _ bool) (awa.Self, error) {
	if self, ok := n.selfs[addr]; ok {
		return self, nil
	}
	return awa.Self{}, refused
}

func (n *network) Sync(ctx context.Context, addr string, since awa.Position, _ int) (awa.ChangeSet, error) {
	n.mu.Lock()
	n.to = append(n.to, addr)
	n.mu.Unlock()
	if addr == "hangs:1" {
		<-ctx.Done()
	}
	set, ok := n.lists[addr]
	if !ok {
		return set, refused
	}
	set.Changes = set.Changes[min(since.State, set.State):min(since.State+2, set.State)] // pages are small here
	return set, nil
}

func (n *network) Push(_ context.Context, _ string, c awa.Change) error {
	n.pushed = append(n.pushed, c.ID)
	return n.refuse
}

func (n *network) Edit(ctx context.Context, addr string, e awa.Edit, _ int) (uint64, awa.Node, error) {
	n.mu.Lock()
	n.to, n.edits = append(n.to, addr), append(n.edits, e)
	a := reply{err: refused}
	if all := n.replies[addr]; len(all) > 0 {
		a, n.replies[addr] = all[0], all[min(1, len(all)-1):]
	}
	n.mu.Unlock()
	if a.hang {
		<-ctx.Done()
		a.err = lost
	}
	return a.id, awa.Node{}, a.err
}

func (n *network) ClusterStatus(context.Context, string, bool, ...string) (st awa.ClusterStatus, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.gone) == 0 {
		return st, refused
	}
	st = awa.ClusterStatus{Cluster: testlist.Cluster, History: testlist.History, SweptAt: time.Now()}
	s := awa.NodeStatus{Verdict: awa.Offline, Since: st.SweptAt.Add(-n.gone[0])}
	switch n.gone[0] {
	case asker:
		s.Verdict, s.Self = awa.Mismatch, &awa.Self{Instance: "this"}
	case alive:
		s.Verdict = awa.Online
	}
	n.gone = n.gone[1:]
	for _, s.Node = range n.list.Nodes() {
		st.Nodes = append(st.Nodes, s)
	}
	return st, nil
}

// seenAs returns a Config.Seen that knows these agents.
func seenAs(all map[string]Seen) func(awa.Node) (Seen, bool) {
	return func(n awa.Node) (Seen, bool) {
		seen, ok := all[n.UID]
		return seen, ok
	}
}

// removal returns an edit.
func removal(t *testing.T) awa.ParsedEdit {
	t.Helper()
	e, err := awa.Edit{Action: awa.Delete, Data: []byte(`{"id":1}`)}.Parse()
	testaid.NoError(t, err)
	return e
}

// learn has an agent of this history answer at its address.
func (r *Replica) learn(self awa.Self) {
	m := r.list.Meta()
	self.Cluster, self.History = m.Cluster, m.History
	r.Answered(r.listedAddr(self.UID), self)
}

// observe has an agent call that has a list.
func (r *Replica) observe(uid, addr, cluster string, h awa.History, at awa.Position) {
	r.Heard(awa.Caller{UID: uid, Addr: addr, Cluster: cluster, History: h, State: at.State, Digest: at.Digest})
}
