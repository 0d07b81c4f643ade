//go:build system

package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// newSmallCluster prepares agents on separate hosts, without starting them.
func newSmallCluster(t *testing.T, size int) *cluster {
	t.Helper()
	c := &cluster{t: t, net: newNetwork(t), dir: t.TempDir()}
	c.monitor = c.net.addHost("monitor", 100)
	c.newKey(filepath.Base(c.clusterKey()))
	must(t, program.Path("awa-agent"), "key", "check", "--key-file", c.clusterKey(), c.checkKey())
	for i := 1; i <= size; i++ {
		h := c.net.addHost(fmt.Sprintf("h%d", i), i)
		c.agents = append(c.agents, c.newAgent(fmt.Sprintf("n%d", i), h, h.addr))
	}
	return c
}

// startAll starts the agents, the first as the founder, and waits until each is on the list.
func (c *cluster) startAll() {
	c.t.Helper()
	for i, a := range c.agents {
		if i == 0 {
			a.start("--first")
		} else {
			a.start("--join", c.n(1).host.addr)
		}
	}
	testaid.Await(c.t, waitMost, func() error {
		if got := c.ask(c.n(1)); len(got.Nodes) != len(c.agents) {
			return fmt.Errorf("%d nodes are on the list: %s", len(got.Nodes), got.Text)
		}
		return nil
	})
}

// awaitVoters waits until n agents vote.
func (c *cluster) awaitVoters(n int, most time.Duration) {
	c.t.Helper()
	testaid.Await(c.t, most, func() error {
		if got := c.ask(c.agents...); len(got.Voters) != n || got.Leader == "" {
			return fmt.Errorf("the leader is %q, the voters are %v: %s", got.Leader, got.Voters, got.Text)
		}
		return nil
	})
}

// awaitEdit waits until an agent accepts an edit, and returns how long that took.
func (c *cluster) awaitEdit(at *agent, name string) time.Duration {
	c.t.Helper()
	began := time.Now()
	testaid.Await(c.t, voterMost, func() error {
		out, err := c.monitor.command(program.Path("awa-agent"), "node", "add", name, "127.0.0.1", "1",
			"--agent", at.host.addr, "--key-file", c.clusterKey()).CombinedOutput()
		if err != nil && !strings.Contains(string(out), "is taken") {
			return fmt.Errorf("%s: %s", at.name, out)
		}
		return nil
	})
	return time.Since(began)
}

// A firewall reload drops the leader's new connections for 25 s, just as it is about to add its
// first voters. Existing connections keep working. An agent that missed the configuration doesn't
// vote, and ten seconds later every agent accepts edits.
func TestEnlist_newConnectionsDropped(t *testing.T) {
	t.Parallel()
	c := newSmallCluster(t, 3)
	c.startAll()
	first := c.n(1).host
	first.iptables("-A", "OUTPUT", "!", "-o", "lo", "-p", "tcp", "--syn", "-j", "DROP")
	from := c.n(1).log.len()
	testaid.Await(t, waitMost, func() error {
		if !strings.Contains(c.n(1).log.String()[from:], `"step":"enlist"`) {
			return errors.New("it has enlisted nobody")
		}
		return nil
	})
	over := time.NewTimer(25 * time.Second) // the duration of the fault
	defer over.Stop()
	<-over.C
	first.clearFirewall()
	healed := time.Now()
	for i, a := range c.agents {
		c.awaitEdit(a, fmt.Sprint("x", i))
	}
	if took := time.Since(healed); took > testaid.Stretch(10*time.Second) {
		t.Errorf("the list could be edited after %v", took)
	}
	c.awaitVoters(3, voterMost)
	c.n(1).powerOff()
	c.awaitEdit(c.n(2), "with-two-of-three") // so the others do vote
	c.n(1).revive()
}

// A voter's disk fills up and is freed again. The voter reports the full disk. Within ten seconds
// afterwards it follows and votes again, even if it was restarted in between.
func TestDiskFull(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(a *agent){
		"it goes on":      func(*agent) {},
		"it is restarted": func(a *agent) { a.kill(); a.start() },
	} {
		t.Run(name, func(t *testing.T) { fillUp(t, meanwhile) })
	}
}

