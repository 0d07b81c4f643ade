package sim

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// This part of the judge knows when one alarm may stand for other problems.

// mayBeCutOff reports whether an agent surely reaches at most half of the agents that should run, or no node at all.
func (j *Judge) mayBeCutOff(m *moment, agent *server) bool {
	lead, others := 0, 0
	for _, s := range j.servers {
		isUnresolved := m.dnsIsDown && m.of(s).node.Host != s.ip
		isReached := m.reaches(agent, s) && !m.isLossy(agent, s) && !isUnresolved
		if isReached && s != agent && m.mayTry(agent, s) && m.mayAnswer(agent, s) {
			others++
		}
		if s.hasAgent() {
			lead += map[bool]int{true: 1, false: -1}[isReached]
		}
	}
	return lead <= 0 || others == 0
}

// isExplainedByCut reports whether a service need not have an alarm about a node that an agent doesn't reach: an agent on
// its side has an alarm or is under maintenance, or the sides have changed too lately.
func (j *Judge) isExplainedByCut(s *Service, agent *server) bool {
	if j.anyAgent(func(a *server) bool { return j.awaitsEndOfCut(s, agent, a) }) {
		return true
	}
	lately := j.lately(sentWithin + s.After + resultLasts)
	if !lately.ever(func(m *moment) bool { return j.mayBeCutOff(m, agent) }) {
		return false
	}
	now := j.now()
	for _, other := range j.servers {
		differs := func(m *moment) bool {
			return m.answers(agent, other) != now.answers(agent, other) || m.of(other).works() != now.of(other).works() ||
				m.mayAnswer(agent, other) != now.mayAnswer(agent, other)
		}
		if lately.ever(differs) {
			return true
		}
	}
	return j.anyAgent(func(other *server) bool {
		t := j.receivedOf(topic{service: s, name: other.name})
		dueFrom := time.Now().Add(-sentWithin - s.After)
		isMaintained := lately.ever(func(m *moment) bool { return m.of(other).isMaintained(dueFrom) })
		wasReplaced := t.by != nil && t.by != agent && !t.alarmAt.IsZero() && !now.answers(agent, t.by)
		return now.mayAnswer(agent, other) && (t.last.Severity == awa.SeverityCritical || isMaintained || wasReplaced)
	})
}

// awaitsEndOfCut reports whether a service has, or just had, the alarm of a cut that an observer has lately seen end. That
// end names who has stayed away.
func (j *Judge) awaitsEndOfCut(s *Service, observer, agent *server) bool {
	t := j.receivedOf(topic{service: s, name: agent.name})
	isOpen := t.last.Cause == string(diagnosis.IsCutOff) || (t.wasCutOff && time.Since(t.at) < resultLasts)
	isOver := func(m *moment) bool { return m.answers(observer, agent) && !j.mayBeCutOff(m, observer) }
	return isOpen && j.lately(resultLasts).ever(isOver) && !j.lately(gatheredWithin).always(isOver)
}

// sharesReboot reports whether an agent has returned from an announced reboot lately, and has not seen a node since.
func (j *Judge) sharesReboot(s *Service, agent, node *server) bool {
	started := j.now().of(agent).process.started
	hasBooted := false
	var ran time.Duration
	for _, m := range j.during(started.Add(-graceOf(awa.StopReboot)), started) {
		if !m.of(agent).powered {
			hasBooted, ran = true, 0
		} else if m.of(agent).works() {
			ran += time.Second
		}
	}
	isFirstSweep := hasBooted && ran < sweepEvery
	wasSeen := j.during(started, time.Now()).longest(func(m *moment) bool { return m.answers(agent, node) }) > viewAge
	return node.hasAgent() && isFirstSweep && !wasSeen && time.Since(started) < graceOf(awa.StopReboot)+sentWithin+s.After
}
