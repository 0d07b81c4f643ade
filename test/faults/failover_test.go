//go:build system && timing

package faults

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// failures is the number of leader failures that TestFailover takes the median of.
const failures = 10

const (
	// forwardMost is how much longer an edit may take because it is forwarded.
	forwardMost = 500 * time.Millisecond
	// ownListWait is how long an agent waits for a client's edit to show in its own list. A voter that the leader can't
	// reach waits in vain.
	ownListWait = time.Second
)

// TestFailover measures how long edits are blocked when the leader fails: from the
// failure until an edit at another agent succeeds. It also measures how much longer an
// edit takes along a line of five agents, each of which reaches only its
// neighbors, than at the leader.
func TestFailover(t *testing.T) {
	c := newSmallCluster(t, 5)
	c.startAll()
	var out strings.Builder
	report := func(name string, times []time.Duration, most time.Duration) {
		fmt.Fprintf(&out, "%-36s %-24s %.1f\n", name, spread(times), most.Seconds())
		if median := slices.Sorted(slices.Values(times))[len(times)/2]; median > most {
			t.Errorf("%s: node add was delayed by a median of %v, want at most %v", name, median, most)
		}
	}
	for _, f := range []struct {
		name   string
		breaks func(*agent)
		mend   func(*agent)
		most   time.Duration
	}{
		{"the leader is killed", (*agent).kill, func(a *agent) { a.start() }, 2500 * time.Millisecond},
		{"the leader loses power", (*agent).powerOff, func(a *agent) { a.start() }, 3 * time.Second},
		{"the leader hangs", func(a *agent) { a.signal(syscall.SIGSTOP) }, func(a *agent) { a.signal(syscall.SIGCONT) },
			3 * time.Second},
		{"the leader is cut off", func(a *agent) { a.host.cutOff() }, func(a *agent) { a.host.clearFirewall() }, 3 * time.Second},
	} {
		var times []time.Duration
		for i := range failures {
			leader, other := c.awaitLeader(), c.n(1)
			if leader == other {
				other = c.n(2)
			}
			broken := time.Now()
			f.breaks(leader)
			c.awaitEdit(other, fmt.Sprint(strings.ReplaceAll(f.name, " ", "-"), i))
			times = append(times, time.Since(broken))
			f.mend(leader)
		}
		report(f.name, times, f.most)
	}

	c.electionIsNoAlarm()

	leader := c.awaitLeader()
	line := slices.Insert(c.except(leader), 1, leader) // the last place from which it reaches a majority
	cutToLine(line)
	c.awaitLine(line)
	more := make([][]time.Duration, len(line)-2)
	for i := range failures {
		atLeader := c.awaitEdit(leader, fmt.Sprint("leader", i))
		for j, a := range line[2:] {
			more[j] = append(more[j], c.awaitEdit(a, fmt.Sprint(a.name, "-", i))-atLeader)
		}
	}
	report("a line, next to the leader", more[0], forwardMost)
	report("a line, 2 hops from the leader", more[1], forwardMost+ownListWait)
	report("a line, 3 hops from the leader", more[2], forwardMost+ownListWait)
	fmt.Printf("\nEdits, min / median / max of %d, in seconds.\n%-36s %-24s %s\n%s\n", failures, "what",
		"until one is decided", "at most", out.String())
}

// electionIsNoAlarm cuts the leader's power, and polls the health codes until there is a new leader.
func (c *cluster) electionIsNoAlarm() {
	c.t.Helper()
	old := c.awaitLeader()
	old.powerOff()
	others := c.except(old)
	testaid.Await(c.t, waitMost, func() error {
		got := c.ask(others...)
		if got.hasCodeFor("NO_LEADER", "") || got.hasCodeFor("NO_LEADER", others[0].name) {
			c.t.Errorf("check_awa during an election has the health %v, want no NO_LEADER", got.Health)
		}
		if got.Leader == "" || got.Leader == old.name {
			return fmt.Errorf("check_awa names the leader %q, want a successor of %s", got.Leader, old.name)
		}
		return nil
	})
	old.start()
	c.awaitLeader()
}

// cutToLine lets each agent reach only its neighbors.
func cutToLine(line []*agent) {
	for i, a := range line {
		for j, b := range line {
			if j > i+1 || j < i-1 {
				a.host.dropFrom(b.host)
			}
		}
	}
}

// awaitLine waits until each agent takes only its neighbors for online. Until then, it may forward an edit into a cut.
func (c *cluster) awaitLine(line []*agent) {
	c.t.Helper()
	for i, a := range line {
		testaid.Await(c.t, noticeWithin, func() error {
			got := c.ask(a)
			for j, b := range line {
				if isCut := j > i+1 || j < i-1; isCut && got.verdictOf(b.name) == string(awa.Online) {
					return fmt.Errorf("%s takes %s for online", a.name, b.name)
				}
			}
			return nil
		})
	}
}
