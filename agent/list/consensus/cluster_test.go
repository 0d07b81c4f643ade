package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// cluster is a set of agents on an in-memory network. It runs in a synctest bubble, so waiting for an election or
// for a dead voter's replacement takes no real time.
type cluster struct {
	t      *testing.T
	agents []*Consensus
	lists  []*store.Store
	logs   testaid.Log

	mu      sync.Mutex
	offline map[string]time.Time  // when each disconnected agent was cut off, by uid
	answers map[string][]awa.Self // fixed results of Ask, by the caller's uid
	onSend  func(net.Conn)        // called before each request on a stream, or nil
}

// withCluster runs a test in a synctest bubble with n agents that share one list. Agent 0 is the leader.
func withCluster(t *testing.T, n int, test func(*testing.T, *cluster)) {
	t.Helper()
	testaid.InRaftBubble(t, func(t *testing.T) {
		c := &cluster{t: t, offline: map[string]time.Time{}, answers: map[string][]awa.Self{}}
		for range n {
			c.lists = append(c.lists, testlist.Open(t))
		}
		t.Cleanup(func() { // before the lists are closed
			for _, a := range c.agents {
				a.Disk.Close()
				stop(t, a)
				if len(a.Disk.fatal) > 0 {
					t.Errorf("%s had to stop: %v", a.uid, <-a.Disk.fatal)
				}
			}
		})
		for i, st := range c.lists {
			found := List.Init
			if i == 0 {
				found = BootstrapFrom
			}
			testaid.NoError(t, found(st, awa.ChangeSet{Cluster: testlist.Cluster, History: testlist.History}))
			a := New(Config{
				List: st, Dial: peers{c, st.Meta().UID}.Dial, Ask: peers{c, st.Meta().UID}.Ask,
				Name: func(uid string) string { return uid },
				Log:  slog.New(slog.NewTextHandler(&c.logs, nil)), Timing: Timing{Entries: 8},
			})
			c.agents = append(c.agents, a)
		}
		for _, a := range c.agents {
			start(t, a)
		}
		testaid.Eventually(t, "the founder leads", c.agents[0].IsLeader)
		synctest.Wait() // until its first entries are in its log
		test(t, c)
	})
}

// peers is the network as one agent sees it.
type peers struct {
	*cluster
	uid string
}

// reach returns the agent with uid to, if the agent with uid from can connect to it.
func (c *cluster) reach(from, to string) (*Consensus, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.agents, func(a *Consensus) bool { return a.uid == to })
	if i < 0 || !c.offline[from].IsZero() || !c.offline[to].IsZero() {
		return nil, false
	}
	return c.agents[i], true
}

// Dial implements Config.Dial.
func (p peers) Dial(ctx context.Context, uid string) (net.Conn, error) {
	a, ok := p.reach(p.uid, uid)
	if !ok || !a.Running() || ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	here, there := net.Pipe()
	go a.Accept(there)
	return tappedConn{here, p.cluster}, nil
}

// tappedConn is the caller's end of a stream.
type tappedConn struct {
	net.Conn
	cluster *cluster
}

// Write calls the cluster's onSend first.
func (c tappedConn) Write(b []byte) (int, error) {
	c.cluster.mu.Lock()
	onSend := c.cluster.onSend
	c.cluster.mu.Unlock()
	if onSend != nil {
		onSend(c.Conn)
	}
	return c.Conn.Write(b)
}

// tap has onSend called before each request on any stream. It may block, and be called concurrently.
func (c *cluster) tap(onSend func(net.Conn)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onSend = onSend
}

// Ask implements Config.Ask.
func (p peers) Ask(_ context.Context, _ bool, uids ...string) (all []awa.Self) {
	p.mu.Lock()
	all, stubbed := p.answers[p.uid]
	p.mu.Unlock()
	if stubbed {
		return all
	}
	for _, uid := range uids {
		a, ok := p.reach(p.uid, uid)
		if !ok || uid == p.uid {
			continue
		}
		self := awa.Self{UID: uid}
		self.LogTerm, self.LogIndex = a.Last()
		self.Leader, _, _ = a.Leader()
		if v := a.list.Meta().Voters; v.Index > 0 {
			self.Voters = &v
		}
		all = append(all, self)
	}
	return all
}

// stubAnswers makes all later calls of Ask by agent a return the given answers.
func (c *cluster) stubAnswers(a *Consensus, all ...awa.Self) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answers[a.uid] = all
}

// disconnect cuts agents off from the network.
func (c *cluster) disconnect(agents ...int) {
	c.mu.Lock()
	for _, i := range agents {
		c.offline[c.agents[i].uid] = time.Now()
	}
	c.mu.Unlock()
	for _, a := range c.agents {
		a.DropStreams()
	}
}

// reconnect undoes disconnect for one agent.
func (c *cluster) reconnect(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.offline, c.agents[i].uid)
}

// agentStates returns the state of each agent, as input for ChangeVoters.
func (c *cluster) agentStates() map[string]Agent {
	all := map[string]Agent{}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.agents {
		since, offline := c.offline[a.uid]
		seen := Agent{Online: !offline, For: time.Hour, Listed: true}
		if offline {
			seen.For = time.Since(since)
		}
		all[a.uid] = seen
	}
	return all
}

// tick runs each agent's periodic work, and advances the clock by one second.
func (c *cluster) tick() {
	c.t.Helper()
	for _, a := range c.agents {
		if err := a.Maintain(c.t.Context(), []string{a.uid}); err != nil {
			c.t.Errorf("Maintain at %s: %v, want no error", a.uid, err)
		}
		more := a.IsLeader()
		for more {
			more, _ = a.ChangeVoters(c.t.Context(), c.agentStates(), SiteSizes{}) // a step that fails is retried at the next tick
		}
	}
	time.Sleep(time.Second)
}

