package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// reachability is what this agent remembers of the attempts to reach an assigned node. Watcher.mu guards it.
//
// Agents reuse a port's result for half a minute, so their results differ in age. The rule is that a node is online
// until every agent that reached it has tried again and failed.
type reachability struct {
	node awa.Node

	witness   string    // the agent that reached it last, which may be this one; "" if none is known
	awaitedAt time.Time // when the witness first gave no opinion; zero unless the last sweep waited for it
	isOffline bool

	sparesTried int       // how many spares have tried since it was reached
	nextTurn    time.Time // when the next one may

	// This agent's own probes.
	firstMiss       time.Time      // zero unless the last one failed
	failure         awa.NodeStatus // the last one, if it failed
	failureAt       time.Time      // when that was learned
	othersReachedAt time.Time      // when another agent first reached the node after firstMiss; zero if none has
}

// reachabilityOf returns the reachability of n, which is new if n has moved. The caller holds w.mu.
func (w *Watcher) reachabilityOf(n awa.Node) *reachability {
	r := w.reachability[n.ID]
	hasMoved := r != nil && r.node.Changed != n.Changed && !isSameTarget(r.node, n)
	if r == nil || hasMoved {
		r = &reachability{}
		w.reachability[n.ID] = r
	}
	r.node = n
	return r
}

// isReachedBy reports whether this agent, which has the given name, is the witness and hasn't failed since.
func (r *reachability) isReachedBy(self string) bool {
	return r.witness == self && r.firstMiss.IsZero()
}

// noteOwn records the result of this agent's own probe. self is its name.
func (r *reachability) noteOwn(st awa.NodeStatus, self string) {
	now := time.Now()
	if st.Verdict == awa.Online {
		r.setWitness(self)
		r.firstMiss = time.Time{}
		r.othersReachedAt = time.Time{}
		r.failureAt = time.Time{}
		return
	}
	if r.firstMiss.IsZero() {
		r.firstMiss = now.Add(-st.Age)
	}
	r.failure = st
	r.failureAt = now
}

// setWitness records that an agent reaches the node.
func (r *reachability) setWitness(agent string) {
	r.witness = agent
	r.awaitedAt = time.Time{}
	r.isOffline = false
	r.sparesTried = 0
}

// evidence is what one sweep found out about an assigned node.
type evidence struct {
	*assignment
	own       awa.NodeStatus // this agent's failure; Since is zero without one
	self      string         // this agent's name
	probeTime time.Duration  // how long a probe takes at most
}

func (e evidence) hasOwnFailure() bool { return !e.own.Since.IsZero() }

// ownBegan returns when the failed probe of this agent began, at the earliest.
func (e evidence) ownBegan() time.Time { return time.Now().Add(-e.own.Age - e.probeTime) }

// judge returns the node's status, without its Node and Since.
func (r *reachability) judge(e evidence) awa.NodeStatus {
	if o, ok := bestSuccess(e.opinions); ok {
		return r.reachedStatus(e, o)
	}
	r.countTurn(e)
	switch {
	case len(e.opinions) == 0 && !e.hasOwnFailure():
		return r.notCheckedStatus(e)
	case r.awaitsWitness(e):
		return awa.NodeStatus{Verdict: awa.Unjudged, Error: noTimeLeft}
	}
	return r.offlineStatus(e)
}

// bestSuccess returns the opinion of an agent that reaches the node: a watcher's if possible, and otherwise that of the
// spare that answered first.
func bestSuccess(opinions []agentOpinion) (best agentOpinion, ok bool) {
	for _, o := range opinions {
		if o.Verdict != awa.Online {
			continue
		}
		if o.byWatcher {
			return o, true
		}
		if !ok {
			best, ok = o, true
		}
	}
	return best, ok
}

