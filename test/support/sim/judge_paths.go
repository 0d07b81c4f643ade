package sim

import (
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
)

// This part of the judge checks what is said about broken paths, and about paths that are accepted as closed.

func (r route) reversed() route { return route{r.to, r.from} }

// isWatched reports whether both ends of a route are permanent agents that accept connections.
func (m *moment) isWatched(r route) bool {
	isPermanent := func(s *server) bool { return s.isPinged() && m.of(s).listed && m.of(s).node.Ephemeral == "" }
	return isPermanent(r.from) && isPermanent(r.to)
}

// mayWork reports whether a ping along a route can get an answer.
func (m *moment) mayWork(r route) bool { return m.of(r.from).works() && m.mayAnswer(r.from, r.to) }

// mayHaveWorked reports whether a ping along a route can ever have got an answer.
func (j *Judge) mayHaveWorked(r route) bool {
	return j.during(j.began, time.Now()).ever(func(m *moment) bool { return m.mayWork(r) })
}

// hasSurelyWorked reports whether a route has ever answered for longer than an agent can overlook.
func (j *Judge) hasSurelyWorked(r route) bool {
	works := func(m *moment) bool { return m.answers(r.from, r.to) && !m.mayLackAddress(r.from, r.to) }
	return j.during(j.began, time.Now()).longest(works) > 2*sweepEvery
}

// isSurelyAccepted reports whether a route was accepted as closed before a time, and has not worked since.
func (j *Judge) isSurelyAccepted(r route, before time.Time) bool {
	at := j.now().paths[r].acceptedAt
	mayWork := func(m *moment) bool { return m.mayWork(r) }
	return !at.IsZero() && at.Before(before) && !j.during(at.Add(-viewAge), time.Now()).ever(mayWork)
}

// mayBeAccepted reports whether a route was accepted as closed, and had not worked again until a time. Only a list that
// can be changed can note that it has.
func (w *World) mayBeAccepted(r route, until time.Time) bool {
	at := w.now().paths[r].acceptedAt
	works := func(m *moment) bool {
		return m.answers(r.from, r.to) && !m.mayLackAddress(r.from, r.to) && m.leaderOf(r.from).UID != ""
	}
	return !at.IsZero() && w.during(at, until).longest(works) <= resultLasts
}

// checkPathWarnings compares the broken paths among the findings of a background sweep with the truth.
func (j *Judge) checkPathWarnings(a answer, findings []diagnosis.Finding) {
	shown := map[route]bool{}
	for _, f := range findings {
		if !f.IsBrokenPath() || f.Maintained || f.Severity != awa.SeverityWarning {
			continue
		}
		r := route{j.named(f.Paths[0].A.Name), j.named(f.Paths[0].B.Name)}
		shown[r] = true
		shown[r.reversed()] = true
		if wrong := j.falseOfPathWarning(a.by.server, r, a.SweptAt); wrong != "" {
			j.lapse("%s warns of the path %s, but %s", a.Agent, f.Paths[0], wrong)
		}
	}
	if len(shown) > 0 {
		j.Counts["sweeps that warn of a broken path"]++
	}
	for r, p := range j.now().paths {
		if p.blocked && !shown[r] && !a.callsOffline(r.to) && j.owesPathWarning(a.by.server, r) {
			j.harm(topic{name: r.to.name, code: awa.PathBroken, peer: a.Agent},
				"%s has not reached %s for a minute, and %s doesn't warn of it", r.from.name, r.to.name, a.Agent)
		}
	}
}

// hearsPastClosedPath reports whether an agent may have the health of a node from others, because a path is closed.
func (j *Judge) hearsPastClosedPath(agent, node *server) bool {
	return j.anyAdopted(agent, viewAge, func(a *server) bool { return j.mayBeAccepted(route{a, node}, time.Now()) })
}

// callsOffline reports whether an answer has a node as offline. That verdict is judged by itself, and replaces the warnings
// about the node's paths.
func (a answer) callsOffline(node *server) bool {
	return slices.ContainsFunc(a.Nodes, func(n awa.NodeStatus) bool {
		return n.Node.Name == node.name && n.Verdict == awa.Offline
	})
}

