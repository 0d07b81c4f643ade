package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// trail is what this agent remembers of the attempts to reach an assigned node. Watcher.mu guards it.
//
// Agents reuse a port's result for half a minute, so their results differ in age. The rule is that a node is online
// until every agent that reached it has tried again and failed.
type trail struct {
	node awa.Node

	witness   string    // the agent that reached it last, which may be this one; "" if none is known
	witnessed time.Time // when the witness last reached it
	isOffline bool

	turn     int       // how many spares have tried since it was reached
	nextTurn time.Time // when the next one may

	// This agent's own probes.
	firstMiss time.Time      // zero unless the last one failed
	failure   awa.NodeStatus // the last one, if it failed
	failureAt time.Time      // when that was learned
	passedAt  time.Time      // when another agent first reached the node after firstMiss; zero if none has
}

// trailOf returns the reachability of n, which is new if n has moved. The caller holds w.mu.
func (w *Watcher) trailOf(n awa.Node) *trail {
	t := w.trails[n.ID]
	hasMoved := t != nil && t.node.Changed != n.Changed && !isSameTarget(t.node, n)
	if t == nil || hasMoved {
		t = &trail{}
		w.trails[n.ID] = t
	}
	t.node = n
	return t
}

// isReachedBy reports whether this agent, which has the given name, is the witness and hasn't failed since.
func (t *trail) isReachedBy(self string) bool { return t.witness == self && t.firstMiss.IsZero() }

// noteOwn records the result of this agent's own probe. self is its name.
func (t *trail) noteOwn(st awa.NodeStatus, self string) {
	now := time.Now()
	if st.Verdict == awa.Online {
		t.reachedBy(self)
		t.firstMiss = time.Time{}
		t.passedAt = time.Time{}
		t.failureAt = time.Time{}
		return
	}
	if t.firstMiss.IsZero() {
		t.firstMiss = now.Add(-st.Age)
	}
	t.failure = st
	t.failureAt = now
}

// reachedBy records that an agent reaches the node.
func (t *trail) reachedBy(agent string) {
	t.witness = agent
	t.witnessed = time.Now()
	t.isOffline = false
	t.turn = 0
}

// hearing is what one sweep found out about an assigned node.
type hearing struct {
	*assignment
	own       awa.NodeStatus // this agent's failure; Since is zero without one
	self      string         // this agent's name
	probeTime time.Duration  // how long a probe takes at most
}

func (h hearing) hasOwnFailure() bool { return !h.own.Since.IsZero() }

// ownBegan returns when the failed probe of this agent began, at the earliest.
func (h hearing) ownBegan() time.Time { return time.Now().Add(-h.own.Age - h.probeTime) }

// judge returns the node's status, without its Node and Since.
func (t *trail) judge(h hearing) awa.NodeStatus {
	if w, ok := bestSuccess(h.words); ok {
		return t.reached(h, w)
	}
	t.countTurn(h)
	switch {
	case len(h.words) == 0 && !h.hasOwnFailure():
		return t.notChecked(h)
	case t.awaitsWitness(h):
		return awa.NodeStatus{Verdict: awa.Unjudged, Error: noTimeLeft}
	}
	return t.offline(h)
}

// bestSuccess returns the opinion of an agent that reaches the node: a watcher's if possible, and otherwise that of the
// spare that answered first.
func bestSuccess(words []word) (best word, ok bool) {
	for _, w := range words {
		if w.Verdict != awa.Online {
			continue
		}
		if w.byWatcher {
			return w, true
		}
		if !ok {
			best, ok = w, true
		}
	}
	return best, ok
}

// reached returns the status of a node that an agent has reached. It is unreachable only if that happened between two
// failures of this agent. Otherwise the node may have just died or returned, and one of the two results is outdated.
func (t *trail) reached(h hearing, w word) awa.NodeStatus {
	t.reachedBy(w.agent)
	if w.agent == h.self {
		return awa.NodeStatus{Verdict: awa.Online, RTT: w.RTT, Age: w.Age}
	}
	if h.hasOwnFailure() && t.passedAt.IsZero() && w.at.After(t.firstMiss) {
		t.passedAt = time.Now()
	}
	if h.hasOwnFailure() && !t.passedAt.IsZero() && h.ownBegan().After(t.passedAt) {
		st := h.own
		st.Verdict = awa.Unreachable
		st.Asked = len(h.words)
		st.SeenBy = []string{w.agent}
		return st
	}
	seenBy := []string{w.agent}
	return awa.NodeStatus{Verdict: awa.Online, RTT: w.RTT, Age: w.Age, WordOf: seenBy, SeenBy: seenBy}
}

// countTurn records that spares have failed too.
func (t *trail) countTurn(h hearing) {
	if h.spares == 0 {
		return
	}
	t.turn += h.spares
	t.nextTurn = time.Now()
	if isUp(h.own.Symptom) || slices.ContainsFunc(h.words, func(w word) bool { return isUp(w.Symptom) }) {
		t.nextTurn = t.nextTurn.Add(quietTurn)
	}
}

// isUp reports whether a failure shows that the server is up.
func isUp(cause awa.Cause) bool { return cause == awa.CausePortClosed || cause == awa.CauseOnlyPing }

// notChecked returns the status of a node of which no agent has a result.
func (t *trail) notChecked(h hearing) awa.NodeStatus {
	switch {
	case h.own.Symptom == awa.CauseCantPing:
		return h.own
	case t.node.From() != nil && !h.roster.isWatcher(h.self):
		return awa.NodeStatus{Verdict: awa.Unjudged, Symptom: awa.CauseNoWatcher, Error: "no agent that watches it answers"}
	}
	return awa.NodeStatus{Verdict: awa.Unjudged, Error: noTimeLeft}
}

// awaitsWitness reports whether the witness is running, but gave no opinion in this sweep. The failures of other
// agents prove nothing then. The wait is limited, so that an overloaded witness can't hide a death.
func (t *trail) awaitsWitness(h hearing) bool {
	_, isRunning := h.roster.has(t.witness)
	hasSpoken := slices.ContainsFunc(h.words, func(w word) bool { return w.agent == t.witness })
	isOwn := t.witness == h.self
	return isRunning && !hasSpoken && !isOwn && !t.isOffline && time.Since(t.witnessed) < opinionLasts
}

// offline returns the status of a node that nobody reaches. It has the witness's cause, because the other agents may
// never have had a route to the node.
func (t *trail) offline(h hearing) awa.NodeStatus {
	t.isOffline = true
	t.passedAt = time.Time{}
	failures := slices.Clone(h.words)
	if i := slices.IndexFunc(failures, func(w word) bool { return w.agent == t.witness }); i > 0 {
		failures[0], failures[i] = failures[i], failures[0]
	}
	var others []string
	for _, w := range failures {
		if w.agent != h.self {
			others = append(others, w.agent)
		}
	}
	hasWitnessWord := len(failures) > 0 && failures[0].agent == t.witness
	st := h.own
	if hasWitnessWord || !h.hasOwnFailure() {
		w := failures[0]
		st = awa.NodeStatus{Verdict: awa.Offline, Stage: w.Stage, Error: w.Error, Symptom: w.Symptom, Age: w.Age}
		if w.agent != h.self {
			st.WordOf = others
		}
	}
	st.Asked = len(others)
	return st
}
