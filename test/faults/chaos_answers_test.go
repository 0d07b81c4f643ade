//go:build system

package faults

import (
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// pollEvery is the time between two checks of one agent.
const pollEvery = 2 * time.Second

// judge compares all of check_awa's answers with what was really dead.
func (c *chaos) judge(answers []witnessed, final awa.ChangeSet) {
	c.t.Helper()
	var dead []span
	for _, death := range c.dead {
		dead = append(dead, c.afterLossGrace(death))
	}
	listed := c.listedNodes()
	for _, change := range final.Changes { // otherwise it may have been dropped
		if s, ok := listed[change.Key]; ok {
			dead = append(dead, s)
		}
	}
	for _, wrong := range falseOK(answers, dead) {
		c.t.Error(wrong)
	}
	for _, w := range answers {
		for _, n := range w.Nodes {
			agents := slices.ContainsFunc(c.agents, func(a *agent) bool { return a.name == n.Name })
			if agents && n.Verdict == "offline" && !c.wasAffected(w, n.Name) {
				c.t.Errorf("%s, asked from %s to %s, said that %s is offline: %s", w.asked, w.began.Format(clockFormat),
					w.ended.Format(clockFormat), n.Name, w.Text)
			}
		}
	}
	c.t.Logf("%d answers of check_awa were compared with %d times in which something was dead.", len(answers), len(dead))
}

// afterLossGrace returns the part of an agent's death in which no answer may be OK. A short cut makes answers late, which
// is a sign of packet loss. An agent that dies soon afterward stays online for the stated grace.
func (c *chaos) afterLossGrace(death span) span {
	const signsLast = 16 * pollEvery // an agent looks at a node's last 16 answers
	before := span{death.from.Add(-signsLast), death.from}
	cuts := c.monitor.truth.spans(func(f fault) bool { return f.kind == linkCut })
	if slices.ContainsFunc(cuts, before.overlaps) {
		death.from = death.from.Add(verdict.LossGrace)
	}
	return death
}

// listedNodes returns the time that each writer's node was on the list, by the key that added it. These nodes
// are all dead.
func (c *chaos) listedNodes() map[string]span {
	listed := map[string]span{}
	for _, e := range c.edits {
		added, isRemoval := strings.CutSuffix(e.Key, removalSuffix)
		switch {
		case isRemoval:
			listed[added] = span{listed[added].from, e.Sent}
		case e.Outcome == acknowledged:
			listed[e.Key] = span{from: e.Answered}
		}
	}
	return listed
}

// judgeAlarms compares the notifications with the truth. Call it when all agents are healthy again.
func (c *chaos) judgeAlarms(r *receiver) {
	c.t.Helper()
	defer func() { // also if an alarm never ends
		if outages, least := r.compare(), c.happens[longOutage]; outages < least {
			c.t.Errorf("%d outages were compared, want at least %d", outages, least)
		}
	}()
	var dead []string // the nodes without an agent that are left on the list
	for _, n := range c.ask(c.n(1)).Nodes {
		if !slices.ContainsFunc(c.agents, func(a *agent) bool { return a.name == n.Name }) {
			dead = append(dead, n.Name)
		}
	}
	// A problem that came back within 15 min ends after 5 min, or after twice as long as it was gone.
	longestGone := min(c.lasts, 15*time.Minute)
	endDelay := max(5*time.Minute, 2*longestGone)
	r.awaitClearExcept(endDelay+2*alarmWithin, func(alarm messageEvent) bool {
		return slices.Contains(dead, alarm.Node) || c.mayBeForgotten(alarm, r.all())
	})
}

// mayBeForgotten reports whether the last sender of an alarm lost its data before the others could learn of the alarm.
func (c *chaos) mayBeForgotten(alarm messageEvent, messages []message) bool {
	for _, m := range slices.Backward(messages) {
		if slices.Contains(m.events, alarm) {
			return slices.ContainsFunc(c.dataLosses[m.source], func(lost time.Time) bool {
				return lost.After(m.arrived) && lost.Sub(m.arrived) < blur
			})
		}
	}
	return false
}

// wasAffected reports whether anything happened to an agent, or to the one that was asked, during an answer.
func (c *chaos) wasAffected(w witnessed, name string) bool {
	return slices.ContainsFunc(c.events, func(e event) bool {
		concerned := e.victim == nil || e.victim.name == name || e.victim.name == w.asked
		return concerned && w.ended.After(e.from) && w.began.Before(e.to)
	})
}
