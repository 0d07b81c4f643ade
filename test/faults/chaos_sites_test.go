//go:build system && chaos

package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// TestChaosSites injects the faults of TestChaos into seven agents on three sites, because no vote can move among five.
// Before each fault, the labels change so that a vote must move. The fault comes during the move, and often hits the
// leader. Edits, answers and advice are judged as in TestChaos.
func TestChaosSites(t *testing.T) {
	t.Parallel()
	c := newChaos(t, 7)
	listed := c.unlist(c.agents...)
	c.startAll()
	listed()
	c.awaitFiveVoters()
	for _, a := range c.agents {
		c.writers[a] = startWriter(t, a)
		c.takeSnapshot(a)
	}
	pollers := c.poll(pollEvery)
	var firstFault time.Time
	for end := time.Now().Add(c.lasts); time.Now().Before(end) && !t.Failed(); {
		victim := c.randomAgent()
		if leader := c.startMove(); leader != nil && c.oneIn(2) {
			victim = leader
		}
		if firstFault.IsZero() {
			firstFault = time.Now()
		}
		c.injectAt(c.nextAction(), victim)
	}
	answers := pollers.end()
	c.heal()
	c.endWriters(c.agents...)
	final := c.awaitSame()
	c.account(final)
	c.judge(answers, final)
	c.judgeAdvice(answers, c.agents)
	moves := countMoves(c.voterSteps(firstFault))
	t.Logf("%d votes moved to another site after the first fault.", moves)
	if moves == 0 {
		t.Error("no vote moved to another site, want at least one")
	}
	c.summarize()
}

// moveStartsWithin is the time for the voters to be online for 10 s after a fault, and for the leader to notice.
const moveStartsWithin = 20 * time.Second

// startMove changes the sites, and waits for one of the first three steps of a move: enlist, promote or demote. It returns
// the leader that took the step. It returns nil if none came, as when the agents without a vote were down lately.
func (c *chaos) startMove() (leader *agent) {
	c.t.Helper()
	c.awaitFiveVoters()
	began := time.Now()
	c.misplaceVotes()
	want := 1 + c.rand.IntN(3)
	for end := time.Now().Add(allowance(moveStartsWithin)); time.Now().Before(end); {
		if steps := c.voterSteps(began); len(steps) >= want {
			last := steps[len(steps)-1]
			c.happens["fault after "+last.Step]++
			c.logStep("%s takes the step %s for %s", last.leader.name, last.Step, last.Node)
			return last.leader
		}
		sleep(c.t.Context(), 20*time.Millisecond)
	}
	c.happens["fault without a move"]++
	return nil
}

// misplaceVotes relabels the agents so that one vote must move, to the largest site or away from it.
func (c *chaos) misplaceVotes() {
	c.t.Helper()
	// The first five sites are for the voters.
	sites := []string{"fra", "fra", "nyc", "nyc", "sin", "fra", "fra"} // fra must get the majority
	if c.oneIn(2) {
		sites = []string{"fra", "fra", "fra", "nyc", "sin", "nyc", "sin"} // fra must lose it
	}
	leader := c.awaitLeader()
	voters := c.votersAt(leader, c.ping(c.agents...))
	c.rand.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	others := slices.DeleteFunc(slices.Clone(c.agents), func(a *agent) bool { return slices.Contains(voters, a) })
	var story []string
	for i, a := range slices.Concat(voters, others) {
		c.setSite(leader, a, sites[i])
		story = append(story, a.name+"="+sites[i])
	}
	c.logStep("the sites are %s; the first %d agents vote", strings.Join(story, " "), len(voters))
}

// setSite sets an agent's site through another agent, and adds the edit to the ledger.
func (c *chaos) setSite(through, a *agent, site string) {
	c.t.Helper()
	c.happens["site set"]++
	record := sentEdit{Key: fmt.Sprint("site-", c.happens["site set"]), Sent: time.Now(), agent: through}
	var n awa.Node
	testaid.Await(c.t, voterMost, func() (err error) {
		n, err = c.nodeAt(through, a.name)
		return err
	})
	data := fmt.Appendf(nil, `{"id":%d,"name":%q,"host":%q,"port":%q,"labels":{%q:%q}}`,
		n.ID, n.Name, n.Host, n.Port, awa.SiteLabel, site)
	edit := awa.Edit{Action: awa.Update, Data: data, Key: record.Key}
	testaid.Await(c.t, voterMost, func() (err error) {
		ctx, cancel := context.WithTimeout(c.t.Context(), attemptMost)
		defer cancel()
		record.Change, _, err = c.client.Edit(ctx, through.addr(), edit, 0)
		return err
	})
	record.Outcome = acknowledged
	record.Answered = time.Now()
	c.edits = append(c.edits, record)
}

// voterStep is a leader's log entry about a change of the voters.
type voterStep struct {
	Time       time.Time
	Step, Node string

	leader *agent
}

// voterSteps returns the steps that any leader has logged since a time, in order.
func (c *chaos) voterSteps(since time.Time) []voterStep {
	var all []voterStep
	for _, a := range c.agents {
		for line := range strings.Lines(a.log.String()) {
			s := voterStep{leader: a}
			isStep := strings.Contains(line, `"msg":"changing the voters"`) && json.Unmarshal([]byte(line), &s) == nil
			if isStep && s.Time.After(since) {
				all = append(all, s)
			}
		}
	}
	slices.SortFunc(all, func(a, b voterStep) int { return a.Time.Compare(b.Time) })
	return all
}

// countMoves returns how often one agent was promoted and another demoted next. Only a move between sites has this order:
// a dead voter is removed before its replacement is promoted.
func countMoves(steps []voterStep) (moves int) {
	for i := 1; i < len(steps); i++ {
		before, s := steps[i-1], steps[i]
		if before.Step == "promote" && s.Step == "demote" && before.Node != s.Node {
			moves++
		}
	}
	return moves
}
