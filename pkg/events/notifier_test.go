package events_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

func TestNotifier(t *testing.T) {
	in(t, 3, 5, func(_ *testing.T, c *cluster) {
		c.be(5, awa.Offline)
		c.sweep(1)
		c.want() // it must stand for two sweeps
		c.sweep(1)
		c.wantOpen("n5")
		c.want("n1: n5 offline: no answer")
		c.sweep(5)
		c.want()
		c.be(5, awa.Online)
		c.sweep(2)
		c.wantOpen()
		c.want("n1: n5 online")
		c.be(5, awa.Online)
		c.sweep(6)
		c.want("n1: n5 rebooted")
		c.happens(5, awa.Online, awa.EventRestarted) // which nobody has missed
		c.be(4, awa.Offline)
		c.sweep(1)
		c.be(4, awa.Online) // it was away for one sweep
		c.sweep(5)
		c.want()
	})
}

// A message has a thousand events at most, and the next one has the others: each alarm ends.
func TestNotifier_many(t *testing.T) {
	in(t, 1, 1500, func(t *testing.T, c *cluster) {
		for _, v := range []awa.Verdict{awa.Offline, awa.Online} {
			told := map[string]bool{}
			for i := 2; i <= 1500; i++ {
				c.be(i, v)
			}
			c.sweep(5)
			for _, m := range c.messages {
				for _, e := range m.Events {
					told[e.Node] = true
				}
			}
			if len(c.messages) != 2 || c.messages[0].More != 499 || len(told) != 1499 {
				t.Errorf("%d messages tell of %d nodes that they are %s", len(c.messages), len(told), v)
			}
			c.messages = nil
		}
	})
}

// Nodes that change for ever keep nobody else waiting.
func TestNotifier_waitsOnce(t *testing.T) {
	in(t, 3, 10, func(_ *testing.T, c *cluster) {
		c.be(4, awa.Offline)
		c.sweep(1)
		for i := 5; i <= 8; i++ {
			c.be(i, awa.Offline)
			c.sweep(1)
		}
		c.sweep(3)
		c.want("n1: 2 offline: n4, n5", "n1: 2 offline: n6, n7", "n1: n8 offline: no answer")
	})
}

func TestNotifier_maintenance(t *testing.T) {
	in(t, 3, 5, func(_ *testing.T, c *cluster) {
		maintain := func(d time.Duration) {
			c.statuses[4].Node.Maintenance = time.Now().Add(d).UTC().Format(time.RFC3339)
		}
		maintain(time.Minute)
		c.be(5, awa.Offline)
		c.sweep(5)
		c.be(5, awa.Online)
		c.sweep(9)
		c.want()
		maintain(30 * time.Second)
		c.be(5, awa.Offline)
		c.sweep(6)
		c.want()
		c.sweep(3) // it is over, and the node is not back
		c.want("n1: n5 offline: no answer")
		maintain(time.Hour)
		c.sweep(3)
		c.wantOpen()
		c.want("n1: n5 maintenance")
		c.be(5, awa.Online) // it is still under maintenance
		c.sweep(3)
		c.want("n1: n5 online")
		c.be(5, awa.Offline)
		c.sweep(3)
		c.want()
	})
}

func TestNotifier_restarting(t *testing.T) {
	in(t, 3, 5, func(_ *testing.T, c *cluster) {
		c.statuses[4].Goodbye = &awa.Goodbye{At: time.Now(), Reason: awa.StopRestart}
		c.be(5, awa.Offline)
		c.sweep(5)
		c.want()
		c.sweep(3)
		c.want("n1: n5 offline: no answer")
	})
}

func TestNotifier_flapping(t *testing.T) {
	in(t, 3, 5, func(_ *testing.T, c *cluster) {
		c.statuses[4].Flapping = 6
		c.sweep(3)
		c.want("n1: n5 flapping")
		c.statuses[4].Verdict = awa.Offline
		c.sweep(3)
		c.statuses[4].Verdict = awa.Online
		c.sweep(3)
		c.want()
		c.statuses[4].Flapping = 0
		c.happens(5, awa.Offline, awa.EventSettled)
		c.sweep(3)
		c.wantOpen("n5")
		c.want("n1: n5 settled: no answer")
	})
}

