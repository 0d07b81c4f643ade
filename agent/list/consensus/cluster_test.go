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

// cluster is agents that reach each other in memory. It lives in a synctest bubble, where waiting
// for an election or for a dead voter's replacement takes no time.
type cluster struct {
	t      *testing.T
	agents []*Consensus
	lists  []*store.Store
	logs   testaid.Log

	mu      sync.Mutex
	away    map[string]time.Time  // by uid, since when: nobody reaches them, and they reach nobody
	answers map[string][]awa.Self // by the uid of who asks, in place of what the others know
}

// inCluster runs a test in a bubble with n agents that have one list. The first of them leads.
func inCluster(t *testing.T, n int, test func(*testing.T, *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, away: map[string]time.Time{}, answers: map[string][]awa.Self{}}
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

// reach returns an agent that another one reaches.
func (c *cluster) reach(from, to string) (*Consensus, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.agents, func(a *Consensus) bool { return a.uid == to })
	if i < 0 || !c.away[from].IsZero() || !c.away[to].IsZero() {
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
	return here, nil
}

// Ask implements Config.Ask.
func (p peers) Ask(_ context.Context, _ bool, uids ...string) (all []awa.Self) {
	p.mu.Lock()
	all, said := p.answers[p.uid]
	p.mu.Unlock()
	if said {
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

// say has an agent's questions answered so from now on.
func (c *cluster) say(a *Consensus, all ...awa.Self) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answers[a.uid] = all
}

// leave cuts agents off.
func (c *cluster) leave(agents ...int) {
	c.mu.Lock()
	for _, i := range agents {
		c.away[c.agents[i].uid] = time.Now()
	}
	c.mu.Unlock()
	for _, a := range c.agents {
		a.DropStreams()
	}
}

// comeBack ends the absence of an agent.
func (c *cluster) comeBack(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.away, c.agents[i].uid)
}

// seen returns what the agents know of each other.
func (c *cluster) seen() map[string]Agent {
	all := map[string]Agent{}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.agents {
		since, away := c.away[a.uid]
		seen := Agent{Online: !away, For: time.Hour, Listed: true}
		if away {
			seen.For = time.Since(since)
		}
		all[a.uid] = seen
	}
	return all
}

// tick does what every agent does once a second.
func (c *cluster) tick() {
	c.t.Helper()
	for _, a := range c.agents {
		if err := a.Maintain(c.t.Context(), []string{a.uid}); err != nil {
			c.t.Errorf("%s: %v", a.uid, err)
		}
		for more := a.IsLeader(); more; {
			more, _ = a.ChangeVoters(c.t.Context(), c.seen()) // one that fails is tried again
		}
	}
	time.Sleep(time.Second)
}

// until lets time pass until a condition holds.
func (c *cluster) until(what string, holds func() bool) {
	c.t.Helper()
	for range 300 {
		if holds() {
			return
		}
		c.tick()
	}
	c.t.Fatalf("after 300 s still not so: %s\n%s", what, c.logs.String())
}

// votersAre reports whether the agents that are there agree on who votes.
func (c *cluster) votersAre(want ...int) func() bool {
	return func() bool {
		for i, a := range c.agents {
			if slices.Contains(want, i) != a.votes() {
				return false
			}
		}
		return true
	}
}

// statesAre reports whether all lists have come to a change, and no further.
func (c *cluster) statesAre(want uint64) func() bool {
	return func() bool {
		return !slices.ContainsFunc(c.lists, func(st *store.Store) bool { return st.State() != want })
	}
}

// leader returns the agent that leads for all who are there, or nil.
func (c *cluster) leader() *Consensus {
	for _, a := range c.agents {
		if _, there := c.reach(a.uid, a.uid); there && a.IsLeader() {
			return a
		}
	}
	return nil
}

// edit creates a node and fails the test when that was not done.
func (c *cluster) edit(key string) {
	c.t.Helper()
	testaid.NoError(c.t, c.tryEdit(c.leader(), key))
}

func (c *cluster) tryEdit(a *Consensus, key string) error {
	if a == nil {
		return errors.New("there is no leader")
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), editPatience)
	defer cancel()
	_, err := a.Propose(ctx, awa.Edit{Action: awa.Create, Data: fmt.Appendf(nil, `{"name":%q,"host":"h","port":1}`, key),
		Key: key})
	return err
}

// voters returns the agents that vote by what the leader's list says.
func (c *cluster) voters() (all []int) {
	held := c.leader().list.Meta().Voters.UIDs
	for i, a := range c.agents {
		if slices.Contains(held, a.uid) {
			all = append(all, i)
		}
	}
	return all
}

// TestCluster_RefusedEntries has a voter's disk fill up while entries are on their way to it, again and again. Each
// time it gets what it missed: see MaxRPCsInFlight.
func TestCluster_RefusedEntries(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.until("all vote", c.votersAre(0, 1, 2))
		const rounds, edits = 10, 8
		disk := c.agents[2].Disk
		for round := range rounds {
			disk.mu.Lock() // the voter does not answer until it has looked at its disk
			for i := range edits {
				c.edit(fmt.Sprintf("n%d-%d", round, i))
			}
			disk.code, disk.err = awa.DiskFull, syscall.ENOSPC
			disk.mu.Unlock()
			c.until("the voter has all edits", func() bool { return c.lists[2].State() == uint64((round+1)*edits) })
		}
	})
}

// TestCluster_SnapshotEndsOldLog has a voter whose log ends with an edit that was never agreed on get a snapshot of a
// later place. When it leads, it must not send that edit to one that was away.
func TestCluster_SnapshotEndsOldLog(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, c *cluster) {
		c.until("all vote", c.votersAre(0, 1, 2, 3, 4))
		for _, a := range c.agents {
			a.cfg.Timing.Entries = 400 // a quarter stays
			testaid.NoError(t, a.Restart(func() error { return nil }))
			time.Sleep(5 * time.Second)
		}
		c.until("one leads", func() bool { return c.leader() != nil })
		for i := range 50 {
			c.edit(fmt.Sprint("a", i))
		}
		old := c.leader()
		time.Sleep(time.Second)
		behind := 0
		if c.agents[behind] == old {
			behind = 1
		}
		c.leave(behind)
		const batch = 64 // raft.Config.MaxAppendEntries
		for i := range batch - 1 {
			c.edit(fmt.Sprint("b", i))
		}
		time.Sleep(time.Second)
		c.leave(slices.Index(c.agents, old))
		if err := c.tryEdit(old, "never"); err == nil {
			t.Fatal("an edit without a majority was made")
		}
		time.Sleep(5 * time.Second)
		for i := range 150 {
			c.edit(fmt.Sprint("c", i))
		}
		time.Sleep(time.Second)
		for i, a := range c.agents {
			if i != behind && a != old {
				testaid.NoError(t, a.run.Load().Snapshot().Error())
			}
		}
		c.comeBack(slices.Index(c.agents, old))
		want := c.leader().list.State()
		testaid.Eventually(t, "it has the snapshot", func() bool { return old.list.State() == want })
		time.Sleep(time.Second)
		id := raft.ServerID(old.uid)
		testaid.NoError(t, c.leader().run.Load().LeadershipTransferToServer(id, raft.ServerAddress(id)).Error())
		time.Sleep(time.Second)
		if !old.IsLeader() {
			t.Fatal("the one with the old log does not lead")
		}
		c.comeBack(behind)
		time.Sleep(20 * time.Second)
		c.edit("last")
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