// tickUntil ticks until condition is true, and fails the test after 300 ticks.
func (c *cluster) tickUntil(what string, condition func() bool) {
	c.t.Helper()
	for range 300 {
		if condition() {
			return
		}
		c.tick()
	}
	c.t.Fatalf("after 300 s still not so: %s\n%s", what, c.logs.String())
}

// votersAre returns a condition: the agents in want, and no others, consider themselves voters.
func (c *cluster) votersAre(want ...int) func() bool {
	return func() bool {
		for i, a := range c.agents {
			if slices.Contains(want, i) != a.isVoter() {
				return false
			}
		}
		return true
	}
}

// statesAre returns a condition: every list is at state want.
func (c *cluster) statesAre(want uint64) func() bool {
	return func() bool {
		return !slices.ContainsFunc(c.lists, func(st *store.Store) bool { return st.State() != want })
	}
}

// leader returns the connected agent that is the leader, or nil.
func (c *cluster) leader() *Consensus {
	for _, a := range c.agents {
		if _, there := c.reach(a.uid, a.uid); there && a.IsLeader() {
			return a
		}
	}
	return nil
}

// mustEdit creates a node through the leader, and fails the test on error.
func (c *cluster) mustEdit(key string) {
	c.t.Helper()
	testaid.NoError(c.t, c.tryEdit(c.leader(), key))
}

func (c *cluster) tryEdit(a *Consensus, key string) error {
	if a == nil {
		return errors.New("there is no leader")
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), editTimeout)
	defer cancel()
	_, err := a.Propose(ctx, awa.Edit{Action: awa.Create, Data: fmt.Appendf(nil, `{"name":%q,"host":"h","port":1}`, key),
		Key: key})
	return err
}

// voters returns the indexes of the agents that the leader has stored as voters.
func (c *cluster) voters() (all []int) {
	held := c.leader().list.Meta().Voters.UIDs
	for i, a := range c.agents {
		if slices.Contains(held, a.uid) {
			all = append(all, i)
		}
	}
	return all
}

// A voter's disk repeatedly fills up while entries are in flight. The voter catches up each time; see
// MaxRPCsInFlight.
func TestCluster_RefusedEntries(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		c.tickUntil("all vote", c.votersAre(0, 1, 2))
		const rounds, edits = 10, 8
		disk := c.agents[2].Disk
		for round := range rounds {
			disk.mu.Lock() // blocks the voter's answers, because it checks its disk first
			for i := range edits {
				c.mustEdit(fmt.Sprintf("n%d-%d", round, i))
			}
			disk.code, disk.err = awa.DiskFull, syscall.ENOSPC
			disk.mu.Unlock()
			c.tickUntil("the voter has all edits", func() bool { return c.lists[2].State() == uint64((round+1)*edits) })
		}
	})
}

// A voter whose log ends with an uncommitted edit receives a newer snapshot. If it then becomes the leader, it
// must not send that edit to a voter that is behind.
func TestCluster_SnapshotEndsOldLog(t *testing.T) {
	testaid.Slow(t)
	withCluster(t, 5, func(t *testing.T, c *cluster) {
		c.tickUntil("all vote", c.votersAre(0, 1, 2, 3, 4))
		for _, a := range c.agents {
			testaid.NoError(t, a.Restart(func() error {
				a.cfg.Timing.Entries = 400 // compaction keeps a quarter of them
				return nil
			}))
			time.Sleep(5 * time.Second)
		}
		c.tickUntil("one leads", func() bool { return c.leader() != nil })
		for i := range 50 {
			c.mustEdit(fmt.Sprint("a", i))
		}
		old := c.leader()
		time.Sleep(time.Second)
		behind := 0
		if c.agents[behind] == old {
			behind = 1
		}
		c.disconnect(behind)
		const batch = 64 // raft.Config.MaxAppendEntries
		for i := range batch - 1 {
			c.mustEdit(fmt.Sprint("b", i))
		}
		time.Sleep(time.Second)
		c.disconnect(slices.Index(c.agents, old))
		if err := c.tryEdit(old, "never"); err == nil {
			t.Fatal("an edit without a majority was made")
		}
		time.Sleep(5 * time.Second)
		for i := range 150 {
			c.mustEdit(fmt.Sprint("c", i))
		}
		time.Sleep(time.Second)
		for i, a := range c.agents {
			if i != behind && a != old {
				testaid.NoError(t, a.run.Load().Snapshot().Error())
			}
		}
		c.reconnect(slices.Index(c.agents, old))
		want := c.leader().list.State()
		testaid.Eventually(t, "it has the snapshot", func() bool { return old.list.State() == want })
		time.Sleep(time.Second)
		id := raft.ServerID(old.uid)
		testaid.NoError(t, c.leader().run.Load().LeadershipTransferToServer(id, raft.ServerAddress(id)).Error())
		time.Sleep(time.Second)
		if !old.IsLeader() {
			t.Fatal("the one with the old log does not lead")
		}
		c.reconnect(behind)
		time.Sleep(20 * time.Second)
		c.mustEdit("last")
		time.Sleep(5 * time.Second)
		for i, st := range c.lists {
			if st.Position() != old.list.Position() {
				t.Errorf("agent %d is at %v, the leader at %v", i, st.Position(), old.list.Position())
			}
			for _, n := range st.Nodes() {
				if n.Name == "never" {
					t.Errorf("agent %d has the edit that was never agreed on", i)
				}
			}
		}
	})
}
