//go:build system

package faults

import (
	"math/rand/v2"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/test/support/testaid"
)

// chaos is a cluster under random faults, with a record of what happened.
type chaos struct {
	*cluster
	lasts     time.Duration
	rand      *rand.Rand
	client    *api.Client // on the monitor
	writers   map[*agent]*writer
	snapshots map[*agent][]snapshot // oldest first
	saved     string                // an earlier backup of the current history

	happens    map[string]int
	seen       map[position]seenList  // each list that an agent had
	differ     int                    // how often lists that contradict each other were seen
	dead       []span                 // when an agent was dead, or could not run
	unlisted   map[*agent][]span      // when an agent was not on the cluster's list
	dataLosses map[string][]time.Time // when a data directory was emptied, by the server's IP address
	events     []event
	ledger

	powerLosses, kills int // how agents died
}

// newChaos prepares servers whose agents don't run yet.
func newChaos(t *testing.T, servers int) *chaos {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv(envSeed); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("%s: %v, want a number", envSeed, err)
		}
	}
	c := &chaos{
		cluster:    newSmallCluster(t, servers),
		lasts:      *runFor,
		rand:       rand.New(rand.NewPCG(seed, 15)),
		writers:    map[*agent]*writer{},
		snapshots:  map[*agent][]snapshot{},
		happens:    map[string]int{},
		seen:       map[position]seenList{},
		unlisted:   map[*agent][]span{},
		dataLosses: map[string][]time.Time{},
	}
	t.Logf("The chaos lasts %v; its seed is %d (%s=%[2]d has it happen again).", c.lasts, seed, envSeed)
	c.connect()
	for _, a := range c.agents {
		a.log.expected = true                              // it logs an error when it abandons its history
		a.onTmpfs(16<<20 + int(c.lasts/time.Minute)*4<<20) // 2,000 changes a minute
	}
	return c
}

// connect makes the client on the monitor.
func (c *chaos) connect() {
	var err error
	c.client, err = newClient(c.clusterKey(), c.monitor)
	testaid.NoError(c.t, err)
	c.t.Cleanup(c.client.Close)
}

// event is an injected fault.
type event struct {
	span
	victim *agent // nil for all of them
}

// summarize logs what has happened, and checks that the writers got enough edits through.
func (c *chaos) summarize() {
	c.t.Helper()
	c.t.Logf("It happened: %v.", c.happens)
	c.t.Logf("Agents died %d times by a power loss, and %d times by kill -9.", c.powerLosses, c.kills)
	c.t.Logf("%d lists were seen; lists contradicted each other %d times.", len(c.seen), c.differ)
	if count := countEdits(c.edits, acknowledged); count < int(c.lasts.Seconds()) && !c.t.Failed() {
		c.t.Errorf("only %d edits were acknowledged", count)
	}
}

// endWriters ends the writers of these agents, and records their edits.
func (c *chaos) endWriters(agents ...*agent) {
	c.t.Helper()
	for _, a := range agents {
		if w, ok := c.writers[a]; ok {
			delete(c.writers, a)
			c.edits = append(c.edits, w.end(c.t)...)
		}
	}
}

// logStep logs a step of the test with its time.
func (c *chaos) logStep(format string, args ...any) {
	c.t.Helper()
	c.t.Logf(time.Now().Format(clockFormat)+": "+format, args...)
}

func (c *chaos) randomAgent() *agent { return c.agents[c.rand.IntN(len(c.agents))] }

// upTo returns a random duration below most.
func (c *chaos) upTo(most time.Duration) time.Duration {
	return time.Duration(c.rand.Int64N(int64(most)))
}

// allowance stretches a time in which a fault is excused, if the machine is busy. It at most doubles the time, because a
// longer allowance would hide the fault.
func allowance(usual time.Duration) time.Duration { return min(testaid.Stretch(usual), 2*usual) }

// oneIn returns true with a chance of one in n.
func (c *chaos) oneIn(n int) bool { return c.rand.IntN(n) == 0 }

// Long outages are not left to chance: one follows the first longFirst events, and then one in every longEvery.
const longFirst, longEvery = 6, 25

// The faults that each run must have.
const longOutage, closedLeaderPort = "long outage", "closed port of the leader"

// action is a kind of fault.
type action struct {
	name string
	do   func(*agent)
	all  bool // it affects other agents too
}

// nextAction returns a random fault, or a long outage if one is due.
func (c *chaos) nextAction() action {
	if len(c.events)%longEvery == longFirst {
		return action{longOutage, c.longOutage, true}
	}
	actions := []action{
		{"death", c.oneDies, false}, {"death", c.oneDies, false}, {"death of two", c.twoDie, true},
		{"SIGSTOP", c.freeze, false}, {"partition", c.partition, true}, {"partition", c.partition, true},
		{"rolled back", c.rollBack, false}, {"reinstalled", c.reinstall, false}, {"its disk is full", c.fillDisk, false},
		{"restored", c.restore, true}, {"recovered", c.recover, true}, {closedLeaderPort, c.closePort, false},
	}
	return actions[c.rand.IntN(len(actions))]
}

// inject injects one fault at a random agent, and waits until it is over.
func (c *chaos) inject(e action) { c.injectAt(e, c.randomAgent()) }

// injectAt is inject for a given agent. A closed port is always the leader's.
func (c *chaos) injectAt(e action, victim *agent) {
	if e.name == closedLeaderPort {
		victim = c.awaitLeader()
	}
	c.happens[e.name]++
	c.logStep("%s %s", e.name, victim.name)
	began := time.Now()
	e.do(victim)
	if e.all {
		victim = nil
	}
	c.events = append(c.events, event{span{began, time.Now()}, victim})
	c.collectSetAside(c.agents...)
	c.pause(3 * time.Second)
}

// pause lets the current fault last for a random time, up to most.
func (c *chaos) pause(most time.Duration) { c.watch(c.upTo(most)) }

// watch compares the lists for a time.
func (c *chaos) watch(lasts time.Duration) {
	over := time.NewTimer(lasts)
	defer over.Stop()
	for {
		c.neverOKWhileDifferent()
		select {
		case <-over.C:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// lieDead is like pause, for use while an agent is dead.
func (c *chaos) lieDead(most time.Duration) {
	from := time.Now()
	c.pause(most)
	c.dead = append(c.dead, span{from, time.Now()})
}

// heal ends all active faults.
func (c *chaos) heal() {
	for _, h := range c.hosts() {
		h.clearFirewall()
	}
	for _, a := range c.agents {
		a.signal(syscall.SIGCONT)
		a.revive()
	}
}
