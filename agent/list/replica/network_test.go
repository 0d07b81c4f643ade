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

// network is a fake Peers with scripted answers. It refuses the connection if no answer is scripted.
type network struct {
	Peers
	pingAnswers map[string]awa.Self      // answers to pings, by address
	lists       map[string]awa.ChangeSet // by address; "hangs:1" never answers
	replies     map[string][]reply       // answers to edits, by address, in order; the last one repeats
	silentFor   []time.Duration          // how long a node has been offline, for each status request in order
	pushErr     error                    // the answer to pushes

	list      List // the list of the replica under test
	mu        sync.Mutex
	requested []string // the addresses that got an edit or a sync request
	edits     []awa.Edit
	pushed    []uint64
}

// Special values in network.silentFor.
const (
	holderAlive  time.Duration = -1 // the node answers
	askerAnswers time.Duration = -2 // the replica under test answers at the node's address
)

// reply is an agent's answer to a forwarded edit.
type reply struct {
	id   uint64
	err  error
	hang bool // no answer arrives before the caller gives up
}

// newReplica returns a replica that uses this network and does not run Raft.
func (n *network) newReplica(t *testing.T, list List) *Replica {
	n.list = list
	return New(Config{List: list, Peers: n, Dir: t.TempDir(), Instance: "this", Seen: seenAs(nil),
		Node:        func() awa.Node { return awa.Node{} },
		WhyNoLeader: func() string { return "" }, Log: slog.New(slog.DiscardHandler)})
}

// newList returns a list with the given number of other agents.
func newList(t *testing.T, agents int) *store.Store {
	return testlist.New(t, testlist.Changes(t, agents))
}

// newFollower returns a replica that knows two voters, n0 and n1, and has heard that n0 leads.
func newFollower(t *testing.T, net *network) *Replica {
	r := net.newReplica(t, newList(t, 2))
	r.receiveAnswer(answerFrom(1, 1, 1, 2))
	return r
}

// changeSetOf returns a whole list in the form in which an agent sends it.
func changeSetOf(all []awa.Change) awa.ChangeSet {
	return awa.ChangeSet{Cluster: testlist.Cluster, History: testlist.History, State: uint64(len(all)), Changes: all}
}

func (n *network) Ping(_ context.Context, addr string, _ bool) (awa.Self, error) {
	if self, ok := n.pingAnswers[addr]; ok {
		return self, nil
	}
	return awa.Self{}, errRefused
}

func (n *network) Sync(ctx context.Context, addr string, since awa.Position, _ int) (awa.ChangeSet, error) {
	n.mu.Lock()
	n.requested = append(n.requested, addr)
	n.mu.Unlock()
	if addr == "hangs:1" {
		<-ctx.Done()
	}
	set, ok := n.lists[addr]
	if !ok {
		return set, errRefused
	}
	set.Changes = set.Changes[min(since.State, set.State):min(since.State+2, set.State)] // pages are small here
	return set, nil
}

func (n *network) Push(_ context.Context, _ string, c awa.Change) error {
	n.pushed = append(n.pushed, c.ID)
	return n.pushErr
}

func (n *network) Edit(ctx context.Context, addr string, e awa.Edit, _ int) (uint64, awa.Node, error) {
	n.mu.Lock()
	n.requested = append(n.requested, addr)
	n.edits = append(n.edits, e)
	a := reply{err: errRefused}
	if all := n.replies[addr]; len(all) > 0 {
		a = all[0]
		if len(all) > 1 {
			n.replies[addr] = all[1:]
		}
	}
	n.mu.Unlock()
	if a.hang {
		<-ctx.Done()
		a.err = errReplyLost
	}
	return a.id, awa.Node{}, a.err
}

func (n *network) ClusterStatus(context.Context, string, bool, ...string) (st awa.ClusterStatus, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.silentFor) == 0 {
		return st, errRefused
	}
	st = awa.ClusterStatus{Cluster: testlist.Cluster, History: testlist.History, SweptAt: time.Now()}
	s := awa.NodeStatus{Verdict: awa.Offline, Since: st.SweptAt.Add(-n.silentFor[0])}
	switch n.silentFor[0] {
	case askerAnswers:
		s.Verdict = awa.Mismatch
		s.Self = &awa.Self{Instance: "this"}
	case holderAlive:
		s.Verdict = awa.Online
	}
	n.silentFor = n.silentFor[1:]
	for _, node := range n.list.Nodes() {
		s.Node = node
		st.Nodes = append(st.Nodes, s)
	}
	return st, nil
}

// seenAs returns a Config.Seen that looks agents up by uid in all.
func seenAs(all map[string]Seen) func(awa.Node) (Seen, bool) {
	return func(n awa.Node) (Seen, bool) {
		seen, ok := all[n.UID]
		return seen, ok
	}
}

// removalEdit returns an edit that removes node 1.
func removalEdit(t *testing.T) awa.ParsedEdit {
	t.Helper()
	e, err := awa.Edit{Action: awa.Delete, Data: []byte(`{"id":1}`)}.Parse()
	testaid.NoError(t, err)
	return e
}

// receiveAnswer simulates a ping answer from an agent of the same history, at its listed address.
func (r *Replica) receiveAnswer(self awa.Self) {
	m := r.list.Meta()
	self.Cluster = m.Cluster
	self.History = m.History
	r.RecordAnswer(r.listedAddr(self.UID), self)
}

// receiveRequest simulates a request from an agent whose list is at the given position.
func (r *Replica) receiveRequest(uid, addr, cluster string, h awa.History, at awa.Position) {
	r.RecordRequest(awa.Caller{UID: uid, Addr: addr, Cluster: cluster, History: h, State: at.State, Digest: at.Digest})
}
