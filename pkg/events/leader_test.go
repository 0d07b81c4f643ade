package events_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

// What is open is repeated, also by the next agent on duty.
func TestNotifier_repeats(t *testing.T) {
	in(t, 2, 5, func(_ *testing.T, c *cluster) {
		c.repeat = time.Minute
		for _, m := range c.agents {
			m.n.SetReceiver(m, c.repeat, 0)
		}
		c.be(4, awa.Offline)
		c.sweep(2)
		c.want("n1: n4 offline: no answer")
		c.sweep(25)
		if m := c.messages[0]; len(m.Events) != 0 || m.Events == nil || time.Duration(m.Repeat) != time.Minute {
			c.t.Errorf("it repeats %+v", m)
		}
		c.wantOpen("n4")
		c.want("n1: still n4 offline: no answer", "n1: still n4 offline: no answer")
		c.lead(1)
		c.sweep(1)
		c.want("n2: still n4 offline: no answer")
		c.sweep(12)
		c.want("n2: still n4 offline: no answer")
		c.be(4, awa.Online)
		c.sweep(30)
		c.want("n2: n4 online")
	})
}

// Twenty leaders die, each at another moment of what it has to tell. Nobody is left in the dark: in the end people know
// how each node is, whatever died with a leader. What they heard twice is counted.
func TestNotifier_leadersDie(t *testing.T) {
	in(t, 3, 8, func(t *testing.T, c *cluster) {
		known := map[string]awa.Severity{} // what people know, by node
		twice, told := 0, 0
		c.run = func(_ int, m events.Message) error {
			for _, e := range m.Events {
				before, ok := known[e.Node]
				if told++; ok && before == e.Severity || !ok && e.Severity == awa.SeverityOK {
					twice++
				}
				known[e.Node] = e.Severity
			}
			return nil
		}
		for round := range 20 {
			leader, next := c.agents[round%3], c.agents[(round+1)%3]
			c.be(5, awa.Offline) // long ago
			c.sweep(15)
			c.be(6, awa.Offline)
			c.sweep(round % 5) // from nothing that is seen to all that is told
			c.be(7, awa.Offline)
			c.sweep(round % 2)
			leader.stop()
			c.be(leader.i+1, awa.Offline)
			c.be(6, awa.Online) // while nobody leads
			c.sweep(1)
			c.lead(next.i)
			c.sweep(3)
			for _, node := range []int{5, 7, leader.i + 1} {
				if name := fmt.Sprint("n", node); known[name] != awa.SeverityCritical {
					t.Errorf("round %d: nobody knows that %s is offline", round, name)
				}
			}
			if known["n6"] == awa.SeverityCritical {
				t.Errorf("round %d: nobody knows that n6 is back", round)
			}
			leader.start()
			c.be(leader.i+1, awa.Online)
			c.be(5, awa.Online)
			c.be(7, awa.Online)
			c.sweep(15)
			for node, severity := range known {
				if severity != awa.SeverityOK {
					t.Errorf("round %d: nobody knows that %s is back", round, node)
				}
			}
		}
		t.Logf("of %d events, people heard %d twice", told, twice)
		if twice > 20 {
			t.Errorf("that is more than one for each leader")
		}
	})
}

// A program that hangs when its leader is killed has perhaps passed it on, and perhaps not. Neither an alarm nor its end
// is lost.
func TestNotifier_diesInARun(t *testing.T) {
	in(t, 3, 5, func(_ *testing.T, c *cluster) {
		hang := make(chan struct{})
		c.run = func(i int, _ events.Message) error {
			if i == 0 {
				<-hang
			}
			return nil
		}
		c.be(4, awa.Offline)
		c.be(5, awa.Offline)
		c.sweep(3)
		c.want("n1: 2 offline: n4, n5")
		c.agents[0].dead = true
		c.lead(1)
		c.be(1, awa.Offline)
		c.be(5, awa.Online)
		c.sweep(3)
		c.want("n2: 2 offline: n1, n4; 1 online: n5 (again)")
		close(hang)
		c.agents[0].stop()
	})
}

// All agents end and start again: what people know is known to them, and what ended meanwhile is told. Within a minute the
// other agents can't be sure of what the leader has told, and then the next one tells it again.
func TestNotifier_restartOfAll(t *testing.T) {
	for sweeps, again := range map[int]string{15: "n3: n5 online", 4: "n3: 1 offline: n4; 1 online: n5 (again)"} {
		in(t, 3, 5, func(_ *testing.T, c *cluster) {
			c.be(4, awa.Offline)
			c.be(5, awa.Offline)
			c.sweep(sweeps)
			c.want("n1: 2 offline: n4, n5")
			for _, m := range c.agents {
				m.stop()
			}
			c.be(5, awa.Online)
			for _, m := range c.agents {
				m.start()
			}
			c.lead(2)
			c.sweep(4)
			c.wantOpen("n4")
			c.want(again)
		})
	}
}

// Two servers lose sight of each other for a while, and each tells people that the other one is offline. Once they
// see each other again, people hear of both that they are back.
func TestNotifier_cutOff(t *testing.T) {
	in(t, 2, 2, func(_ *testing.T, c *cluster) {
		sweep := func(cut bool) {
			for range 4 {
				for i, m := range c.agents {
					nodes := slices.Clone(c.statuses)
					if cut {
						nodes[1-i].Verdict = awa.Offline
					}
					m.duty = i == 0 || cut
					m.swept(nodes)
				}
				<-time.After(5 * time.Second)
			}
		}
		sweep(true)
		c.want("n1: n2 offline: no reason given", "n2: n1 offline: no reason given")
		sweep(false)
		c.want("n1: n2 online", "n2: n1 online")
		c.lead(1)
		c.sweep(4)
		c.want()
	})
}
