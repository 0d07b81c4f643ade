package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
)

// This part of the judge checks that each event of a message is true.

// whatIsFalse returns how an event differs from the truth, or "".
func (j *Judge) whatIsFalse(a Arrival, e notify.Event, before *received) string {
	if e.Node == "" {
		return j.falseOfList(a, e)
	}
	s := j.named(e.Node)
	peer := j.named(cmp.Or(e.Peer, e.Node))
	maintainedAt := func(at time.Time) func(*moment) bool {
		return func(m *moment) bool { return m.of(s).isMaintained(at) || m.of(peer).isMaintained(at) }
	}
	was := j.behind(a, s).ever
	isRaised := e.Kind == awa.EventRaised
	switch {
	case e.Kind == awa.EventMaintenance:
		isSilenced := e.Code != "" && len(j.now().of(s).node.Silences(a.Composed)) > 0
		return unless(isSilenced || was(maintainedAt(a.Composed.Add(-viewAge))), "it is not")
	case e.Severity != awa.SeverityOK && j.during(a.Composed.Add(-viewAge), a.Composed).always(maintainedAt(a.Composed)):
		return "it is under maintenance"
	case e.Code == awa.UnexpectedReboot:
		hasCrashed := func(m *moment) bool {
			return m.of(s).warnsOfCrash(a.Composed.Add(-viewAge)) && isSameCrash(m.of(s).lastCrash.Back, e.At.Unix())
		}
		return unless(!isRaised || was(hasCrashed), "it didn't crash then")
	case e.Code == awa.PacketLoss:
		return j.falseOfLoss(a, e)
	case e.Code == awa.PathBroken:
		return j.falseOfPathEvent(a, e, before)
	case e.Code == awa.DiskFull:
		return unless(was(func(m *moment) bool { return m.of(s).diskFull == isRaised }), "its disk differs")
	case e.Code == awa.LookupFails:
		fits := func(m *moment) bool { return (m.dnsIsDown || m.of(s).hasDeadDomain) == isRaised }
		return unless(was(fits), "its name servers have another state")
	case e.Code == notChecked:
		return unless(was(func(m *moment) bool { return j.fitsNotChecked(m, a.from, s, isRaised) }), "the opposite is true")
	case e.Code == "CHECK:raid":
		want := awa.CheckOK
		if isRaised {
			want = e.State
		}
		return unless(was(func(m *moment) bool { return m.of(s).check == want }), "its check has another state")
	case e.Code != "":
		return ""
	case e.Verdict == awa.Online && !was(func(m *moment) bool { return j.mayCallOnline(m, a.from, s) }):
		return "it doesn't answer"
	case e.Verdict == awa.Online:
		return j.falseOfDuration(a, e, before)
	case before.last.Severity == awa.SeverityOK && j.hasGrace(a, s):
		return "it announced that, and its grace lasts"
	}
	fits := func(m *moment) bool { return j.fitsCause(m, a.from, s, diagnosis.Cause(e.Cause)) }
	return unless(was(fits), "its cause is not "+e.Cause)
}

// behind returns the moments on which what a message says of a node can rest.
func (j *Judge) behind(a Arrival, node *server) period {
	return j.during(a.Composed.Add(-viewAge-j.lag(a.from, node)), a.Composed)
}

func unless(isTrue bool, wrong string) string {
	if isTrue {
		return ""
	}
	return wrong
}

// fitsNotChecked reports whether an agent has a reason to say that a node is not checked, or that it is checked again.
func (j *Judge) fitsNotChecked(m *moment, from, node *server, isRaised bool) bool {
	if isRaised {
		needsOthers := from.isOutboundOnly || !m.mayTry(from, node) || m.of(node).onlyFrom != ""
		return needsOthers || m.mayLackAddress(from, node) || j.lacksWitness(m, from, node)
	}
	return j.anySource(from, node, func(source *server) bool { return m.mayTry(source, node) })
}

// lacksWitness reports whether an agent can ask nobody who reaches a running node, although it depends on others: the node
// is outbound-only, or the path to it is accepted as closed.
func (j *Judge) lacksWitness(m *moment, from, node *server) bool {
	dependsOnOthers := node.isOutboundOnly || j.mayBeAccepted(route{from, node}, time.Now().Add(-viewAge))
	vouches := func(witness *server) bool {
		return witness != node && m.canAsk(from, witness) && m.answers(witness, node)
	}
	return dependsOnOthers && m.of(node).works() && !j.anyAgent(vouches)
}

// anySource reports whether something holds for an agent whose result about a node another agent may pass on.
func (j *Judge) anySource(from, node *server, holds func(source *server) bool) bool {
	mayBeClosed := j.mayBeAccepted(route{from, node}, time.Now().Add(-viewAge))
	if node.isPinged() && !j.hasLongList() && !from.isOutboundOnly && !mayBeClosed {
		return holds(from)
	}
	return slices.ContainsFunc(j.servers, func(s *server) bool { return s.hasAgent() && holds(s) })
}

// mayCallOnline reports whether an agent has a reason to call a node online.
func (j *Judge) mayCallOnline(m *moment, from, node *server) bool {
	return j.anySource(from, node, func(source *server) bool { return m.mayWork(route{source, node}) })
}

