package sim

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// This part of the judge checks that nothing goes untold.

// notChecked is the code under which a node that is not checked is sent.
const notChecked awa.HealthCode = "NOT_CHECKED"

// shownProblem is a problem that check_awa shows on an agent.
type shownProblem struct {
	agent    *server
	name     string
	code     awa.HealthCode
	peer     string
	back     int64 // of a crash
	critical bool
}

type goodbye struct {
	at    time.Time
	grace time.Duration
}

// followProblems updates j.problems from what each running agent shows.
func (j *Judge) followProblems() {
	m := j.now()
	problems := map[shownProblem]time.Time{}
	for _, agent := range j.agents() {
		if !m.of(agent).works() {
			continue
		}
		findings := m.of(agent).process.findings
		for i := range findings {
			p, ok := j.problemOf(agent, &findings[i])
			if !ok {
				continue
			}
			problems[p] = cmp.Or(j.problems[p], time.Now())
			p.critical = findings[i].Severity == awa.SeverityCritical
			problems[p] = cmp.Or(j.problems[p], time.Now())
		}
	}
	j.problems = problems
}

// problemOf returns the problem behind a finding. ok is false if that need not be sent.
func (j *Judge) problemOf(agent *server, f *diagnosis.Finding) (p shownProblem, ok bool) {
	p = shownProblem{agent: agent, name: f.Name(), code: f.Code}
	isExplained := f.Code == awa.NoMajority || len(f.Watchers) > 0 || (f.Cause == diagnosis.NoWatcher && f.CutOff != "")
	isExplained = isExplained || (f.Cause == diagnosis.CantPing && j.lacksNameServerBehindCut(agent, f.Name()))
	isExplained = isExplained || (f.Web != nil && j.isExplainedByServer(j.named(f.Name())))
	isHeldBack := f.Maintained || !f.Grace.IsZero() || isExplained
	if f.Severity == awa.SeverityOK || isHeldBack || f.Code == awa.NotNotified {
		return p, false
	}
	switch f.Cause {
	case diagnosis.Flapping, diagnosis.CheckFlapping, diagnosis.NotAsked:
		return p, false
	case diagnosis.ClockDiffers: // it can be sent under the name of either agent
		return p, false
	case diagnosis.CantPing, diagnosis.NoWatcher, diagnosis.NoSuchWatcher:
		p.code = notChecked
	case diagnosis.Crashed:
		p.back = f.Since.Unix()
	case diagnosis.LossyPath, diagnosis.BrokenPath:
		p.peer = f.Paths[0].A.Name
	}
	// check_awa pings now, and a sweep can miss a blink.
	return p, p.code != "" || !j.now().mayAnswer(agent, j.named(p.name))
}

// followChannels notes what the ping answers of the running agents say about their channels.
func (j *Judge) followChannels() {
	clear(j.isSending)
	for _, agent := range j.agents() {
		st := j.now().of(agent)
		if !st.works() {
			continue
		}
		var self awa.Self
		st.process.dispatcher.Describe(&self)
		for i, c := range self.Channels {
			switch c.State {
			case awa.ChannelFailing, awa.ChannelUnusable:
				j.troubleAt[agent.channels[i]] = time.Now()
			case awa.ChannelSending:
				j.isSending[agent.channels[i]] = true
			}
		}
	}
}

