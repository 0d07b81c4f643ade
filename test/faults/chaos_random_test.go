//go:build system && chaos

package faults

import (
	"testing"
	"time"
)

// TestChaos injects random faults into five agents while each takes edits. In the end, all lists must match and every
// edit must be accounted for (see account).
//
// check_awa never says OK while lists conflict or a node is dead. It never reports an unaffected agent as offline, or
// advises stopping a healthy one. No notification is false, every outage of a minute raises an alarm, and all alarms
// end that an agent still knows of.
func TestChaos(t *testing.T) {
	t.Parallel()
	c := newChaos(t, 5)
	receiver := newReceiver(c.cluster)
	receiver.subscribe(c.except(c.randomAgent())...) // so the leader can lack the script
	listed := c.unlist(c.agents...)
	c.startAll()
	listed()
	c.awaitFiveVoters()
	for _, a := range c.agents {
		c.writers[a] = startWriter(t, a)
		c.takeSnapshot(a)
	}
	pollers := c.poll(pollEvery)
	for end := time.Now().Add(c.lasts); time.Now().Before(end) && !t.Failed(); {
		c.inject(c.nextAction())
	}
	// A busy machine has time for few events.
	for c.happens[closedLeaderPort] < 2 && !t.Failed() {
		c.inject(action{closedLeaderPort, c.closePort, false})
	}
	if c.happens[longOutage] == 0 && !t.Failed() {
		c.inject(action{longOutage, c.longOutage, true})
	}
	answers := pollers.end()
	c.heal()
	healed := time.Now()
	c.endWriters(c.agents...)
	final := c.awaitSame()
	t.Logf("All lists were the same %.1f s after all was well.", time.Since(healed).Seconds())
	c.account(final)
	c.judge(answers, final)
	c.judgeAdvice(answers, c.agents)
	c.judgeAlarms(receiver)
	c.summarize()
}