func TestNotifier_health(t *testing.T) {
	in(t, 3, 5, func(_ *testing.T, c *cluster) {
		full := awa.Condition{Code: awa.DiskFull, Agent: "n5", Text: "the disk of n5 is full"}
		c.codes = []awa.Condition{full, {Code: awa.LastMajority, Text: "one more"}} // which is OK
		c.sweep(3)
		c.wantOpen("DISK_FULL n5")
		c.want("n1: DISK_FULL n5 raised: the disk of n5 is full")
		c.be(5, awa.Offline)
		c.codes = nil // nobody says any more how its disk is
		c.sweep(5)
		c.wantOpen("DISK_FULL n5", "n5")
		c.want("n1: n5 offline: no answer")
		c.be(5, awa.Online)
		c.codes = []awa.Condition{full}
		c.sweep(3)
		c.want("n1: n5 online")
		c.codes = nil
		c.sweep(3)
		c.want("n1: DISK_FULL n5 cleared")
		c.codes = []awa.Condition{ // each for one sweep
			{Code: awa.Unlisted, Text: "a is not on the list"}, {Code: awa.Unlisted, Text: "b is not on the list"},
		}
		c.sweep(1)
		c.codes = nil
		c.sweep(5)
		c.want()
	})
}

// Whatever becomes of a node that is dead, people hear of the end with the name and the labels that they know.
func TestNotifier_ends(t *testing.T) {
	for name, test := range map[string]struct {
		change func(c *cluster)
		then   []string // what is told of that
		back   string   // what is told when n4 is back
	}{
		"relabelled": {func(c *cluster) { c.statuses[3].Node.Labels = map[string]string{"ticket": "1"} },
			nil, "n1: old: n4 online"},
		"renamed": {func(c *cluster) { c.statuses[3].Node.Name = "n9" },
			[]string{"n1: old: 1 offline: n9; 1 removed: n4"}, "n1: old: n9 online"},
		"cluster renamed": {func(c *cluster) { c.name = "new" },
			[]string{"n1: old: n4 removed: it has another name now", "n1: new: n4 offline: no reason given"}, "n1: new: n4 online"},
		"removed": {func(c *cluster) { c.statuses = slices.Delete(c.statuses, 3, 4) }, []string{"n1: old: n4 removed"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			in(t, 3, 5, func(t *testing.T, c *cluster) {
				c.name = "old"
				c.be(4, awa.Offline)
				c.sweep(3)
				c.want("n1: old: n4 offline: no answer")
				test.change(c)
				c.sweep(6)
				messages := c.messages
				c.want(test.then...)
				if test.back != "" {
					c.be(4, awa.Online)
					c.sweep(3)
					messages = append(messages, c.messages...)
					c.want(test.back)
				}
				for _, m := range messages {
					for _, e := range m.Events {
						if e.Severity == awa.SeverityOK && e.Node == "n4" && m.ClusterName == "old" {
							if e.Labels["role"] != "db" || e.Host != "10.0.0.3" || e.Before != awa.Offline || e.Lasted == 0 {
								t.Errorf("it ends with %+v", e)
							}
							return
						}
					}
				}
				t.Errorf("it does not end: %+v", messages)
			})
		})
	}
}

// What could not be told is told as soon as it can be, with pauses that grow, and is a health code meanwhile.
func TestNotifier_fails(t *testing.T) {
	in(t, 3, 5, func(t *testing.T, c *cluster) {
		c.run = func(int, events.Message) error { return errors.New("no mail server") }
		c.be(5, awa.Offline)
		c.sweep(2)
		if s, _ := c.agents[0].n.Trouble(); s != "" {
			t.Errorf("after one run: %s", s)
		}
		c.sweep(5)
		if s, _ := c.agents[0].n.Trouble(); s != "no mail server" {
			t.Errorf("after a while: %q", s)
		}
		c.sweep(713) // an hour in all
		if n := len(c.messages); n < 15 || n > 20 {
			t.Errorf("it tried %d times", n)
		}
		c.messages = nil
		c.agents[0].stop() // for good
		c.lead(1)
		c.run = nil
		c.sweep(2)
		c.want("n2: n5 offline: no answer (again)")
		if n := strings.Count(c.log.String(), "no mail server"); n != 1 {
			t.Errorf("it logged that %d times", n)
		}
	})
}

// A run that failed may have reached some people: they hear of the end, and of the next time.
func TestNotifier_failsInPart(t *testing.T) {
	in(t, 1, 5, func(t *testing.T, c *cluster) {
		fails := true
		c.run = func(int, events.Message) error {
			if fails {
				return errors.New("one of two")
			}
			return nil
		}
		c.be(5, awa.Offline)
		c.sweep(2)
		c.be(5, awa.Online)
		fails = false
		c.sweep(4)
		c.want("n1: n5 offline: no answer", "n1: n5 online (again)")
		c.be(5, awa.Offline)
		c.sweep(3)
		fails = true
		c.be(5, awa.Online)
		c.sweep(2)
		c.be(5, awa.Offline)
		fails = false
		c.sweep(5)
		c.want("n1: n5 offline: no answer", "n1: n5 online", "n1: n5 offline: no answer (again)")
	})
}

