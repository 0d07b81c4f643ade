package sim

import "time"

// This part of the judge knows when an agent can't tell a dead node from a broken way to it.

// mayBeCutOff reports whether an agent surely reaches at most half of the agents that should run, or no node at all.
func (j *Judge) mayBeCutOff(m *moment, agent *server) bool {
	agents := count(j.servers, (*server).hasAgent)
	reached := count(j.servers, func(s *server) bool { return s.hasAgent() && m.surelyReaches(agent, s) })
	return 2*reached <= agents || j.mayReachNothing(m, agent)
}

// surelyReaches reports whether a server's packets get to another one and back, under the host that the list has.
func (m *moment) surelyReaches(from, to *server) bool {
	isUnresolved := m.dnsIsDown && m.of(to).node.Host != to.ip
	return m.reaches(from, to) && !m.isUnreliable(from, to) && !isUnresolved
}

// mayReachNothing reports whether no other node surely answers an agent.
func (j *Judge) mayReachNothing(m *moment, agent *server) bool {
	return count(j.servers, func(s *server) bool {
		return s != agent && m.surelyReaches(agent, s) && m.mayTry(agent, s) && m.mayAnswer(agent, s)
	}) == 0
}

// mayStayQuiet reports whether the one exception to "a maintenance covers only its own node" has applied to an agent
// within some time: it was under maintenance and reached no node, and the list has at least two other agents.
func (j *Judge) mayStayQuiet(agent *server, within time.Duration) bool {
	from := time.Now().Add(-within)
	return count(j.servers, (*server).hasAgent) > 2 && j.lately(within).ever(func(m *moment) bool {
		return m.of(agent).isMaintained(from) && j.mayReachNothing(m, agent)
	})
}

// awaitsOnlyWitness reports whether an agent has had a reason within some time to call a node "not checked": it has lost
// the only agents with a way to it.
func (j *Judge) awaitsOnlyWitness(agent, node *server, within time.Duration) bool {
	if agent.isOutboundOnly && j.lacksContact(agent, node, within) {
		return true
	}
	return j.anyAdopted(agent, within, func(agent *server) bool {
		return j.lacksWayPastClosedPath(agent, node, within) || j.anyAgent(func(witness *server) bool {
			wasLost := !j.lately(within).always(func(m *moment) bool { return m.answers(agent, witness) })
			return wasLost && j.mayBeOnlyWitness(witness, node)
		})
	})
}

// anyAdopted reports whether something holds for an agent, or for a contact whose word it may have taken within some time.
func (j *Judge) anyAdopted(agent *server, within time.Duration, holds func(*server) bool) bool {
	return j.anyAgent(func(other *server) bool {
		mayAnswer := func(m *moment) bool { return m.mayAnswer(agent, other) }
		isContact := agent.isOutboundOnly && other.isPinged() && j.lately(within).ever(mayAnswer)
		return (other == agent || isContact) && holds(other)
	})
}

// lacksContact reports whether an outbound-only agent has no way of its own to a node, and has been without a contact within
// some time.
func (j *Judge) lacksContact(agent, node *server, within time.Duration) bool {
	hasWay := func(to *server) bool { return j.knowsWay(agent, to, within) }
	return !hasWay(node) && j.lately(within).ever(func(m *moment) bool {
		return !j.anyAgent(func(other *server) bool { return hasWay(other) && m.answers(agent, other) })
	})
}

// knowsWay reports whether an outbound-only agent has had time to find its way to a node, some time ago.
func (j *Judge) knowsWay(agent, to *server, ago time.Duration) bool {
	isBlocked := func(m *moment) bool { return m.paths[route{agent, to}].blocked }
	return to.isPinged() && !j.lately(rareAttempts+ago).ever(isBlocked)
}

// mayBeOnlyWitness reports whether an agent, when it last reached a node without an agent, had a way that others lacked.
func (j *Judge) mayBeOnlyWitness(witness, node *server) bool {
	mayVouch := func(m *moment) bool { return m.of(witness).works() && m.mayAnswer(witness, node) }
	last := max(0, j.second(time.Now().Add(-viewAge))) // a return since then may not be known yet
	for last > 0 && !mayVouch(j.history[last]) {
		last--
	}
	at := j.began.Add(time.Duration(last) * time.Second)
	return !node.isPinged() && j.during(at.Add(-closedPortWithin), time.Now()).ever(func(m *moment) bool {
		return mayVouch(m) && j.anyAgent(func(a *server) bool { return m.of(a).works() && !m.answers(a, node) })
	})
}

// lacksNameServerBehindCut reports whether an agent that may be cut off can't look up the name of a node.
func (j *Judge) lacksNameServerBehindCut(agent *server, node string) bool {
	return j.now().mayLackAddress(agent, j.named(node)) && j.mayBeCutOff(j.now(), agent)
}
