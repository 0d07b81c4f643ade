//go:build system

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// checkUpgradedData starts today's program on every agent's data directory, and checks that each has the
// released agent's whole list.
func (c *cluster) checkUpgradedData(want list) {
	c.t.Helper()
	c.upgradeAll()
	c.awaitOK(c.check, len(c.agents))
	c.awaitSameLength(c.agents...)
	for _, a := range c.agents {
		wantSameList(c.t, "today's awa-agent at "+a.Name, c.read(c.agent, a), want)
	}
	// Today's program must also reopen the data that it wrote.
	last := c.agents[len(c.agents)-1]
	c.run(c.agent, last, "node", "set", "a1", "--label", "after=upgrade")
	c.awaitSameLength(c.agents...)
	want = c.read(c.agent, last)
	c.upgradeAll()
	c.awaitOK(c.check, len(c.agents))
	for _, a := range c.agents {
		wantSameList(c.t, "the second start of "+a.Name, c.read(c.agent, a), want)
	}
}

// fill makes edits of each kind with a released awa-agent.
func (c *cluster) fill(a *program.Agent) {
	c.t.Helper()
	for _, name := range []string{"x1", "x2", "X3"} {
		c.run(c.agent, a, "node", "add", name, "127.0.0.1", c.port, "--label", "role=db", "--label", "note=two  <wörds>")
	}
	c.run(c.agent, a, "node", "set", "x1", "--name", "x4", "--label", "role=", "--label", "rack=7")
	c.run(c.agent, a, "node", "maintain", "x4", "--for", "2h")
	c.run(c.agent, a, "node", "remove", "x2")
}

func TestData_one_agent(t *testing.T) {
	t.Parallel()
	everyCommit(t, func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 1)
		c.start(1)
		c.fill(c.agents[0])
		c.checkUpgradedData(c.read(c.agent, c.agents[0]))
	})
}

// TestData_stopAll upgrades a healthy cluster as CHANGELOG.md says for earlier builds: stop all, install,
// start all.
func TestData_stopAll(t *testing.T) {
	t.Parallel()
	everyCommit(t, func(t *testing.T, commit string) {
		c := newCluster(t, commit, program.NewKey(t), 3)
		c.start(3)
		c.fill(c.agents[1])
		c.awaitSameLength(c.agents...)
		c.checkUpgradedData(c.read(c.agent, c.agents[0]))
	})
}

// TestData_three_agents kills agents during edits. Raft's snapshot contains changes, because a
// restored agent starts from one.
func TestData_three_agents(t *testing.T) {
	t.Parallel()
	everyCommit(t, func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 3)
		first := c.agents[0]
		first.Start()
		first.Log.Wait(t, time.Minute, func(l program.LogLine) bool { return l.Msg == "registered" }, first.Ended)
		c.fill(first)
		c.restore(c.agent, c.backup())
		c.start(3)
		c.agents[2].Kill()
		c.run(c.agent, c.agents[1], "node", "set", "x4", "--label", "rack=8")
		c.awaitSameLength(c.agents[:2]...)
		c.agents[1].Kill()
		c.checkUpgradedData(c.read(c.agent, c.agents[0]))
	})
}

// TestData_backup restores a release's backup with today's program.
func TestData_backup(t *testing.T) {
	t.Parallel()
	everyCommit(t, func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 1)
		c.start(1)
		a, today := c.agents[0], program.Path("awa-agent")
		c.fill(a)
		want := c.read(c.agent, a)
		c.restore(today, c.backup())
		c.upgradeAll()
		c.awaitOK(c.check, 1)
		got := c.read(today, a)
		// The agent has registered itself again, because it has another data directory.
		got.Digest, got.Changes = "", got.Changes[:len(want.Changes)]
		got.nodes, want.nodes = got.nodes[1:], want.nodes[1:]
		wantSameList(t, "the restored list", got, want)
	})
}

// backup saves the list of the first agent with the released program.
func (c *cluster) backup() (file string) {
	c.t.Helper()
	file = filepath.Join(c.t.TempDir(), "list.json")
	c.run(c.agent, c.agents[0], "backup", file)
	return file
}

// restore restores a backup into a new data directory for the first agent, with the given awa-agent.
func (c *cluster) restore(agent, backup string) {
	c.t.Helper()
	a := c.agents[0]
	a.Kill()
	testaid.NoError(c.t, os.RemoveAll(a.Data()))
	if r := run(c.t, agent, "restore", backup, "--data-dir", a.Data()); r.Code != 0 {
		c.t.Fatalf("restore: %s", r.Errors)
	}
}

// TestData_key rotates the cluster key as each version's README describes.
func TestData_key(t *testing.T) {
	t.Parallel()
	everyCommit(t, func(t *testing.T, commit string) {
		old, next := readFile(t, program.NewKey(t)), readFile(t, program.NewKey(t))
		key := filepath.Join(t.TempDir(), "cluster.key")
		write(t, key, old)
		c := newCluster(t, commit, key, 1)
		c.start(1)
		a := c.agents[0]
		c.fill(a)
		for i, text := range []string{old + next, next + old, next} {
			write(t, key, text)
			a.Signal(syscall.SIGHUP)
			testaid.Eventually(t, "the agent reads its key file", func() bool {
				return strings.Count(a.Log.String(), "read the key file again") == i+1
			})
		}
		c.run(c.agent, a, "node", "set", "x4", "--label", "rack=8")
		c.checkUpgradedData(c.read(c.agent, a))
	})
}

func readFile(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	testaid.NoError(t, err)
	return string(text)
}

func write(t testing.TB, path, text string) {
	t.Helper()
	testaid.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// TestData_many opens 20,000 changes of a few nodes, which a released program has
// restored from a backup.
func TestData_many(t *testing.T) {
	t.Parallel()
	everyCommit(t, func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 1)
		const nodes, count = 50, 20_000
		saved := list{Format: 1, Cluster: strings.Repeat("c", 32), History: "1-0123456789abcdef", State: count}
		for i := range count {
			n, action := i%nodes, awa.Update
			if i < nodes {
				action = awa.Create
			}
			saved.Changes = append(saved.Changes, map[string]any{"id": i + 1, "action": action, "key": fmt.Sprint("key", i),
				"data": fmt.Sprintf(`{"id":%d,"name":"x%d","host":"127.0.0.1","port":"%s","labels":{"n":"%d"}}`, n+1, n, c.port, i)})
		}
		text, err := json.Marshal(saved)
		testaid.NoError(t, err)
		backup := filepath.Join(t.TempDir(), "list.json")
		write(t, backup, string(text))
		c.restore(c.agent, backup)
		c.start(1)
		c.checkUpgradedData(c.read(c.agent, c.agents[0]))
	})
}
