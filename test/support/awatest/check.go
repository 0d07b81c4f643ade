package awatest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// finish asserts the invariants after every test. With the network healed and every agent running,
// the cluster must accept an edit. All agents must have the same changes, with ids 1, 2, 3, … Every
// reply to a client must match the list. Each data directory must reopen, with the nodes that its
// changes produce.
func (c *Cluster) finish() {
	c.Heal()
	for i := range c.Len() {
		if a := c.agent(i); !c.Up(i) && a.died {
			c.t.Errorf("agent %d ended by itself: %v", i, a.err)
		}
	}
	// Skip the checks if the test has already failed, but still stop its agents.
	if !c.t.Failed() {
		if err := c.settle(); err != nil {
			c.t.Errorf("at the end: %v", err)
		}
	}
	c.Stop(c.Running()...)
	for i := range c.Len() { // those that were killed and not started again
		if err := c.waitStopped(i); err != nil {
			c.t.Errorf("agent %d ended with an error: %v", i, err)
		}
	}
	if !c.t.Failed() {
		if err := c.checkFolders(); err != nil {
			c.t.Errorf("after the end: %v", err)
		}
	}
	c.client.Close()
	c.net.close()
	if !c.t.Failed() {
		return
	}
	for i := range c.Len() {
		c.t.Logf("agent %d, uid %s:\n%s", i, c.UID(i), c.agent(i).log.tail())
	}
}

// Main runs a package's tests and returns the exit code. It checks for leaked goroutines only after the last
// test, because a goroutine can't be attributed to one of several parallel tests.
func Main(m *testing.M) int {
	if code := m.Run(); code != 0 {
		return code
	}
	// A request that was interrupted by killing its agent ends only when it times out.
	if err := eventually(func() error { return goleak.Find(ignoredGoroutines()...) }); err != nil {
		fmt.Fprintln(os.Stderr, "after all tests:", err)
		return 1
	}
	return 0
}

// ignoredGoroutines lists the goroutines to ignore: libraries give us no way to end them.
func ignoredGoroutines() []goleak.Option {
	return []goleak.Option{
		// Checks only every ten seconds whether its server has stopped.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"),
		// Updates the Date header for all servers in the process.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreTopFunction(testaid.RaftFuture),
	}
}

// members are the agents that belong to the cluster and have been started.
func (c *Cluster) members() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []int
	for i, a := range c.agents {
		if a.done != nil && !a.left {
			all = append(all, i)
		}
	}
	return all
}

// settle starts the stopped agents and waits until all lists are identical and correct.
func (c *Cluster) settle() error {
	members := c.members()
	if len(members) == 0 {
		return nil
	}
	for _, i := range members {
		if !c.Up(i) {
			if err := c.TryStart(i); err != nil {
				return fmt.Errorf("agent %d does not start: %w", i, err)
			}
		}
	}
	if err := eventually(func() error { return c.checkRegistered(members) }); err != nil {
		return err
	}
	// This edit is ordered after all edits with an unknown outcome, so none of those can still commit
	// while the lists are compared.
	last := CreateEdit("end-of-test")
	err := eventually(func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
		defer cancel()
		_, _, err := c.Edit(ctx, members[0], last)
		return err
	})
	if err != nil {
		return fmt.Errorf("the whole cluster takes no edit: %w", err)
	}
	changes, err := c.waitSameChanges()
	if err != nil {
		return err
	}
	return c.outcomes.check(changes)
}

// checkRegistered returns an error unless each agent's own list has an up-to-date entry for it.
func (c *Cluster) checkRegistered(agents []int) error {
	for _, i := range agents {
		changes, err := c.Changes(i)
		if err != nil {
			return fmt.Errorf("agent %d: %w", i, err)
		}
		l, err := awa.Replay(changes)
		if err != nil {
			return fmt.Errorf("agent %d: %w", i, err)
		}
		if !slices.ContainsFunc(l.Nodes(), func(n awa.Node) bool { return n.UID == c.UID(i) && n.Addr() == c.Addr(i) }) {
			return fmt.Errorf("agent %d is not on its list with its address %s", i, c.Addr(i))
		}
	}
	return nil
}

// WaitSame waits until all running agents have the same changes, and returns them. Don't call it
// while edits are in progress.
func (c *Cluster) WaitSame() []awa.Change {
	c.t.Helper()
	changes, err := c.waitSameChanges()
	if err != nil {
		c.t.Fatal(err)
	}
	return changes
}