// What a program that is missing should have said is said once it is there.
func TestNotifier_unfit(t *testing.T) {
	in(t, 3, 5, func(t *testing.T, c *cluster) {
		c.unfit = errors.New("there is no /program")
		c.be(5, awa.Offline)
		c.sweep(6)
		c.want()
		for i, m := range c.agents { // also those that are not on duty
			if why, _ := m.n.Trouble(); why != "there is no /program" {
				t.Errorf("agent %d says nothing of it", i)
			}
		}
		c.unfit = nil
		c.sweep(1)
		c.want("n1: n5 offline: no answer")
		if s, _ := c.agents[0].n.Trouble(); s != "" {
			t.Errorf("it still says %s", s)
		}
	})
}

// A test message says that the node of the agent is online, and nothing while that is not so.
func TestTestMessage(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for name, c := range map[string]struct {
		status awa.NodeStatus
		events int
	}{
		"online":      {awa.NodeStatus{Verdict: awa.Online}, 1},
		"offline":     {awa.NodeStatus{Verdict: awa.Offline}, 0},
		"unreachable": {awa.NodeStatus{Verdict: awa.Unreachable}, 0},
		"flapping":    {awa.NodeStatus{Verdict: awa.Online, Flapping: 7}, 0},
		"maintained":  {awa.NodeStatus{Verdict: awa.Online, Node: awa.Node{Maintenance: "2026-01-03T00:00:00Z"}}, 0},
	} {
		c.status.Node.Name = "web1"
		m := events.TestMessage(events.Sweep{Agent: "web1", At: at, Nodes: []awa.NodeStatus{c.status}})
		if len(m.Events) != c.events || m.Events == nil || m.Open == nil || !m.Test {
			t.Errorf("%s: the message is %+v", name, m)
		}
		if c.events == 1 && (m.Events[0].Severity != awa.SeverityOK || m.Events[0].Node != "web1") {
			t.Errorf("%s: the event is %+v", name, m.Events[0])
		}
	}
}

// What heals itself within the delay is never told, nor its end, whichever agent leads meanwhile.
func TestNotifier_after(t *testing.T) {
	in(t, 3, 7, func(_ *testing.T, c *cluster) {
		for _, m := range c.agents {
			m.n.SetReceiver(m, 0, 2*time.Minute)
		}
		c.be(5, awa.Offline)
		c.sweep(20)
		c.be(5, awa.Online)
		c.sweep(40)
		c.want()
		c.be(5, awa.Offline)
		c.be(6, awa.Offline)
		c.sweep(1)
		c.be(7, awa.Offline)
		c.sweep(12)
		c.be(5, awa.Unreachable) // it is the same outage
		c.sweep(7)
		c.lead(1) // the leader before told nobody
		c.sweep(1)
		c.be(6, awa.Online)
		c.sweep(3)
		c.want()
		c.sweep(2)
		c.want("n2: 1 offline: n7; 1 unreachable: n5")
		c.be(5, awa.Online)
		c.sweep(2)
		c.want("n2: n5 online")
		c.sweep(15)
		c.lead(0)
		c.sweep(40)
		c.want()
	})
}

// People are told of the return of a node that went away under a maintenance that lasts until then, and of nothing else.
func TestNotifier_untilOnline(t *testing.T) {
	in(t, 3, 5, func(_ *testing.T, c *cluster) {
		c.statuses[4].Node.Maintenance = awa.MaintenanceUntilOnline(time.Now())
		c.sweep(5)
		c.be(5, awa.Offline)
		c.sweep(30)
		c.lead(1)
		c.sweep(5)
		c.want()
		c.be(5, awa.Online)
		c.sweep(3)
		c.statuses[4].Node.Maintenance = ""
		c.sweep(20)
		c.want("n2: n5 online")
		c.be(5, awa.Offline)
		c.sweep(3)
		c.want("n2: n5 offline: no answer")
		c.statuses[4].Node.Maintenance = awa.MaintenanceUntilOnline(time.Now())
		c.sweep(3)
		c.want("n2: n5 maintenance")
		c.be(5, awa.Online)
		c.sweep(3)
		c.want("n2: n5 online")
	})
}

// Each change of a check is told once, also on the leader. Other words, and a restart of its agent, are not changes.
func TestNotifier_checks(t *testing.T) {
	in(t, 2, 2, func(_ *testing.T, c *cluster) {
		is := func(state awa.CheckState, text string, told ...string) {
			c.t.Helper()
			c.statuses = slices.Clone(c.statuses)
			c.statuses[0].Checks = []awa.CheckResult{{Name: "disk", State: state, Text: text}}
			c.sweep(30)
			c.want(told...)
		}
		is(awa.CheckPending, "")
		is(awa.CheckWarning, "9% free", "n1: CHECK:disk n1 raised: warning: 9% free")
		is(awa.CheckWarning, "8% free")
		is(awa.CheckPending, "")
		is(awa.CheckCritical, "4% free", "n1: CHECK:disk n1 raised: critical: 4% free")
		is(awa.CheckOK, "", "n1: CHECK:disk n1 cleared")
	})
}