// reachedStatus returns the status of a node that an agent has reached. It is unreachable only if that happened
// between two failures of this agent. Otherwise the node may have just died or returned, and one of the two results is
// outdated.
func (r *reachability) reachedStatus(e evidence, o agentOpinion) awa.NodeStatus {
	r.setWitness(o.agent)
	if o.agent == e.self {
		return awa.NodeStatus{Verdict: awa.Online, RTT: o.RTT, Age: o.Age}
	}
	if e.hasOwnFailure() && r.othersReachedAt.IsZero() && o.at.After(r.firstMiss) {
		r.othersReachedAt = time.Now()
	}
	if e.hasOwnFailure() && !r.othersReachedAt.IsZero() && e.ownBegan().After(r.othersReachedAt) {
		st := e.own
		st.Verdict = awa.Unreachable
		st.Asked = len(e.opinions)
		st.SeenBy = []string{o.agent}
		return st
	}
	seenBy := []string{o.agent}
	return awa.NodeStatus{Verdict: awa.Online, RTT: o.RTT, Age: o.Age, ReportedBy: seenBy, SeenBy: seenBy}
}

// countTurn records that spares have failed too.
func (r *reachability) countTurn(e evidence) {
	if e.sparesAsked == 0 {
		return
	}
	r.sparesTried += e.sparesAsked
	r.nextTurn = time.Now()
	if isUp(e.own.Symptom) || slices.ContainsFunc(e.opinions, func(o agentOpinion) bool { return isUp(o.Symptom) }) {
		r.nextTurn = r.nextTurn.Add(quietTurn)
	}
}

// isUp reports whether a failure shows that the server is up.
func isUp(cause awa.Cause) bool { return cause == awa.CausePortClosed || cause == awa.CauseOnlyPing }

// notCheckedStatus returns the status of a node of which no agent has a result.
func (r *reachability) notCheckedStatus(e evidence) awa.NodeStatus {
	switch {
	case e.own.Symptom == awa.CauseCantPing:
		return e.own
	case r.node.From() != nil && !e.roster.isWatcher(e.self):
		return awa.NodeStatus{Verdict: awa.Unjudged, Symptom: awa.CauseNoWatcher, Error: "no agent that watches it answers"}
	}
	return awa.NodeStatus{Verdict: awa.Unjudged, Error: noTimeLeft}
}

// awaitsWitness reports whether the witness is running, but gave no opinion in this sweep. The failures of other
// agents prove nothing then. The wait is limited, so that an overloaded witness can't hide a death.
func (r *reachability) awaitsWitness(e evidence) bool {
	_, isRunning := e.roster.find(r.witness)
	hasAnswered := slices.ContainsFunc(e.opinions, func(o agentOpinion) bool { return o.agent == r.witness })
	hasFailedHere := r.witness == e.self && e.hasOwnFailure()
	if !isRunning || hasAnswered || hasFailedHere || r.isOffline {
		return false
	}
	if r.awaitedAt.IsZero() {
		r.awaitedAt = time.Now()
	}
	return time.Since(r.awaitedAt) < opinionLasts
}

// offlineStatus returns the status of a node that nobody reaches. It has the witness's cause, because the other
// agents may never have had a route to the node.
func (r *reachability) offlineStatus(e evidence) awa.NodeStatus {
	r.isOffline = true
	r.othersReachedAt = time.Time{}
	failures := slices.Clone(e.opinions)
	if i := slices.IndexFunc(failures, func(o agentOpinion) bool { return o.agent == r.witness }); i > 0 {
		failures[0], failures[i] = failures[i], failures[0]
	}
	var others []string
	for _, o := range failures {
		if o.agent != e.self {
			others = append(others, o.agent)
		}
	}
	hasWitnessOpinion := len(failures) > 0 && failures[0].agent == r.witness
	st := e.own
	if hasWitnessOpinion || !e.hasOwnFailure() {
		o := failures[0]
		st = awa.NodeStatus{Verdict: awa.Offline, Stage: o.Stage, Error: o.Error, Symptom: o.Symptom, Age: o.Age}
		if o.agent != e.self {
			st.ReportedBy = others
		}
	}
	st.Asked = len(others)
	return st
}
