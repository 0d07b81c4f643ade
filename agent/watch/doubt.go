package watch

import (
	"errors"
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// A node's silence can be the fault of this agent or of the network. The functions in this file flag such results as
// inconclusive, by setting their Doubt, before a verdict is decided.

const (
	// maxStalledHandshakes is how many agents may accept a connection and then not answer in one check. With more, this
	// agent assumes that it is too busy for its TLS handshakes.
	maxStalledHandshakes = 32
	// overloadLasts is how long after an overloaded check the background sweeps distrust their own timeouts, because
	// another such check is likely to be running.
	overloadLasts = 5 * time.Second
)

// notStarted is the evidence of a ping for which there was no time. notAnsweredYet is the evidence of a ping whose
// retries are still under way.
var (
	notStarted     = &verdict.Evidence{Doubt: verdict.ShortWait}
	notAnsweredYet = &verdict.Evidence{Outcome: verdict.Silent, Doubt: verdict.ShortWait, Stage: awa.StageConnect,
		Symptom: awa.CauseNoAnswer, Error: "no answer yet"}
)

// markIfWaitTooShort marks a ping's silence as inconclusive if the ping had too little time: its connection was still
// being set up, or its timeout was shortened below what the node's distance needs. The caller holds m.mu.
func (s *sweep) markIfWaitTooShort(t *task, e *verdict.Evidence, a attempt) {
	if a.wasProgressing {
		e.Doubt = verdict.ShortWait
	}
	if !a.wasShortened {
		return
	}
	waited := e.Ended.Sub(e.Began)
	roundTrip, isKnown := t.node.evidence.RoundTrip()
	enough := s.minConclusiveWait(t.maxRoundTrips() * roundTrip)
	if !isKnown && s.scope.isCheck {
		// The node's distance is unknown, so require a wait that is longer than any round trip.
		enough = s.m.cfg.PingTimeout * 3 / 4
	}
	if t.hasShortTimeout || waited < enough {
		e.Doubt = verdict.ShortWait
	}
	if waited <= roundTrip { // no answer could have arrived
		e.Outcome = verdict.NotTried
	}
}

// doubtOfNoReply returns why it proves nothing that an asked agent gave no opinion, or verdict.NoDoubt if the agent had
// a fair chance. wait is the time that the request had, and err is its error.
func (q *inquiry) doubtOfNoReply(r *request, wait time.Duration, err error) verdict.Doubt {
	needed := minOpinionTime + verdict.SetUpTrips*r.agentRTT + r.nodesTravelTime
	isTooFar := wait < needed || (r.mayBeFar && !q.s.scope.deadline.IsZero())
	switch {
	case errors.Is(err, awa.ErrShortage):
		return verdict.Shortage
	case isTooFar, q.hasShortTimeout, r.agent == q.s.ownEntry:
		return verdict.ShortWait
	}
	return verdict.NoDoubt
}

// markMissingOpinion flags an asked agent's missing opinion as caused by a lack of time, which postpones an offline verdict.
// It does so if the asked agent may be the only one that reaches the node, and the node is new and silent or has no agent.
// It also does so if the node is outbound-only and last checked in with the asked agent. The caller holds m.mu.
func (s *sweep) markMissingOpinion(t *task, e *verdict.Evidence) {
	awaitsCheckIn := t.IsOutboundOnly && e.By == s.witnessOf(t)
	// The first connection to a distant agent takes longer than the asked agent gets for its opinion.
	needsWitness := !t.AcceptsPings || (t.timedOut() && s.awaitsFirstVerdict(t))
	if awaitsCheckIn || (needsWitness && !s.hasWitness(t)) {
		e.Doubt = verdict.ShortWait
	}
}

// markReportUnlessBelieved flags other agents' reports that they can't reach the task's node as unconfirmed, unless
// isBelieved is set.
func (t *task) markReportUnlessBelieved(isBelieved bool) {
	if !isBelieved {
		t.Report.Doubt = verdict.Unconfirmed
	}
}

// markFailureInconclusive flags this outbound-only agent's failed ping of the task's node as inconclusive. Call it if the
// agent's contact has given no verdict on the node in time.
func (t *task) markFailureInconclusive() {
	if t.Own.IsFailure() {
		t.Own = new(*t.Own)
		t.Own.Doubt = verdict.ShortWait
	}
}

// markIfOpinionRushed marks another agent's report of silence as inconclusive if within, the time that the agent had for
// its ping, was too short for the node's distance.
func (s *sweep) markIfOpinionRushed(t *task, e *verdict.Evidence, within time.Duration) {
	if e.Outcome != verdict.Silent || t.IsOutboundOnly || e.Age > 0 || within >= s.fullTimeout(t) {
		return
	}
	last := t.node.evidence.Witness()
	isTooFar := last != nil && last.By == e.By &&
		within < min(s.minConclusiveWait(t.maxRoundTrips()*last.RTT), s.m.cfg.PingTimeout)
	if t.hasShortTimeout || isTooFar {
		e.Doubt = verdict.ShortWait
	}
}

// markIfPacketLoss flags the unanswered ping e as inconclusive if packet loss can explain it. The caller holds m.mu.
func (s *sweep) markIfPacketLoss(t *task, e *verdict.Evidence) {
	if t.node.evidence.Excuses(e) && t.node.Goodbye == nil && s.showsLoss(t) {
		e.Doubt = verdict.Loss
	}
}

// markLossIfOpinionsLost blames packet loss for a node's silence if the node is known to lose this agent's pings, and
// the opinions of the other watchers got lost too. The caller holds m.mu.
func (t *task) markLossIfOpinionsLost() {
	lacksOpinions := len(t.Opinions) > 0 && !slices.ContainsFunc(t.Opinions, (*verdict.Evidence).IsCertain)
	if t.node.losesPings && lacksOpinions && t.Own.MayBeLoss() && t.node.evidence.Answer() != nil {
		t.Own = new(*t.Own)
		t.Own.Doubt = verdict.Loss
	}
}

// showsLoss reports whether there are signs of packet loss between this agent and a node. The caller holds m.mu.
func (s *sweep) showsLoss(t *task) bool {
	if !t.mayFollowUp() {
		return t.node.losesPings
	}
	theirs := t.node.evidence.Answer().Self.Loss
	isMeasured := losesPacketsFrom(theirs, s.self.Name) || losesPacketsFrom(s.self.Loss, t.entry.Name)
	isSuspected := s.m.loss.SuspectsPath(t.entry) || t.node.evidence.AnswersLate()
	return isMeasured || isSuspected || s.m.loss.LosesOnLine(s.ownEntry, t.entry)
}

// losesPacketsFrom reports whether a node's measurements, loss, show packet loss on its own link or on the path from
// the named agent. loss may be nil.
func losesPacketsFrom(loss *awa.Loss, agent string) bool {
	if loss == nil {
		return false
	}
	return loss.Link != nil || slices.ContainsFunc(loss.Paths, func(p awa.LossyPath) bool { return p.From == agent })
}

// markOverloadTimeouts flags ping timeouts as inconclusive if an overload of this agent can explain them. It applies to
// a check with a deadline, and to background sweeps of a long list that run during such a check. wasLate is set if this
// process missed its timers.
func (s *sweep) markOverloadTimeouts(wasLate bool) {
	if len(s.tasks) <= firstPermits && !wasLate {
		return
	}
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	isCrowded := s.isOverloaded()
	isBesideCheck := s.pingsOnlyOwnShare() && (isCrowded || len(s.m.timedCheckSlots) > 0)
	if s.scope.deadline.IsZero() && !isBesideCheck {
		return
	}
	isOutage := s.isMassOutage()
	for t := range s.eachTask {
		if !t.Own.IsFailure() || !t.timedOut() {
			continue
		}
		wasCrowdedOut := isCrowded && (t.hasStalled() || !isOutage)
		if wasLate || t.wasBusy || wasCrowdedOut {
			t.Own = new(*t.Own)
			t.Own.Doubt = verdict.Overload
		}
		// The node's server accepted the connection, so the timeout doesn't count as silence.
		if t.Own.Doubt == verdict.Overload && t.Own.Stage == awa.StageTLS {
			t.Own.Outcome = verdict.NotTried
		}
	}
}

// isOverloaded reports whether a check had more pings to make than this server could manage. For a background sweep, it
// reports whether that was true of a recent check.
func (s *sweep) isOverloaded() bool {
	if s.scope.background {
		return time.Since(s.m.overloadedAt) < overloadLasts
	}
	isCrowded := s.ranOutOfTime || len(s.tasksWhere((*task).hasStalled)) > maxStalledHandshakes
	if isCrowded {
		s.m.overloadedAt = time.Now()
	}
	return isCrowded
}

// isMassOutage reports whether more nodes have fallen silent in this sweep than have answered. In that case, a node's
// earlier answer doesn't show that it is still online.
func (s *sweep) isMassOutage() bool {
	balance := 0
	for t := range s.eachTask {
		switch {
		case t.IsSelf:
		case t.Own.IsAnswer():
			balance++
		case t.timedOut() && !t.hasShortTimeout && t.node.Verdict != awa.Unreachable:
			balance--
		}
	}
	return balance < 0
}

// timedOut reports whether the task's ping ran out of time while it waited for the node.
func (t *task) timedOut() bool { return isTimeout(t.Own) }

func isTimeout(e *verdict.Evidence) bool {
	return e != nil && e.Outcome == verdict.Silent && e.Stage != awa.StageResolve && e.Symptom != awa.CauseNoReport
}

// hasStalled reports whether the task's ping timed out after the server had accepted the connection.
func (t *task) hasStalled() bool { return t.timedOut() && t.Own.Stage != awa.StageConnect }