func (c *Cluster) waitSameChanges() ([]awa.Change, error) {
	var changes []awa.Change
	err := eventually(func() error {
		running := c.running()
		if len(running) == 0 {
			return errors.New("no agent runs")
		}
		var selfs []awa.Self
		for _, i := range running {
			self, err := c.joined(i)
			if err != nil {
				return err
			}
			selfs = append(selfs, self)
		}
		for i, self := range selfs {
			if first := selfs[0]; self.State != first.State || self.Cluster != first.Cluster || self.History != first.History {
				return fmt.Errorf("agent %d holds state %d of %s %s, agent %d state %d of %s %s", running[0], first.State,
					first.Cluster, first.History, running[i], self.State, self.Cluster, self.History)
			}
		}
		var err error
		changes, err = c.compare(running)
		return err
	})
	return changes, err
}

// running returns the cluster members that are running.
func (c *Cluster) running() []int {
	return slices.DeleteFunc(c.members(), func(i int) bool { return !c.Up(i) })
}

// compare fetches the agents' lists and returns an error unless they are byte-identical.
func (c *Cluster) compare(agents []int) ([]awa.Change, error) {
	var first []awa.Change
	for n, i := range agents {
		changes, err := c.Changes(i)
		if err != nil {
			return nil, fmt.Errorf("agent %d: %w", i, err)
		}
		if n == 0 {
			first = changes
		}
		if err := sameChanges(first, changes); err != nil {
			return nil, fmt.Errorf("agents %d and %d: %w", agents[0], i, err)
		}
	}
	return first, nil
}

func sameChanges(a, b []awa.Change) error {
	for i, c := range a {
		if c.ID != uint64(i)+1 {
			return fmt.Errorf("change %d stands at place %d", c.ID, i+1)
		}
		if i >= len(b) {
			break
		}
		other := b[i]
		c.Asked, other.Asked = "", "" // only the agents that committed it have this field
		if other != c {
			return fmt.Errorf("change %d differs: %+v and %+v", c.ID, c, b[i])
		}
	}
	if len(a) != len(b) {
		return fmt.Errorf("they hold %d and %d changes", len(a), len(b))
	}
	return nil
}

// Changes fetches all changes of an agent.
func (c *Cluster) Changes(i int) ([]awa.Change, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	var all []awa.Change
	for {
		set, err := c.client.Sync(ctx, c.Addr(i), awa.Position{State: uint64(len(all))}, 0)
		if err != nil {
			return nil, err
		}
		if all = append(all, set.Changes...); len(set.Changes) == 0 || uint64(len(all)) >= set.State {
			return all, nil
		}
	}
}

// Nodes are the nodes of an agent's list, by name.
func (c *Cluster) Nodes(i int) map[string]awa.Node {
	c.t.Helper()
	changes, err := c.Changes(i)
	if err != nil {
		c.t.Fatalf("the changes of agent %d: %v", i, err)
	}
	l, err := awa.Replay(changes)
	if err != nil {
		c.t.Fatalf("the changes of agent %d: %v", i, err)
	}
	nodes := map[string]awa.Node{}
	for _, n := range l.Nodes() {
		nodes[n.Name] = n
	}
	return nodes
}

// checkFolders opens the stopped agents' data directories, which verifies the files, and checks
// that their contents match.
func (c *Cluster) checkFolders() error {
	var first []awa.Change
	for _, i := range c.members() {
		changes, err := checkFolder(c.Dir(i))
		if err != nil {
			return fmt.Errorf("the data directory of agent %d: %w", i, err)
		}
		if first == nil {
			first = changes
		}
		if err := sameChanges(first, changes); err != nil {
			return fmt.Errorf("the data directories of agents 0 and %d: %w", i, err)
		}
	}
	return c.outcomes.check(first)
}

// checkFolder returns the changes in a data directory, or an error if replaying them doesn't
// produce its nodes.
func checkFolder(dir string) (changes []awa.Change, err error) {
	st, err := store.Open(filepath.Join(dir, "awa.db"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, st.Close()) }()
	if changes, err = st.Changes(0, 0); err != nil {
		return nil, err
	}
	l, err := awa.Replay(changes)
	if err != nil {
		return nil, err
	}
	if want, have := toJSON(l.Nodes()), toJSON(st.Nodes()); want != have {
		return nil, fmt.Errorf("the changes make %s, and the nodes are %s", want, have)
	}
	return changes, nil
}
