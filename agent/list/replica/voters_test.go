package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// An agent that a user has removed does not register again by itself. The other agents report that it still sends
// requests.
func TestLab_Removed(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		all[0].mustRemove("n3")
		all[2].waitForCondition(awa.Unlisted, "n3 was removed from the list by a test")
		all[2].stop()
		all[2] = l.start("n3", all[2].addr, all[2].dir, nil)
		all[2].waitForCondition(awa.Unlisted, "awa-agent node add n3 10.0.0.3 1")
		all[0].waitForCondition(awa.Unlisted, "n3 at 10.0.0.3:1 has the cluster key")
		if all[0].hasNode("n3") {
			t.Error("it is back")
		}
		all[0].mustEdit(awa.Create, `{"name":"n3","host":"10.0.0.3","port":1}`)
		l.waitForListing(all[2])
		l.waitForSameList()
		all[0].mustRemove("n3")
		all[2].waitForCondition(awa.Unlisted, "n3 was removed")
		all[2].stop()
		l.waitForListing(l.start("n3", all[2].addr, all[2].dir, func(c *Config, _ *awa.Node) { c.Rejoin = true }))
	})
}

// The sole voter of two agents is removed from the list and stopped at once. It has handed its vote to the other
// agent by then.
func TestLab_RemovedLeader(t *testing.T) {
	for i := range 2 { // the agent that gets the edit
		runLab(t, fmt.Sprint("at n", i+1), func(t *testing.T, l *lab) {
			n1, n2 := l.startTwo()
			time.Sleep(20 * time.Second) // simulated: n2 becomes eligible for a vote
			[]*labAgent{n1, n2}[i].mustRemove("n1")
			n1.stop()
			n2.mustEdit(awa.Create, nodeJSON(1))
			if n := strings.Count(n1.log.String(), "step=resign"); n != 1 {
				t.Errorf("n1 resigned %d times:\n%s", n, n1.log.String())
			}
		})
	}
}

// Two of three servers are removed from the list, and each is stopped at once. The remaining server is the sole voter
// by then, whichever one it is.
func TestLab_RemovedOneAfterTheOther(t *testing.T) {
	testaid.Slow(t)
	for last := range 3 {
		runLab(t, fmt.Sprint("n", last+1, " stays"), func(t *testing.T, l *lab) {
			all := l.startThreeVoters()
			for i, a := range all {
				if i == last {
					continue
				}
				time.Sleep(time.Second) // simulated: the remaining agents run a sweep
				all[last].mustRemove(a.name)
				a.stop()
			}
			all[last].mustEdit(awa.Create, nodeJSON(1))
		})
	}
}

// The sole voter of two agents can't be removed while the other agent is unable to take over the vote.
func TestLab_RemovedTooEarly(t *testing.T) {
	withLab(t, func(l *lab) {
		n1, n2 := l.startTwo()
		n2.stop()
		l.waitFor("n2 is missed", func() bool { return n1.isOffline(n2.uid) })
		e, err := ownEdit(awa.Delete, awa.Node{}, map[string]any{"id": n1.node("n1").ID})
		testaid.NoError(t, err)
		_, _, err = n1.Edit(l.t.Context(), e, 0)
		if !errors.Is(err, awa.ErrConflict) || !strings.Contains(err.Error(), "n1 has the only vote") {
			t.Errorf("the removal ends with %v", err)
		}
		n1.mustRemove("n2")
		n1.mustRemove("n1") // the last agent can be removed
	})
}

// slowVoters is a list that takes a while to store new voters.
type slowVoters struct{ List }

func (l slowVoters) SetVoters(voters awa.VoterSet) error {
	time.Sleep(100 * time.Millisecond) // simulated: the slow disk
	return l.List.SetVoters(voters)
}

// A leader refuses a candidate with older voters, so it must not hand over before its successor has stored the new ones.
func TestLab_RemovedLeaderWaitsForItsSuccessor(t *testing.T) {
	withLab(t, func(l *lab) {
		n1 := l.startAgents(1)[0]
		n2 := l.start("n2", "10.0.0.2:1", "", func(c *Config, _ *awa.Node) { c.List = slowVoters{c.List} }, n1.addr)
		l.waitForListing(n2)
		time.Sleep(20 * time.Second) // simulated: n2 becomes eligible for a vote
		n2.mustRemove("n1")
		if log := n2.log.String(); strings.Contains(log, "knows newer voters") {
			t.Errorf("n1 refused its successor:\n%s", log)
		}
	})
}
