//go:build system && !only

package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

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
// afterwards it follows and votes again, even if it was restarted in between. The health code ends too.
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
	full.onTmpfs(16 << 20)
	c.startAll()
	c.awaitVoters(3, voterMost)
	filler := filepath.Join(full.data(), "filler")
	fill(t, filler)
	w := startWriter(t, c.n(1))
	c.addBulk(c.n(1))
	full.awaitFailedWrite(waitMost)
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
	testaid.Await(t, waitMost, func() error { return c.checkListed(full, "still-full") })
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
	testaid.Await(t, diskCodeEndsWithin, func() error {
		if got := c.ask(full); got.hasCodeFor("DISK_FULL", full.name) {
			return fmt.Errorf("check_awa says %v", got.Health)
		}
		return nil
	})
}

// diskCodeEndsWithin is the manual's "about 30 s".
const diskCodeEndsWithin = 35 * time.Second

// addBulk adds nodes whose labels need more than the spare space that a data file keeps for a full disk.
func (c *cluster) addBulk(at *agent) {
	c.t.Helper()
	var labels []string
	for i := range 60 {
		labels = append(labels, "--label", fmt.Sprintf("k%d=%s", i, strings.Repeat("x", 250)))
	}
	for i := range 40 {
		c.edit(at, append([]string{"node", "add", fmt.Sprint("bulk", i), "127.0.0.1", "1"}, labels...)...)
	}
}

// awaitFailedWrite waits until the agent has failed to store a change. DISK_FULL alone doesn't prove that.
func (a *agent) awaitFailedWrite(within time.Duration) {
	a.c.t.Helper()
	testaid.Await(a.c.t, within, func() error {
		if !strings.Contains(a.log.String(), "can't write to the disk") {
			return fmt.Errorf("no write of %s has failed", a.name)
		}
		return nil
	})
}

// An agent with a full disk is about to become a voter, and the leader's log is truncated. So the
// write that fails is a snapshot, not a log entry.
func TestDiskFull_snapshot(t *testing.T) {
	t.Parallel()
	c := newSmallCluster(t, 3)
	first, full := c.n(1), c.n(2)
	full.log.expected = true // it logs the full disk
	full.onTmpfs(16 << 20)
	first.start("--first")
	testaid.Await(t, waitMost, func() error { return c.checkListed(first, first.name) })
	c.addBulk(first)
	first.stop()
	must(t, program.Path("awa-agent"), "recover", "--data-dir", first.data(), "--key-file", first.key)
	first.start()
	for _, a := range c.agents[1:] {
		a.start("--join", first.host.addr)
		testaid.Await(t, waitMost, func() error { return c.checkListed(a, a.name) })
	}
	filler := filepath.Join(full.data(), "filler")
	fill(t, filler)
	full.awaitFailedWrite(voterMost)
	testaid.Await(t, waitMost, func() error {
		if got := c.ask(first); got.State != 2 || !got.hasCodeFor("DISK_FULL", full.name) {
			return fmt.Errorf("check_awa says %d, %v", got.State, got.Health)
		}
		return nil
	})
	testaid.NoError(t, os.Remove(filler))
	c.awaitVoters(3, voterMost)
}

// checkListed returns an error unless a node is on an agent's list.
func (c *cluster) checkListed(a *agent, name string) error {
	got := c.ask(a)
	if got.Agent != a.name || !slices.ContainsFunc(got.Nodes, func(n nodeAnswer) bool { return n.Name == name }) {
		return fmt.Errorf("%s does not hold %s", a.name, name)
	}
	return nil
}