// falseOfPathWarning returns why neither direction of a path deserves an agent's warning at a time, or "".
func (j *Judge) falseOfPathWarning(agent *server, path route, at time.Time) string {
	now := time.Now()
	isMaintained := func(m *moment) bool { return m.of(path.from).isMaintained(now) || m.of(path.to).isMaintained(now) }
	if j.during(at.Add(-viewAge), now).always(isMaintained) {
		return "an end is under maintenance"
	}
	lag := resultLasts
	if j.hearsPastClosedPath(agent, path.from) || j.hearsPastClosedPath(agent, path.to) {
		lag = closedPathLag
	}
	wrong := "it is not broken between two running, permanent agents that others reach"
	for _, r := range []route{path, path.reversed()} {
		mayBeBroken := func(m *moment) bool { return j.mayBeBroken(m, r) }
		switch {
		case !j.during(at.Add(-lag), now).ever(mayBeBroken):
		case !j.mayHaveWorked(r):
			wrong = "it has never worked"
		case j.isSurelyAccepted(r, at.Add(-viewAge)):
			wrong = "it is accepted as closed"
		default:
			return ""
		}
	}
	return wrong
}

// mayBeBroken reports whether a route fails between two running agents, while other agents connect them.
func (j *Judge) mayBeBroken(m *moment, r route) bool {
	fails := m.of(r.from).works() && (!m.reaches(r.from, r.to) || m.isUnreliable(r.from, r.to))
	return fails && m.isWatched(r) && j.hasDetour(m, r)
}

// hasDetour reports whether the end of a route answers another agent that is in touch with the start, directly or
// through further agents. Without that, the end is dead or behind a cut.
func (j *Judge) hasDetour(m *moment, r route) bool {
	inTouch := []*server{r.from}
	for i := 0; i < len(inTouch); i++ {
		for _, other := range j.servers {
			hop := route{inTouch[i], other}
			isNext := other.hasAgent() && other != r.to && (m.mayWork(hop) || m.mayWork(hop.reversed()))
			if !isNext || slices.Contains(inTouch, other) {
				continue
			}
			if m.mayWork(route{other, r.to}) {
				return true
			}
			inTouch = append(inTouch, other)
		}
	}
	return false
}

// owesPathWarning reports whether a route that has worked has been broken for a minute, and an agent can know that.
func (j *Judge) owesPathWarning(agent *server, r route) bool {
	if j.hasLongList() || !j.now().isWatched(r) { // in a long list, most paths are not pinged
		return false
	}
	from := time.Now().Add(-pathShownWithin)
	isBroken := j.lately(pathShownWithin).always(func(m *moment) bool {
		isMaintained := m.of(r.from).isMaintained(from) || m.of(r.to).isMaintained(from)
		return m.paths[r].blocked && !isMaintained && !m.mayLackAddress(r.from, r.to)
	})
	return isBroken && j.knowsOfPath(agent, r) && j.hasSurelyWorked(r) && !j.mayBeAccepted(r, time.Now())
}

// knowsOfPath reports whether for a minute a third agent has reached both ends of a route, and an agent has heard both
// that third agent and the start of the route. An outbound-only agent knows what all its possible contacts know.
func (j *Judge) knowsOfPath(agent *server, r route) bool {
	lately := j.lately(pathShownWithin)
	if agent.isOutboundOnly {
		allKnow := !j.anyAgent(func(contact *server) bool {
			mayBeAsked := contact.isPinged() && lately.ever(func(m *moment) bool { return m.mayAnswer(agent, contact) })
			isAsked := lately.always(func(m *moment) bool { return m.answers(agent, contact) })
			return mayBeAsked && !(isAsked && j.knowsOfPath(contact, r))
		})
		return allKnow && j.anyAgent(func(contact *server) bool {
			return j.knowsWay(agent, contact, 0) && lately.always(func(m *moment) bool { return m.answers(agent, contact) })
		})
	}
	return j.anyAgent(func(third *server) bool {
		isOpen := !j.mayBeAccepted(route{third, r.to}, time.Now().Add(-pathShownWithin))
		return third != r.from && third != r.to && isOpen && lately.always(func(m *moment) bool {
			connectsEnds := m.canAsk(r.from, third) && m.answers(third, r.from) && m.answers(third, r.to)
			return connectsEnds && m.canAsk(agent, third) && m.answers(agent, r.from)
		})
	})
}