// checkProblemsSent checks the rule: what check_awa has called a problem for a minute has been sent.
func (j *Judge) checkProblemsSent(s *Service) {
	for p, since := range j.problems {
		due := since.Add(sentWithin - sweepEvery + s.After)
		if p.back != 0 { // it is gathered with the good news
			due = due.Add(gatheredWithin)
		}
		if time.Now().Before(due) || !slices.Contains(p.agent.channels, s) || !j.isFor(s, p.name, p.peer, p.critical) {
			continue
		}
		if time.Since(due) < time.Second {
			j.Counts["problems that lasted a minute on an agent with the channel"]++
		}
		t := j.receivedOf(topic{s, p.name, p.code, p.peer})
		warningSuffices := t.last.Severity == awa.SeverityWarning && !p.critical
		isOpen := t.last.Severity == awa.SeverityCritical || warningSuffices
		switch {
		case time.Since(j.troubleAt[s]) < sentWithin: // NOT_NOTIFIED was active
		case p.back != 0 && j.knowsCrash(s, p.name, p.back):
		case p.back != 0 && j.awaitsEnd(s, p.name):
		case p.code == "" && j.mayStayQuiet(p.agent, sentWithin+s.After):
		case p.back == 0 && isOpen:
			j.checkReminded(s, p, since, t)
		case p.code == "" && j.awaitsBoot(p.agent, j.named(p.name)):
		case j.hadTrouble(s, p.agent): // NOT_NOTIFIED will follow
		case t.by != nil && t.by != p.agent && j.wasOutOfTouch(p.agent, t): // the other agent's view was sent last
		default:
			j.harm(topic{s, p.name, p.code, p.peer},
				"%s has had the problem %s %s for %v (critical: %v), and %s was not told", p.agent.name, p.name,
				p.code, time.Since(since), p.critical, s.Name)
		}
	}
}

// awaitsBoot reports whether an agent has lately rebooted, and has not been able to reach another agent for a sweep since.
func (j *Judge) awaitsBoot(agent, other *server) bool {
	rebootedAt := j.now().of(agent).rebootedAt
	if !other.hasAgent() || time.Since(rebootedAt) > bootGrace+sentWithin {
		return false
	}
	return j.during(rebootedAt, time.Now()).longest(func(m *moment) bool { return m.canAsk(agent, other) }) < 2*sweepEvery
}

// awaitsEnd reports whether a node has or has just had an alarm, with whose end its crash is told.
func (j *Judge) awaitsEnd(s *Service, name string) bool {
	t := j.receivedOf(topic{service: s, name: name})
	return t.last.Severity != awa.SeverityOK || time.Since(t.at) < gatheredWithin
}

// isFor reports whether a service is meant to get a problem of the named node, or of the list if the name is "". peer is
// the other end of a path, or "".
func (j *Judge) isFor(s *Service, name, peer string, critical bool) bool {
	if peer != "" && j.isFor(s, peer, "", critical) {
		return true
	}
	for _, r := range s.Routes {
		site, isLimited := r.Labels["site"]
		isItsNode := name == "" || !isLimited || j.now().of(j.named(name)).site() == site
		if isItsNode && (critical || !r.CriticalOnly) {
			return true
		}
	}
	return len(s.Routes) == 0
}

// hadTrouble reports whether an agent was without a link in the last minute, or an attempt is under way or has just
// failed. NOT_NOTIFIED follows if that lasts.
func (j *Judge) hadTrouble(s *Service, agent *server) bool {
	wasUnlinked := j.lately(sentWithin).ever(func(m *moment) bool { return !m.reachesServices(agent) })
	return wasUnlinked || j.isSending[s]
}

// wasOutOfTouch reports whether an agent can't have learned of another agent's message, which followed an alarm.
func (j *Judge) wasOutOfTouch(agent *server, t *received) bool {
	const toLearn, toSend = 20 * time.Second, 45 * time.Second
	inTouch := j.during(t.at, time.Now().Add(-toSend)).longest(func(m *moment) bool { return m.canAsk(agent, t.by) })
	return inTouch <= toLearn && !t.alarmAt.IsZero()
}

func (j *Judge) checkReminded(s *Service, p shownProblem, since time.Time, t *received) {
	late := s.Repeat + sentWithin
	isOverdue := s.Repeat > 0 && time.Since(t.repeated) > late && time.Since(since) > late
	if isOverdue && !j.hadTrouble(s, p.agent) && (t.by == p.agent || j.now().canAsk(p.agent, t.by)) {
		j.lapse("%s was not reminded of %s %s for %v", s.Name, p.name, p.code, time.Since(t.repeated))
	}
}

