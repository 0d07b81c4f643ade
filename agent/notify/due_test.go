package notify

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// deathAfter returns the situation and the change when n9 has been offline for some sweeps.
func deathAfter(sweeps int) (situation, change) {
	s, _ := decideAfter(sweeps, bigCluster(9, "n1"))
	key := subject{Node: 9, Name: "n9"}
	return s, change{subject: key, observation: s.view.of(key)}
}

func TestIsSure(t *testing.T) {
	for name, test := range map[string]struct {
		sweeps int
		vary   func(*view, *change)
		want   bool
	}{
		"a closed port was confirmed by its probe": {2, func(_ *view, c *change) {
			c.finding.Cause = diagnosis.PortClosed
		}, true},
		"its refusal would be too old in the next sweep": {1, func(_ *view, c *change) {
			c.finding.Cause = diagnosis.PortClosed
			c.finding.Age = 3 * time.Second
		}, true},
		"a port that is closed after a silence may be booting": {2, func(_ *view, c *change) {
			c.finding.Cause = diagnosis.PortClosed
			c.steady.began = c.problem.began.Add(time.Second)
		}, false},
		"a flapping check may be OK again soon": {2, func(_ *view, c *change) {
			c.finding = diagnosis.Finding{Cause: diagnosis.CheckFails, Changes: 6}
		}, false},
		"a node with an old answer may be behind the same cut": {5, func(v *view, c *change) {
			c.finding.CutOff = "n1"
			v.Nodes[1].Age = 29 * time.Second
		}, false},
		"also if only a port has failed so far": {5, func(v *view, c *change) {
			c.finding.Nodes = []awa.Node{awa.Node{Port: 22}.WithTCP([]awa.Port{22})}
			v.Nodes[1].Age = 29 * time.Second
		}, false},
	} {
		s, c := deathAfter(test.sweeps)
		test.vary(s.view, &c)
		if got := s.isSure(c); got != test.want {
			t.Errorf("%s: isSure = %v", name, got)
		}
	}
}

// A flapping agent hangs for good, while the alarm about an earlier silence is still open.
func TestFlapping_hidesNoDeath(t *testing.T) {
	s, d := decideAfter(5, bigCluster(9, "n1"))
	_, earlier, _ := s.compose(d)
	s, c := deathAfter(60)
	s.ledger = s.ledger.withSent(earlier, s.now)
	c.state = raised // any other state of the same severity
	c.finding.Changes = 6
	c.away.from = s.now.Add(-3 * time.Minute)
	if !s.hasLasted(c) {
		t.Error("the new outage is not sent")
	}
}

// n2 has sent the alarm and no longer sees the problem. n1 still has another problem with the node.
func TestReminder_comesFromAgentThatSeesProblem(t *testing.T) {
	s, d := decideAfter(5, bigCluster(9, "n1"))
	_, alarm, _ := s.compose(d)
	alarm[0].By = "n2"
	st := bigCluster(9, "n1")
	st.Nodes[8].Verdict = awa.Unreachable
	for repeat, want := range map[time.Duration]bool{0: false, 2 * time.Minute: true} {
		s, _ := decideAfter(60, st)
		s.options.repeat = repeat
		s.ledger = s.ledger.withSent(alarm, start)
		if d := decide(s); d.mustSend() != want {
			t.Errorf("with reminders every %v, n1 decides %q", repeat, d.reason)
		}
	}
}