// hasGrace reports whether the sender of a message has heard a node's goodbye, whose grace still lasts.
func (j *Judge) hasGrace(a Arrival, node *server) bool {
	g := j.goodbyes[route{node, a.from}]
	if age := a.Composed.Sub(g.at); age >= g.grace || age <= viewAge {
		return false
	}
	sender := j.now().of(a.from).process
	sawItOnline := j.during(g.at.Add(-viewAge), g.at.Add(-time.Second)).always(func(m *moment) bool {
		return sender.runsIn(m) && m.answers(a.from, node)
	})
	staysAway := j.during(g.at.Add(time.Second), a.Composed).always(func(m *moment) bool { return m.isDown(node) })
	return sawItOnline && staysAway
}

// fitsCause reports whether a node fails in the way that a cause describes.
func (j *Judge) fitsCause(m *moment, from, node *server, cause diagnosis.Cause) bool {
	st := m.of(node)
	fits := func(source *server) bool {
		switch cause {
		case diagnosis.AgentDown, diagnosis.PortClosed, diagnosis.Stopped, diagnosis.RestartFailed:
			return m.reaches(source, node) && !st.running
		case diagnosis.HTTPStatus:
			return m.reaches(source, node) && st.reply == Replies503
		case diagnosis.NoReply:
			return m.reaches(source, node) && st.reply == NeverReplies
		case diagnosis.Hung:
			return m.reaches(source, node) && (st.hung || m.isLossy(source, node))
		case diagnosis.NoAnswer, diagnosis.RebootOverdue, diagnosis.StoppedSilent:
			isReported := j.hasLongList() && m.isDown(node) // reports have no cause
			return !m.reaches(source, node) || m.isUnreliable(source, node) || isReported
		}
		isUnresolved := m.dnsIsDown && st.node.Host != node.ip
		return !m.mayAnswer(source, node) || m.isUnreliable(source, node) || isUnresolved
	}
	needsWitness := !m.reaches(from, node) || m.isUnreliable(from, node)
	return j.anySource(from, node, fits) || (needsWitness && j.anyAgent(fits))
}

func (j *Judge) falseOfList(a Arrival, e notify.Event) string {
	voters := j.voters()
	lacksMajority := func(m *moment) bool {
		return 2*count(voters, func(v *server) bool { return m.answers(a.from, v) }) <= len(voters)
	}
	lately := j.during(a.Composed.Add(-viewAge), a.Composed)
	return unless(e.Kind != awa.EventRaised || lately.ever(lacksMajority), "a majority answers")
}

// falseOfDuration checks that there was an outage as long as an ended one is said to have lasted.
func (j *Judge) falseOfDuration(a Arrival, e notify.Event, before *received) string {
	if e.Lasted == 0 || e.Kind == awa.EventSettled || e.Before == awa.Online || before.alarmBy == nil {
		return ""
	}
	if before.last.Severity == awa.SeverityOK {
		return ""
	}
	if e.Node == a.Agent {
		return ""
	}
	j.Counts["durations compared with the truth"]++
	node := j.named(e.Node)
	lag := max(j.lag(a.from, node), j.foundWithin(node))
	slack := resultLasts + lag
	unseen := viewAge + lag // a short return can fall between two sweeps, or into a restart of the agent
	isBack := func(m *moment) bool { return m.answers(a.from, node) && m.answers(before.alarmBy, node) }
	mayBeSeen := func(m *moment) bool { return !m.isDown(node) }
	for to := a.Composed; to.After(j.began); to = to.Add(-sweepEvery) {
		from := to.Add(-time.Duration(e.Lasted))
		beganThen := j.during(from.Add(-slack-viewAge), from).ever(mayBeSeen)
		lasted := j.during(from.Add(slack), to.Add(-slack)).longest(isBack) <= unseen
		endedThen := !j.during(to.Add(-slack), to).always(isBack) && j.during(to.Add(-slack), to).ever(mayBeSeen)
		if beganThen && lasted && endedThen {
			return ""
		}
	}
	return fmt.Sprintf("it had no outage of %v", time.Duration(e.Lasted))
}

// falseOfLoss returns how an event about packet loss differs from the truth, or "".
func (j *Judge) falseOfLoss(a Arrival, e notify.Event) string {
	node := j.named(e.Node)
	isLossy := func(m *moment) bool {
		if e.Peer != "" {
			peer := j.named(e.Peer)
			return m.isLossy(node, peer)
		}
		return j.anyAgent(func(agent *server) bool { return m.isLossy(agent, node) })
	}
	if e.Kind == awa.EventRaised {
		j.Counts["alarms about packet loss"]++
		return unless(j.lately(lossRemembered).ever(isLossy), "it loses no packets")
	}
	saysStopped := strings.Contains(a.String(), say.LosesPackets.End(e.Node))
	isStillLossy := j.lately(flapWindow).always(func(m *moment) bool { return m.of(node).loss > 0 })
	return unless(!saysStopped || !isStillLossy, "packets are still lost")
}
