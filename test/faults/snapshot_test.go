//go:build system

package faults

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// snapshot is a copy of an agent's data directory at one instant, like a snapshot of a virtual machine.
type snapshot struct {
	agent   *agent
	dir     string
	taken   time.Time
	servers int      // the size of the cluster
	self    awa.Self // the agent's answer to a ping just afterwards
}

// String describes the snapshot for the test log.
func (s snapshot) String() string {
	return fmt.Sprintf("%s to %s (change %d, %d servers, %d voters)", s.agent.name, s.taken.Format(clockFormat),
		s.self.State, s.servers, len(votersOf(s.self)))
}

// takeSnapshot copies the data directory of a running agent while its process is stopped.
func (c *chaos) takeSnapshot(a *agent) {
	c.t.Helper()
	s := snapshot{agent: a, dir: c.t.TempDir(), taken: time.Now(), servers: len(c.agents)}
	a.signal(syscall.SIGSTOP)
	// The signal is asynchronous: wait until all threads have stopped.
	testaid.NoError(c.t, unix.Waitid(unix.P_PID, a.process.PID(), &unix.Siginfo{}, unix.WSTOPPED|unix.WNOWAIT, nil))
	must(c.t, "cp", "-a", a.data()+"/.", s.dir)
	a.signal(syscall.SIGCONT)
	s.self = c.awaitPing(a)
	c.snapshots[a] = append(c.snapshots[a], s)
	c.happens["snapshot"]++
}

// dropSnapshots deletes all snapshots of an agent.
func (c *chaos) dropSnapshots(a *agent) {
	c.t.Helper()
	c.dropSnapshotsIf(a, func(snapshot) bool { return true })
}

// dropSnapshotsIf deletes the matching snapshots of an agent.
func (c *chaos) dropSnapshotsIf(a *agent, matches func(snapshot) bool) {
	c.t.Helper()
	var kept []snapshot
	for _, s := range c.snapshots[a] {
		if matches(s) {
			testaid.NoError(c.t, os.RemoveAll(s.dir))
		} else {
			kept = append(kept, s)
		}
	}
	c.snapshots[a] = kept
}

// restorePlan says how agents return to their snapshots.
type restorePlan struct {
	snapshots []snapshot    // one for each agent
	whileDead func()        // may be nil
	linkDelay time.Duration // how long after the agents their links come up
	// quiet pauses the agents' writers until the agents must have heard from the others.
	// No conflicting edit is permitted then, so nothing at all may be set aside.
	quiet bool
}

const (
	// linkDelayMost is longer than an agent's background check interval.
	linkDelayMost = 7 * time.Second
	// hearWithin is how long after its link came up a rolled-back agent may still accept a conflicting edit.
	hearWithin = 3 * time.Second
)

// withRandomStart chooses when the links come up, and whether the writers pause.
func (c *chaos) withRandomStart(plan restorePlan) restorePlan {
	if !c.oneIn(4) {
		plan.linkDelay = c.upTo(linkDelayMost)
	}
	plan.quiet = c.oneIn(2)
	return plan
}

// agents returns the agents to roll back.
func (p restorePlan) agents() []*agent {
	var all []*agent
	for _, s := range p.snapshots {
		all = append(all, s.agent)
	}
	return all
}

// restoreSnapshots lets agents die and starts them from their snapshots. All other agents must be running.
// It returns its entry in the ledger once the agents must have heard from the others.
func (c *chaos) restoreSnapshots(plan restorePlan) rollback {
	c.t.Helper()
	r := rollback{agents: plan.agents()}
	r.majorityLost = c.losesMajority(r.agents)
	for _, a := range r.agents {
		c.die(a)
	}
	if plan.whileDead != nil {
		plan.whileDead()
	}
	if plan.quiet {
		c.happens["quiet restore"]++
		c.signalWriters(r.agents, syscall.SIGSTOP)
		defer c.signalWriters(r.agents, syscall.SIGCONT)
	}
	r.kept = c.lastChangeWithout(r.agents)
	r.undone.from = time.Now()
	var story []string
	for _, s := range plan.snapshots {
		c.loseData(s.agent)
		must(c.t, "cp", "-a", s.dir+"/.", s.agent.data())
		if s.taken.Before(r.undone.from) {
			r.undone.from = s.taken
		}
		story = append(story, s.String())
	}
	c.logStep("restoring %s; the others have change %d; majority lost: %t, link delay: %v, writers paused: %t",
		strings.Join(story, " and "), r.kept, r.majorityLost, plan.linkDelay.Round(time.Millisecond), plan.quiet)

	r.undone.to = time.Now()
	c.startWithLateLinks(r.agents, plan.linkDelay)
	r.unaware = span{r.undone.to, time.Now().Add(allowance(hearWithin))}
	c.rollbacks = append(c.rollbacks, r)
	c.watch(time.Until(r.unaware.to))
	return r
}

// startWithLateLinks starts agents, and brings their links up after a delay. Without a delay, the links come up first.
func (c *chaos) startWithLateLinks(agents []*agent, delay time.Duration) {
	c.t.Helper()
	if delay == 0 {
		for _, a := range agents {
			a.start()
		}
		return
	}
	for _, a := range agents {
		a.host.truth.begin(linkCut, a.host, nil)
		a.host.linkDown()
		a.spawn()
	}
	sleep(context.Background(), delay)
	for _, a := range agents {
		a.host.powerOn()
		a.host.truth.end(linkCut, a.host)
		c.logStep("the link of %s is up", a.name)
	}
}

func (c *chaos) signalWriters(agents []*agent, sig syscall.Signal) {
	for _, a := range agents {
		c.writers[a].signal(sig)
	}
}

// losesMajority reports whether the newest voters have no majority without these agents.
func (c *chaos) losesMajority(lost []*agent) bool {
	c.t.Helper()
	var newest awa.VoterSet
	var others []string
	for _, a := range c.agents {
		self := c.awaitPing(a)
		if self.Voters != nil && self.Voters.Index >= newest.Index {
			newest = *self.Voters
		}
		if !slices.Contains(lost, a) {
			others = append(others, self.UID)
		}
	}
	left := 0
	for _, uid := range newest.UIDs {
		if slices.Contains(others, uid) {
			left++
		}
	}
	return left <= len(newest.UIDs)/2
}

// lastChangeWithout returns the number of the last change that any other agent has.
func (c *chaos) lastChangeWithout(lost []*agent) uint64 {
	c.t.Helper()
	var last uint64
	for _, a := range c.agents {
		if !slices.Contains(lost, a) {
			last = max(last, c.awaitPing(a).State)
		}
	}
	return last
}

// votersOf returns the uids of the voters that an agent knows.
func votersOf(self awa.Self) []string {
	if self.Voters == nil {
		return nil
	}
	return self.Voters.UIDs
}