// falseOfPathEvent returns how an event about a broken path differs from the truth, or "".
func (j *Judge) falseOfPathEvent(a Arrival, e notify.Event, before *received) string {
	path := route{j.named(e.Peer), j.named(e.Node)}
	if e.Kind == awa.EventRaised {
		j.Counts["alarms about a broken path"]++
		return j.falseOfPathWarning(a.from, path, a.Composed.Add(-viewAge))
	}
	from := a.Composed.Add(-viewAge - resultLasts)
	hasDeadEnd := func(m *moment) bool { return m.isDown(path.from) || m.isDown(path.to) }
	mayBeDropped := j.hasLongList() && j.during(before.last.At, a.Composed).ever(hasDeadEnd)
	for _, r := range []route{path, path.reversed()} {
		switch {
		case !j.mayHaveWorked(r), j.during(from, a.Composed).ever(func(m *moment) bool { return m.mayWork(r) }):
		case j.now().isWatched(r) && !j.mayBeAccepted(r, from) && !mayBeDropped:
			return "it is still broken"
		case saysWorksAgain(a, path, before):
			return "it doesn't work again"
		case strings.Contains(a.String(), lineWorksAgain) && !j.mayLineWork(j.during(from, a.Composed)):
			return "most paths of the line don't work again"
		}
	}
	return ""
}

var lineWorksAgain = say.Line(diagnosis.BrokenPath, "a", "b").End("")

// mayLineWork reports whether at least half of the routes between running agents of two sites can have worked in a period.
func (j *Judge) mayLineWork(p period) bool {
	now := j.now()
	var line []route
	for _, from := range j.agents() {
		for _, to := range j.agents() {
			r := route{from, to}
			bothRun := now.of(from).works() && now.of(to).works()
			if bothRun && now.isWatched(r) && now.of(from).site() != now.of(to).site() && j.mayHaveWorked(r) {
				line = append(line, r)
			}
		}
	}
	hasWorked := func(r route) bool { return p.ever(func(m *moment) bool { return m.mayWork(r) }) }
	return 2*count(line, hasWorked) >= len(line)
}

// restatesPath reports whether an event only says that its sender can't reach the other end of a broken path. People
// get the path's alarm in its place, unless the sender's maintenance silences that.
func (j *Judge) restatesPath(a Arrival, e notify.Event) bool {
	path := route{a.from, j.named(e.Node)}
	isSilenced := func(m *moment) bool {
		return m.of(a.from).isMaintained(a.Composed.Add(-viewAge)) && j.mayBeBroken(m, path)
	}
	return e.Verdict == awa.Unreachable && (j.falseOfPathWarning(a.from, path, a.Composed.Add(-viewAge)) == "" ||
		j.during(a.Composed.Add(-viewAge-resultLasts), a.Composed).ever(isSilenced))
}

// isInAlarmOfPaths reports whether people need not hear the ends of a path: the text names its line, or the service has an
// open alarm about another path with the same problem. A broken path must be on the same line.
func (j *Judge) isInAlarmOfPaths(s *Service, e notify.Event, text string) bool {
	if e.Peer == "" {
		return false
	}
	lineOf := func(a, b string) diagnosis.Sites {
		first, second := j.now().of(j.named(a)).site(), j.now().of(j.named(b)).site()
		return diagnosis.Sites{min(first, second), max(first, second)}
	}
	line := lineOf(e.Node, e.Peer)
	if strings.Contains(text, line.String()) {
		return true
	}
	for other, t := range j.received {
		isOtherPath := other.service == s && other.code == e.Code && other.peer != "" && other != topicOf(s, e)
		if !isOtherPath || t.last.Severity == awa.SeverityOK {
			continue
		}
		if e.Code == awa.PacketLoss || (line[0] != line[1] && lineOf(other.name, other.peer) == line) {
			return true
		}
	}
	return false
}

// checkEndTold checks that people hear the end of a node's alarm, even if an event for scripts has replaced the alarm.
// isMentioned says whether the text for people has the event. The end of another agent's alarm is left to checkEnded.
func (j *Judge) checkEndTold(s *Service, a Arrival, e notify.Event, isMentioned bool) {
	t := j.receivedOf(topicOf(s, e))
	switch {
	case e.Code != "", j.restatesPath(a, e):
	case isMentioned && e.Severity == awa.SeverityOK:
		t.peopleAlarmedBy = nil
	case isMentioned:
		t.peopleAlarmedBy = a.from
	case t.peopleAlarmedBy == a.from && e.Verdict == awa.Online && t.last.Verdict == awa.Unreachable && t.by == a.from:
		j.lapse("%s has ended the alarm about %s on %s without telling people", a.Agent, e.Node, s.Name)
	}
}

