package consensus

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
)

// threeVote makes voters of the first three agents, of which the first leads, and returns what is known of them.
func (c *cluster) threeVote() []Agent {
	c.t.Helper()
	few := c.seen()[:3]
	testaid.Eventually(c.t, "three agents vote", func() bool {
		if _, err := c.agents[0].ChangeVoters(c.t.Context(), few); err != nil {
			c.t.Fatal(err)
		}
		return len(c.voters()) == 3
	})
	return few
}

// TestChangeVoters_refused takes no step that the other voters can't follow, and says why.
func TestChangeVoters_refused(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, c *cluster) {
		leader := c.agents[0]
		change := func(agents []Agent) (bool, error) { return leader.ChangeVoters(t.Context(), agents) }
		few := c.threeVote()
		if took, err := change(few); took || err != nil {
			t.Errorf("with three voters of three it went on: %v, %v", took, err)
		}

		few[2].Listed = false
		c.say(leader)
		if took, err := change(few); took || err == nil ||
			err.Error() != "remove "+few[2].UID+": most of the voters that it leaves do not answer" {
			t.Errorf("with one voter that answers: %v, %v", took, err)
		}
		_, last := leader.Last()
		c.say(leader, awa.Self{LogIndex: last})
		begin := time.Now()
		took, err := change(c.seen())
		if !took || err == nil || !strings.Contains(err.Error(), "has not got the new configuration yet") {
			t.Errorf("with voters that lack the new configuration: %v, %v", took, err)
		}
		if d := time.Since(begin); d != 5*time.Second {
			t.Errorf("it waited %v for them", d)
		}
	})
}

// TestChangeVoters_away does not wait until a voter that is away has got a step.
func TestChangeVoters_away(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, c *cluster) {
		leader := c.agents[0]
		c.threeVote()
		c.leave(c.voters()[2])
		begin := time.Now()
		if took, err := leader.ChangeVoters(t.Context(), c.seen()); !took || err != nil || time.Since(begin) > time.Second {
			t.Errorf("after %v: %v, %v", time.Since(begin), took, err)
		}
	})
}