// checkDeathsSent checks the rule without relying on any verdict: a node that has been dead for a minute has an alarm, if
// an agent with the channel ran all that time and no grace applies.
func (j *Judge) checkDeathsSent(s *Service) {
	if time.Since(j.troubleAt[s]) < sentWithin {
		return
	}
	for _, dead := range j.servers {
		if !j.now().isDown(dead) || !j.isFor(s, dead.name, "", true) || j.isExplainedByServer(dead) {
			continue
		}
		t := j.receivedOf(topic{service: s, name: dead.name})
		if t.last.Severity != awa.SeverityOK && !j.hasDiedAgain(dead, t) {
			continue
		}
		for _, agent := range j.agents() {
			if slices.Contains(agent.channels, s) && j.owesAlarm(s, agent, dead, t) && !j.awaitsBoot(agent, dead) {
				j.harm(topic{service: s, name: dead.name}, "%s has long been dead, and %s has not told %s",
					dead.name, agent.name, s.Name)
			}
		}
	}
}

// isExplainedByServer reports whether a node is a website whose server is off, or has lately been. That server's alarm is
// judged instead.
func (j *Judge) isExplainedByServer(s *server) bool {
	isOff := func(m *moment) bool { return !m.of(s.machine).powered }
	return !s.machine.isWebsite() && s.isWebsite() && j.lately(sentWithin).ever(isOff)
}

// hasDiedAgain reports whether a node was back after people last heard of its open alarm, and has been dead for minutes
// since. The alarm's sender has watched all of that.
func (j *Judge) hasDiedAgain(dead *server, t *received) bool {
	sender := j.now().of(t.by).process
	sinceAlarm := j.during(t.repeated, time.Now())
	lag := viewAge + j.lag(t.by, dead)
	wasBack := sinceAlarm.longest(func(m *moment) bool { return m.answers(t.by, dead) }) > lag
	staysDead := j.lately(newsAfter + sentWithin + lag).always(func(m *moment) bool { return m.isDown(dead) })
	return wasBack && staysDead && sinceAlarm.always(sender.runsIn)
}

// isDown reports whether a node would answer nobody, however well the network works.
func (m *moment) isDown(s *server) bool {
	if s.kind == awa.KindPing {
		return !m.of(s).powered
	}
	reply := m.of(s).reply
	return !m.of(s).works() || !m.of(s.machine).powered || (reply != Replies200 && reply != RepliesMixed)
}

// owesAlarm reports whether an agent has had the time and the means to send the alarm about a dead node.
func (j *Judge) owesAlarm(s *Service, agent, dead *server, t *received) bool {
	isDue := func(within time.Duration) bool {
		return time.Since(j.began) > within && j.lately(within).always(func(m *moment) bool {
			canTell := m.of(agent).works() && m.reachesServices(agent) && m.mayTry(agent, dead)
			return m.isDown(dead) && canTell && !m.of(dead).isMaintained(time.Now().Add(-within))
		})
	}
	within := sentWithin + s.After
	if !isDue(within) {
		return false
	}
	within += j.lag(agent, dead)
	knowsLastMessage := t.by == nil || t.by == agent || !j.wasOutOfTouch(agent, t)
	if !isDue(within) || !knowsLastMessage || j.inGrace(dead, within) || j.hadTrouble(s, agent) {
		return false
	}
	return !j.mayStayQuiet(agent, within) && !j.awaitsOnlyWitness(agent, dead, within)
}

// inGrace reports whether the grace of a node's last goodbye ended less than some time ago. Agents pass a goodbye on. It
// doesn't count if the node has been back for longer than an agent can overlook.
func (j *Judge) inGrace(s *server, ago time.Duration) bool {
	return j.anyAgent(func(a *server) bool {
		g := j.goodbyes[route{s, a}]
		if time.Since(g.at) >= g.grace+ago {
			return false
		}
		seen := count(j.during(g.at, time.Now()), func(m *moment) bool { return m.answers(a, s) })
		return time.Duration(seen)*time.Second < viewAge+j.lag(a, s)
	})
}
