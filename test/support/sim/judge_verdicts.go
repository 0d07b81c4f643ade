package sim

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// This part of the judge checks who is called alive.

// answer is what an agent says after a sweep.
type answer struct {
	awa.ClusterStatus
	by     *process
	within time.Duration // the time that a caller gave it, or 0 for a background sweep
}

func (a answer) isHasty() bool { return a.within > 0 && a.within < Usual }

// checkResult checks a run of check_awa that took a time.
func (j *Judge) checkResult(a answer, took time.Duration, result report.Result) {
	if !j.lately(took).always(a.by.runsIn) { // the caller gets nothing
		return
	}
	j.Counts["checks"]++
	if took > a.within {
		j.lapse("the check at %s took %v, want at most %v", a.Agent, took, a.within)
	}
	j.checkVerdicts(a)
	for _, n := range a.Nodes {
		wasMaintained := func(m *moment) bool { return m.states[n.Node.ID-1].isMaintained(a.SweptAt) }
		if result.State == report.OK && n.Verdict != awa.Online && !j.before(a, time.Second).ever(wasMaintained) {
			j.lapse("%s is %s, and the check at %s says %q", n.Node.Name, n.Verdict, a.Agent, result.Text())
		}
	}
}

// checkVerdicts compares each verdict of an answer with the truth.
func (j *Judge) checkVerdicts(a answer) {
	j.Counts["verdicts compared with the truth"] += len(a.Nodes)
	for i := range a.Nodes {
		n := &a.Nodes[i]
		node := j.servers[n.Node.ID-1]
		if node == a.by.server {
			continue
		}
		if n.Symptom == awa.CauseNoWatcher && len(n.ReportedBy) > 0 {
			j.awaited[route{a.by.server, node}] = j.named(n.ReportedBy[0])
		}
		j.checkAgreement(a, n, node)
		if mistake := j.mistakeIn(a, n, node); mistake != "" {
			j.harm(route{a.by.server, node}, "%s: %s calls %s %s (%q, asked %d, told %d, age %v) in a sweep of %v with the limit %v",
				mistake, a.Agent, node.name, n.Verdict, n.Error, n.Asked, n.Told, n.Age, a.Took, a.within)
		}
	}
}

// checkAgreement compares a verdict with the background sweeps of all agents, once they have long been reaching each other
// and nothing has changed for the node. So a check, with or without --node, must agree with them too.
func (j *Judge) checkAgreement(a answer, n *awa.NodeStatus, node *server) {
	isAlive := n.Verdict == awa.Online || n.Verdict == awa.Unreachable
	onlyCalls := n.Verdict == awa.Unreachable && n.Calls && (a.isHasty() || j.lacksOpenPath(a.by.server, node, viewAge))
	if n.Verdict == awa.Unjudged || onlyCalls || j.hasLongList() || !a.by.runsIn(j.now()) {
		delete(j.saysAlive, route{a.by.server, node})
		return
	}
	if a.within == 0 {
		j.saysAlive[route{a.by.server, node}] = isAlive
	}
	for _, other := range j.agents() {
		theirs, hasVerdict := j.saysAlive[route{other, node}]
		if hasVerdict && theirs != isAlive && j.now().of(other).works() && j.isSettled(node) {
			j.lapse("%s calls %s %s with the limit %v, and the background sweeps of %s disagree", a.Agent, node.name,
				n.Verdict, a.within, other.name)
		}
	}
}

func (j *Judge) isSettled(node *server) bool {
	now := j.now()
	span := closedPortWithin + j.foundWithin(node)
	return time.Since(j.began) > span && j.lately(span).always(func(m *moment) bool {
		return !m.dnsIsDown && !j.anyAgent(func(a *server) bool {
			missesPeer := j.anyAgent(func(b *server) bool { return b != node && now.of(b).works() && !m.answers(a, b) })
			hasChanged := m.answers(a, node) != now.answers(a, node) || m.answers(node, a) != now.answers(node, a)
			return hasChanged || m.isUnreliable(a, node) || (a != node && now.of(a).works() && missesPeer)
		})
	})
}

// before returns the moments of an answer's sweep, and of a time before it.
func (j *Judge) before(a answer, d time.Duration) period {
	return j.during(a.SweptAt.Add(-d), time.Now())
}