// saysWorksAgain reports whether a message says that a path works again: by name, or as the only reason for which the
// alarms about paths end.
func saysWorksAgain(a Arrival, path route, before *received) bool {
	text := strings.ReplaceAll(a.Title+"\n"+a.Body, lineWorksAgain, "") // see mayLineWork
	says := func(why diagnosis.Lapse) bool {
		_, ofOne, _ := strings.Cut(say.BrokenPath("n1", "n9").Lapsed(why).End(""), "n9")
		_, ofMany, _ := strings.Cut(say.BrokenPath("n1", "n5", "n9").Lapsed(why).End(""), "n9")
		return strings.Contains(text, ofOne) || strings.Contains(text, ofMany)
	}
	namesIt := strings.Contains(text, say.BrokenPath(path.from.name, path.to.name).End(""))
	for _, e := range a.Events { // a sentence that names one path says nothing of the others
		if e.Peer != "" {
			text = strings.ReplaceAll(text, say.BrokenPath(e.Peer, e.Node).End(""), "")
		}
	}
	mayHaveOtherReason := says(diagnosis.Accepted) || says(diagnosis.Unwatched) || countsEnds.MatchString(text)
	hadAlarm := before.last.Severity != awa.SeverityOK // or else the text is about other paths
	return namesIt || (hadAlarm && says(diagnosis.NoLapse) && !mayHaveOtherReason)
}

// checkClosedPaths checks that an agent counts the far end of an accepted path as online, and shows its failed check.
func (j *Judge) checkClosedPaths(a answer, findings []diagnosis.Finding) {
	agent := a.by.server
	within := closedPathLag + sweepEvery
	for _, n := range a.Nodes {
		far := j.servers[n.Node.ID-1]
		if !j.isSurelyAccepted(route{agent, far}, time.Now().Add(-within)) || !j.hasWitness(agent, far, within) {
			continue
		}
		j.Counts["sweeps past a closed path"]++
		if n.Verdict != awa.Online {
			j.lapse("%s calls %s %s, but the path is accepted as closed", a.Agent, far.name, n.Verdict)
			continue
		}
		fails := func(m *moment) bool {
			return m.of(far).check == awa.CheckWarning || m.of(far).check == awa.CheckCritical
		}
		isShown := slices.ContainsFunc(findings, func(f diagnosis.Finding) bool {
			return f.Code == "CHECK:raid" && f.Name() == far.name
		})
		if !isShown && j.lately(within).always(fails) {
			j.harm(topic{name: far.name, peer: a.Agent}, "the closed path hides the failed check of %s from %s",
				far.name, a.Agent)
		}
	}
}

// lacksOpenPath reports whether within some time an agent could ask no other agent whose path to a node is not closed.
func (j *Judge) lacksOpenPath(agent, node *server, within time.Duration) bool {
	return !j.anyAgent(func(other *server) bool {
		isOpen := other != agent && other != node && !j.mayBeAccepted(route{other, node}, time.Now().Add(-within))
		return isOpen && j.lately(within).always(func(m *moment) bool { return m.canAsk(agent, other) })
	})
}

// lacksWayPastClosedPath is like lacksOpenPath for an agent whose own path to the node is closed.
func (j *Judge) lacksWayPastClosedPath(agent, node *server, within time.Duration) bool {
	return j.mayBeAccepted(route{agent, node}, time.Now().Add(-within)) && j.lacksOpenPath(agent, node, within)
}

// isLostWitness reports whether an agent has named a witness as the reason why a node past a closed path is not checked,
// and could indeed ask neither it nor another. The news of its return can follow minutes later.
func (j *Judge) isLostWitness(witness, agent, node *server) bool {
	isNamed := j.awaited[route{agent, node}] == witness
	lackedWay := func(a *server) bool { return j.lacksWayPastClosedPath(a, node, gatheredWithin) }
	return isNamed && j.anyAdopted(agent, gatheredWithin, lackedWay)
}

// hasWitness reports whether an agent has for some time been able to ask another one that reaches a node.
func (j *Judge) hasWitness(agent, node *server, within time.Duration) bool {
	return j.anyAgent(func(witness *server) bool {
		isOpen := !j.mayBeAccepted(route{witness, node}, time.Now().Add(-within))
		return witness != node && isOpen && j.lately(within).always(func(m *moment) bool {
			return m.canAsk(agent, witness) && m.answers(witness, node) && !m.mayLackAddress(agent, node)
		})
	})
}