func fillUp(t *testing.T, meanwhile func(*agent)) {
	c := newSmallCluster(t, 3)
	full := c.n(2)
	full.log.expected = true // it logs the full disk
	full.onTmpfs(3 << 20)
	c.startAll()
	c.awaitVoters(3, voterMost)
	filler := filepath.Join(full.data(), "filler")
	fill(t, filler)
	w := startWriter(t, c.n(1)) // the file still has free pages for a while
	testaid.Await(t, waitMost, func() error {
		if got := c.ask(c.n(1)); got.State != 2 || !got.hasCodeFor("DISK_FULL", full.name) {
			return fmt.Errorf("check_awa says %d, %v", got.State, got.Health)
		}
		return nil
	})
	meanwhile(full)
	c.awaitEdit(c.n(3), "still-full")
	if countEdits(w.end(t), acknowledged) == 0 {
		t.Error("no edit was acknowledged")
	}

	testaid.NoError(t, os.Remove(filler))
	began := time.Now()
	testaid.Await(t, waitMost, func() error {
		if got := c.ask(full); got.hasCodeFor("DISK_FULL", full.name) {
			return fmt.Errorf("check_awa says %v", got.Health)
		}
		return c.checkListed(full, "still-full")
	})
	if took := time.Since(began); took > testaid.Stretch(10*time.Second) {
		t.Errorf("it was level after %v", took)
	}
	// It votes: with one of the others it is a majority.
	other := c.n(3)
	if c.ask(c.n(1)).Leader == other.name {
		other = c.n(1)
	}
	other.powerOff()
	c.awaitEdit(full, "with-its-vote")
	other.revive()
}

// An agent with a full disk is about to become a voter, and the leader's log is truncated. So the
// write that fails is a snapshot, not a log entry.
func TestDiskFull_snapshot(t *testing.T) {
	t.Parallel()
	c := newSmallCluster(t, 3)
	first, full := c.n(1), c.n(2)
	full.log.expected = true // it logs the full disk
	full.onTmpfs(3 << 20)
	first.start("--first")
	testaid.Await(t, waitMost, func() error { return c.checkListed(first, first.name) })
	first.stop()
	must(t, program.Path("awa-agent"), "recover", "--data-dir", first.data(), "--key-file", first.key)
	c.startAll()
	filler := filepath.Join(full.data(), "filler")
	fill(t, filler)
	testaid.Await(t, voterMost, func() error {
		if got := c.ask(first); got.State != 2 || !got.hasCodeFor("DISK_FULL", full.name) {
			return fmt.Errorf("check_awa says %d, %v", got.State, got.Health)
		}
		return nil
	})
	testaid.NoError(t, os.Remove(filler))
	c.awaitVoters(3, voterMost)
}

// onTmpfs mounts a tmpfs of size bytes on the agent's data directory.
func (a *agent) onTmpfs(size int) {
	t := a.c.t
	t.Helper()
	options := fmt.Sprintf("size=%d,mode=0700", size)
	testaid.NoError(t, errors.Join(os.Mkdir(a.data(), 0o700), syscall.Mount("tmpfs", a.data(), "tmpfs", 0, options)))
	t.Cleanup(func() {
		a.kill()
		if err := syscall.Unmount(a.data(), 0); err != nil {
			t.Error(err)
		}
	})
}

// fill writes a file until its disk is full.
func fill(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	testaid.NoError(t, err)
	defer f.Close()
	for block := make([]byte, 4<<10); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// hasCodeFor reports whether a health code is active for an agent.
func (a answer) hasCodeFor(code, agent string) bool {
	for _, h := range a.Health {
		if h.Code == code && h.Agent == agent {
			return true
		}
	}
	return false
}

// checkListed returns an error unless a node is on an agent's list.
func (c *cluster) checkListed(a *agent, name string) error {
	got := c.ask(a)
	if got.Agent != a.name || !slices.ContainsFunc(got.Nodes, func(n nodeAnswer) bool { return n.Name == name }) {
		return fmt.Errorf("%s does not hold %s", a.name, name)
	}
	return nil
}