// mistakeIn returns what is wrong with a verdict, or "".
func (j *Judge) mistakeIn(a answer, n *awa.NodeStatus, node *server) string {
	isCalledAlive := n.Verdict == awa.Online || n.Verdict == awa.Unreachable
	lacksAddress := func(m *moment) bool { return m.mayLackAddress(a.by.server, node) }
	switch {
	case isCalledAlive && j.isSurelyDead(a, n, node):
		return "a dead node counts as alive"
	case n.Verdict != awa.Offline && n.Stage == awa.StageResolve && j.before(a, resultLasts).ever(lacksAddress):
		return ""
	case n.Verdict == awa.Unreachable && j.isSurelyReached(a, n, node):
		return "a node that this agent reaches is unreachable"
	case n.Verdict == awa.Unjudged && j.canBeJudged(a, n, node):
		return "a node has no verdict, although an agent can probe it"
	case isCalledAlive, n.Verdict == awa.Unjudged:
		return ""
	case a.by.server.isOutboundOnly && n.Asked > 0 && !(j.knowsWay(a.by.server, node, 0) && j.isSurelyReached(a, n, node)):
		return "" // that is its contact's verdict, which is judged there
	case j.isSurelyReached(a, n, node), j.isSurelyReachedByOthers(a, node):
		return "a node that an agent reaches is offline"
	}
	return ""
}

// lagOf returns how much older than its sweep the facts behind a verdict can be.
func (j *Judge) lagOf(a answer, n *awa.NodeStatus, node *server) time.Duration {
	lag := j.lag(a.by.server, node)
	if a.by.server.isOutboundOnly && (n.Verdict != awa.Online || len(n.ReportedBy) > 0) {
		lag = max(lag, resultLasts) + 2*sweepEvery // it repeats its contact's last background check
	}
	// A check waits less than a second for a node under maintenance.
	isTooFar := j.now().roundTrip(a.by.server, node) > time.Second/2 &&
		j.before(a, time.Second).ever(func(m *moment) bool { return m.of(node).isMaintained(a.SweptAt) })
	if n.Background && (j.mayLackTime(a) || isTooFar) {
		lag += resultLasts
	}
	return lag
}

// mayLackTime reports whether a check may have had no time for some nodes.
func (j *Judge) mayLackTime(a answer) bool {
	wasBusy := j.before(a, 0).ever(func(m *moment) bool { return m.of(a.by.server).busy })
	return a.isHasty() || j.hasLongList() || wasBusy
}

// isSurelyDead reports whether a node has answered no agent for longer than a verdict may overlook.
func (j *Judge) isSurelyDead(a answer, n *awa.NodeStatus, node *server) bool {
	agent := a.by.server
	showsLife := func(m *moment) bool {
		isCalled := func(to *server) bool { return to != node && m.reaches(node, to) }
		isHeard := isCalled(agent) || (agent.isOutboundOnly && j.anyAgent(isCalled)) // its contact passes that on
		calls := node.hasAgent() && m.of(node).works() && isHeard
		wouldAnswer := j.anyAgent(func(other *server) bool { return other != node && m.mayWork(route{other, node}) })
		return j.isAlive(m, node) || wouldAnswer || (calls && n.Verdict == awa.Unreachable)
	}
	if j.now().mayAnswer(agent, node) || showsLife(j.now()) { // the lags are expensive to work out
		return false
	}
	lag := j.lagOf(a, n, node)
	if n.Verdict == awa.Unreachable {
		lag = max(lag, resultLasts)
	}
	if n.Verdict == awa.Unreachable && j.hasLongList() {
		lag = max(lag, opinionLasts)
	}
	var detour time.Duration
	if (!node.isPinged() || len(n.SeenBy) > 0) && j.needsDetour(j.before(a, lag+detourLag), agent, node) {
		detour = detourLag
	}
	isOff := func(m *moment) bool { return !m.of(node).powered }
	if node.kind == awa.KindTCP && !n.Background && j.before(a, silentPortWithin+detour).always(isOff) {
		return true
	}
	return !j.before(a, lag+detour).ever(showsLife)
}

// needsDetour reports whether in a period a node has answered an agent behind a broken or lossy path. An outbound-only
// agent has the paths of its contacts.
func (j *Judge) needsDetour(p period, agent, node *server) bool {
	if agent.isOutboundOnly {
		return j.anyAgent(func(contact *server) bool { return contact.isPinged() && j.needsDetour(p, contact, node) })
	}
	return j.anyAgent(func(witness *server) bool {
		vouches := func(m *moment) bool { return m.of(witness).works() && m.mayAnswer(witness, node) }
		isBehindFault := func(m *moment) bool { return m.paths[route{agent, witness}].blocked || m.isUnreliable(agent, witness) }
		return witness != node && p.ever(vouches) && p.ever(isBehindFault)
	})
}

// isSurelyReached reports whether a node has answered the agent itself for longer than a verdict may overlook.
func (j *Judge) isSurelyReached(a answer, n *awa.NodeStatus, node *server) bool {
	lag := max(j.lagOf(a, n, node), j.foundWithin(node))
	if a.within > 0 && j.now().roundTrip(a.by.server, node) > 0 { // a check doesn't wait long for a node that was down
		lag += 2 * sweepEvery
	}
	return j.before(a, lag).always(func(m *moment) bool { return m.answers(a.by.server, node) })
}

