//go:build system

package faults

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// chaos is a cluster to which everything happens, and what is known of it.
type chaos struct {
	*cluster
	rand    *rand.Rand
	kept    map[*agent]string // a copy of a data directory, from some time ago
	saved   string            // a backup of the history of now, from some time ago
	happens map[string]int
	seen    map[position]string // each list that an agent had, and whose it was
	differ  int                 // how often lists that contradict each other were seen
	dead    []span              // when an agent was dead, or could not run
	events  []event

	powerLosses, kills int // how agents died
}

// event is something that happened.
type event struct {
	span
	victim *agent // nil for all of them
}

// TestChaos has everything happen to five agents in random order, while each of
// them takes edits. In the end all lists are the same and hold every acknowledged
// edit once, except those that only a majority had that was rolled back, or given
// up by restore or recover: these stand in a file that was set aside. Every list
// that an agent had meanwhile is the beginning of the one in the end, or of one
// that was set aside. check_awa never says OK while lists contradict each other or a node is
// dead, nor that an agent is offline to which nothing happens. No notification is
// false, each outage of a minute has an alarm, and all alarms end.
func TestChaos(t *testing.T) {
	lasts := lasting(t, envChaos, 4*time.Minute)
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv(envSeed); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("%s: %v", envSeed, err)
		}
	}
	fmt.Printf("The chaos lasts %v; its seed is %d (%s=%d has it happen again).\n", lasts, seed, envSeed, seed)
	c := &chaos{cluster: newSmallCluster(t, 5), rand: rand.New(rand.NewPCG(seed, 15)), kept: map[*agent]string{},
		happens: map[string]int{}, seen: map[position]string{}}
	for _, a := range c.agents {
		a.log.expected = true                            // it says so loudly when it gives way
		a.onTmpfs(16<<20 + int(lasts/time.Minute)*4<<20) // 2,000 changes a minute
	}
	receiver := newReceiver(c.cluster)
	receiver.subscribe(c.except(c.agents[c.rand.IntN(len(c.agents))])...) // so the leader can lack the script
	c.startAll()
	c.settled()
	var writers []*writer
	for _, a := range c.agents {
		writers = append(writers, startWriter(t, a))
	}
	pollers := c.poll(2 * time.Second)
	for end := time.Now().Add(lasts); time.Now().Before(end) && !t.Failed(); {
		c.happen(len(c.events)%longEvery == longFirst)
	}
	if c.happens["long outage"] == 0 && !t.Failed() { // a busy machine has time for few events
		c.happen(true)
	}
	answers := pollers.end()
	c.heal()
	healed := time.Now()
	acked, sent, listed := map[string]bool{}, 0, map[string]span{}
	for _, w := range writers {
		said := w.end(t)
		maps.Copy(listed, w.listed)
		sent += len(said["sent"])
		for _, key := range said["acked"] {
			acked[key] = true
		}
	}
	final := c.awaitSame()
	same := time.Since(healed)
	c.account(final, acked)
	c.judge(answers, final, listed)
	fmt.Printf("Agents died %d times by a power loss, and %d times by kill -9.\n", c.powerLosses, c.kills)
	c.judgeAlarms(receiver)
	fmt.Printf("It happened: %v. %d edits were sent, %d acknowledged; the list has %d changes. %d lists were seen; lists "+
		"contradicted each other %d times. All were the same %.1f s after all was well.\n", c.happens, sent, len(acked),
		len(final.Changes), len(c.seen), c.differ, same.Seconds())
	if len(acked) < int(lasts.Seconds()) {
		t.Errorf("only %d edits were acknowledged", len(acked))
	}
}

// Long outages are not left to chance: one follows the first longFirst events, and then one in every longEvery.
const longFirst, longEvery = 6, 25

// happen has one thing happen to the cluster, and waits until it is over. It is a long outage if long is set.
func (c *chaos) happen(long bool) {
	victim := c.agents[c.rand.IntN(len(c.agents))]
	type action struct {
		name string
		do   func(*agent)
		all  bool // it happens to others too
	}
	events := []action{
		{"death", c.oneDies, false}, {"death", c.oneDies, false}, {"death of two", c.twoDie, true},
		{"SIGSTOP", c.freeze, false}, {"partition", c.part, true}, {"partition", c.part, true},
		{"rolled back", c.rollBack, false}, {"reinstalled", c.reinstall, false}, {"its disk is full", c.fillDisk, false},
		{"restored", c.restore, true}, {"recovered", c.recover, true},
	}
	e := events[c.rand.IntN(len(events))]
	if long {
		e = action{"long outage", c.longOutage, true}
	}
	c.happens[e.name]++
	c.t.Logf("%s: %s %s", time.Now().Format(time.TimeOnly), e.name, victim.name)
	began := time.Now()
	e.do(victim)
	if e.all {
		victim = nil
	}
	c.events = append(c.events, event{span{began, time.Now()}, victim})
	c.pause(3 * time.Second)
}

// pause lets what has happened last for a random time, up to most.
func (c *chaos) pause(most time.Duration) { c.watch(time.Duration(c.rand.Int64N(int64(most)))) }

// watch compares the lists for a time.
func (c *chaos) watch(lasts time.Duration) {
	over := time.NewTimer(lasts)
	defer over.Stop()
	for {
		c.neverOKWhileDifferent()
		select {
		case <-over.C:
			return
		default:
		}
	}
}

// lieDead is pause while an agent is dead.
func (c *chaos) lieDead(most time.Duration) {
	from := time.Now()
	c.pause(most)
	c.dead = append(c.dead, span{from, time.Now()})
}

// heal ends all that is going on.
func (c *chaos) heal() {
	for _, h := range c.hosts() {
		h.open()
	}
	for _, a := range c.agents {
		a.signal(syscall.SIGCONT)
		a.revive()
	}
}
