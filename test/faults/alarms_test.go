//go:build system && !only

package faults

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/say"
)

// newAlarmCluster starts agents that all notify a receiver, by webhook and by script.
func newAlarmCluster(t *testing.T, size int) (*cluster, *receiver) {
	t.Helper()
	c := newSmallCluster(t, size)
	r := newReceiver(c)
	r.subscribe(c.agents...)
	c.startAll()
	return c, r
}

// The leader of two agents dies. The other agent is the last one alive, and sends the alarm and its end.
func TestAlarm_lastAlive(t *testing.T) {
	t.Parallel()
	for name, death := range map[string]struct {
		die   func(*agent)
		title string
	}{
		"kill -9":    {(*agent).kill, "n1 "},
		"power loss": {(*agent).powerOff, say.Offline("n1")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, r := newAlarmCluster(t, 2)
			death.die(c.n(1))
			r.awaitAlarm(c.n(1))
			r.awaitTitle(death.title)
			c.n(1).start()
			r.awaitAllClear()
			r.compare()
			r.neverSaid("recover", "for good")
		})
	}
}

// Two of three servers lose power. To the survivor this looks like a loss of its own link, but it reaches the
// receiver, and names both servers.
func TestAlarm_twoOfThreeLosePower(t *testing.T) {
	t.Parallel()
	c, r := newAlarmCluster(t, 3)
	c.awaitVoters(3, voterMost)
	c.ensureFollowers(3)
	c.n(1).powerOff()
	c.n(2).powerOff()
	r.awaitAlarm(c.n(1), c.n(2))
	r.awaitTitle(say.Offline("n1 and n2"))
	c.n(1).start()
	c.n(2).start()
	r.awaitAllClear()
	r.compare()
	r.neverSaid("recover", "for good")
}

const (
	// uplinkLoss is long enough for any agent, on duty or not, to try to send what it sees.
	uplinkLoss = time.Minute
	// afterUplink is how long a stale message has to show up: an agent that is not on duty waits up to 45 s.
	afterUplink = 50 * time.Second
)

// These two take the longest. As subtests they would start after all other tests, and then run alone.
func TestAlarm_leaderLosesUplink(t *testing.T)   { testUplinkLost(t, true) }
func TestAlarm_followerLosesUplink(t *testing.T) { testUplinkLost(t, false) }

// testUplinkLost cuts an agent off, so that it reaches neither nodes nor the receiver. The others report it as offline and
// back. After its return it has nothing to add.
func testUplinkLost(t *testing.T, leads bool) {
	t.Parallel()
	c, r := newAlarmCluster(t, 3)
	c.awaitVoters(3, voterMost)
	leader := c.named(c.ask(c.n(1)).Leader)
	others := c.except(leader)
	cut, witness := others[0], others[1]
	if leads {
		cut = leader
	}
	from := witness.log.len()

	cut.host.cutOff()
	over := time.After(uplinkLoss)
	r.awaitAlarm(cut)
	<-over
	cut.host.clearFirewall()
	over = time.After(afterUplink)
	r.awaitAllClear()
	<-over

	r.compare()
	titles := r.titles()
	if len(titles) != 2 || titles[0] != say.Offline(cut.name) || !strings.HasPrefix(titles[1], say.Back(cut.name)+" after ") {
		t.Errorf("the webhook got %q, want only that %s is offline and back", titles, cut.name)
	}
	// Its connections go silent first, which must not be reported as a hung agent.
	r.neverSaid("recover", "reply: ", "doesn't reply")
	if seen := witness.log.sightings(from); len(seen) == 0 || seen[0].Stage != "connect" {
		t.Errorf("%s logs %+v", witness.name, seen)
	}
}

// neverSaid checks that no message contains any of the phrases.
func (r *receiver) neverSaid(phrases ...string) {
	r.t.Helper()
	for _, m := range r.all() {
		for _, phrase := range phrases {
			if strings.Contains(m.title+m.body, phrase) {
				r.t.Errorf("a message says %q: %s %s", phrase, m.title, m.body)
			}
		}
	}
}