// isSurelyReachedByOthers reports whether an agent that can be asked has long been reaching a node.
func (j *Judge) isSurelyReachedByOthers(a answer, node *server) bool {
	if j.hasLongList() { // only a few agents are asked
		return false
	}
	lately := j.before(a, max(resultLasts+sweepEvery, j.foundWithin(node)))
	vouches := func(witness *server) bool {
		return witness != node && lately.always(func(m *moment) bool {
			return m.canAsk(a.by.server, witness) && m.answers(witness, node)
		})
	}
	askedAtOnce := 1 + agentsAsked
	if !node.hasAgent() {
		askedAtOnce = watchers
	}
	if j.options.Agents <= askedAtOnce || !j.hasRouteChanged(lately, node) {
		return j.anyAgent(vouches)
	}
	// Those that are asked first may have lost it too, unless all agents of another site reach it.
	siteOf := func(s *server) string { return j.now().of(s).site() }
	return node.hasAgent() && j.anyAgent(func(witness *server) bool {
		isBlindThere := func(other *server) bool { return siteOf(other) == siteOf(witness) && !vouches(other) }
		return siteOf(witness) != siteOf(a.by.server) && !j.anyAgent(isBlindThere)
	})
}

// hasRouteChanged reports whether the way from any running agent to a node has opened or closed in a period. An agent
// that stops or starts does not count.
func (j *Judge) hasRouteChanged(p period, node *server) bool {
	return j.anyAgent(func(agent *server) bool {
		answers := func(m *moment) bool { return m.answers(agent, node) }
		fails := func(m *moment) bool { return m.of(agent).works() && !m.answers(agent, node) }
		return p.ever(answers) && p.ever(fails)
	})
}

// canBeJudged reports whether there was time for a node, and an agent that could be asked to probe it.
func (j *Judge) canBeJudged(a answer, n *awa.NodeStatus, node *server) bool {
	mayTry := func(m *moment) bool { return m.mayTry(a.by.server, node) }
	if n.Symptom == awa.CauseCantPing && j.before(a, time.Second).always(mayTry) {
		return true
	}
	if n.Symptom == awa.CauseNoWatcher && j.awaitsOnlyWitness(a.by.server, node, resultLasts+sweepEvery) {
		return false
	}
	lately := j.before(a, resultLasts+sweepEvery)
	if lacksTime := n.Symptom == awa.CauseOther || a.isHasty(); lacksTime {
		// A check doesn't wait for a node under maintenance, and another agent's answer can get lost.
		isMaintained := lately.ever(func(m *moment) bool { return m.of(node).isMaintained(a.SweptAt) })
		isDisturbed := j.anyAgent(func(other *server) bool {
			return !lately.always(func(m *moment) bool { return m.answers(a.by.server, other) && !m.of(other).busy })
		})
		needsMore := j.options.Pings > livePings || (j.options.Agents > watchers && a.SweptAt.Sub(j.began) < sweepEvery)
		awaitsFirstPing := node.kind == awa.KindPing && needsMore && time.Since(j.began) < resultLasts
		awaitsFirstRequest := node.isWebsite() && time.Since(j.began) < resultLasts // it can wait for its turn, or for 10 s
		if j.mayLackTime(a) || isMaintained || isDisturbed || awaitsFirstPing || awaitsFirstRequest {
			return false
		}
	}
	return j.anyAgent(func(prober *server) bool {
		return lately.always(func(m *moment) bool {
			return m.canAsk(a.by.server, prober) && m.mayTry(prober, node) && !m.mayLackAddress(a.by.server, prober)
		})
	})
}

// checkMaintenances checks that a maintenance until a node is back ends, if it began while the node was dead.
func (j *Judge) checkMaintenances() {
	leader := j.now().leader
	for _, node := range j.servers {
		if !j.now().of(node).untilOnline || leader == nil || j.hasLongList() {
			continue
		}
		p := j.now().of(leader).process
		wasDead := func(m *moment) bool { return p.runsIn(m) && m.of(node).untilOnline && !j.isAlive(m, node) }
		lately := j.lately(2*resultLasts + j.foundWithin(node))
		isBack := j.anyAgent(func(witness *server) bool {
			return witness != node && lately.always(func(m *moment) bool {
				return m.leader == leader && m.canAsk(leader, witness) && m.answers(witness, node)
			})
		})
		began := j.now().of(node).maintainedUntil.AddDate(-1, 0, 0)
		if isBack && j.during(began, time.Now()).longest(wasDead) > closedPortWithin {
			j.harm(node, "%s is back, and %s keeps it under maintenance", node.name, leader.name)
		}
	}
}
