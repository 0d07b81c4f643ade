package verdict

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Record has the newest certain evidence about a node at one address, from each agent. The zero Record is empty. A copy
// can be given to Add without changing the original.
type Record struct {
	own      *Evidence   // this agent's newest
	answer   *Evidence   // the newest answer to this agent
	opinions []*Evidence // of other agents since that answer, the latest round first
	askedAt  time.Time   // when that round asked; zero if one of its answers was withdrawn
	witness  *Evidence   // the newest answer to any agent
	checkIn  *Evidence   // of an outbound-only node: the last that it sent, whichever agent got it

	firstMiss time.Time // when this agent's failures began; zero while the node answers
	// reachedAt is when this agent learned that another one has reached the node after firstMiss, or zero.
	reachedAt time.Time
	delays    delays

	last      Decision
	decidedAt time.Time // when the sweep of last began
	hasFailed bool      // a failure has counted since the last answer to this agent
	isDown    bool      // nobody reached it at the last decision, or since
}

// Note records one of this agent's attempts as soon as it has ended, also one outside a sweep. An answer counts at once. A
// failure counts only with the second opinions of its Round. isOwnDelay is set if it waited at this agent.
func (r *Record) Note(e *Evidence, isOwnDelay bool) {
	switch {
	case e.IsAnswer():
		r.delays.addAnswer(e, isOwnDelay)
		r.addOwn(e)
	case e.MayBeLoss():
		r.delays.isSilent = r.delays.isSilent || e.replaces(r.answer)
	case e.IsFailure():
		r.hasFailed = true
	}
}

// Add records the evidence of a sweep.
func (r *Record) Add(round *Round) {
	switch {
	case round.Own.IsCertain():
		r.addOwn(round.Own)
	case round.cantPing() && round.Own.replaces(r.own):
		r.own = nil
	case round.Own == nil && round.NeedNotReach: // this agent has stopped probing, so its next failure may be a new outage
		r.firstMiss = time.Time{}
		r.reachedAt = time.Time{}
	}
	if !r.answers(round) && (round.wasTried() || round.MayNotProbe) {
		r.addOpinions(round)
	}
	if round.IsOutboundOnly {
		r.addCheckIns(round)
	}
}

// addCheckIns keeps the newest check-in. Agents can have different ones, and an older one would look like a restart.
// The age of a second-hand check-in is unknown, so it counts only as long as its opinion.
func (r *Record) addCheckIns(round *Round) {
	arrival := func(e *Evidence) time.Time { return e.Ended.Add(-e.Age) }
	for _, e := range append([]*Evidence{round.Own}, round.Opinions...) {
		isDated := e.IsAnswer() && e.Self != nil && !e.IsSecondhand
		if isDated && (r.checkIn == nil || !arrival(e).Before(arrival(r.checkIn))) {
			r.checkIn = e
		}
	}
}

func (r *Record) addOwn(e *Evidence) {
	if e == r.own || !e.replaces(r.own) {
		return
	}
	r.own = e
	if e.IsAnswer() {
		*r = Record{own: e, answer: e, witness: e, checkIn: r.checkIn, delays: r.delays, last: r.last, decidedAt: r.decidedAt}
	} else if r.firstMiss.IsZero() {
		r.firstMiss = e.Began.Add(-e.Age)
	}
}

// addOpinions replaces the opinions with those of a round. An agent that gave no reply keeps its earlier one, and
// a round that had no time to learn anything drops no failure.
func (r *Record) addOpinions(round *Round) {
	var all []*Evidence
	askedBefore := r.askedAt
	// An overlapping round that asked later makes an answer obsolete only if it found the node alive or down.
	isUndecided := !r.isDown && first(r.opinions, (*Evidence).IsAnswer) == nil
	for _, e := range round.Opinions {
		isNeeded := isUndecided && e.IsAnswer()
		isOvertaken := (e.Ended.Before(askedBefore) && !isNeeded) || !e.replaces(opinionBy(r.opinions, e.By))
		if e.IsCertain() && !isOvertaken {
			all = append(all, e)
			r.askedAt = e.Began
		}
	}
	if i := slices.IndexFunc(all, (*Evidence).IsAnswer); i >= 0 {
		r.noteReached(all[i])
	}
	hasLearned := round.has((*Evidence).IsCertain)
	for _, e := range r.opinions {
		isUndated := round.IsOutboundOnly && e.IsSecondhand // it may expire at any moment
		wasAsked := opinionBy(round.Opinions, e.By) != nil
		isUnrefuted := !hasLearned && e.IsFailure()
		stillCounts := round.ReusesOpinions || (wasAsked && !isUndated) || isUnrefuted || e.Began.After(round.Began)
		if stillCounts && opinionBy(all, e.By) == nil && round.Began.Sub(e.Ended) <= opinionLasts {
			all = append(all, e)
		}
	}
	r.opinions = all
}

func (r *Record) noteReached(e *Evidence) {
	r.witness = e
	r.isDown = false
	followsMiss := !r.firstMiss.IsZero() && e.Began.Add(-e.Age).After(r.firstMiss)
	if followsMiss && r.reachedAt.IsZero() {
		r.reachedAt = e.Ended
	}
}

func opinionBy(all []*Evidence, agent string) *Evidence {
	return first(all, func(e *Evidence) bool { return e.By == agent })
}

// first returns the first evidence that matches, or nil.
func first(all []*Evidence, matches func(*Evidence) bool) *Evidence {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}

// Withdraw drops the opinions that their agents don't stand by.
func (r *Record) Withdraw(isWithdrawn func(*Evidence) bool) {
	var kept []*Evidence
	for _, e := range r.opinions {
		if !isWithdrawn(e) {
			kept = append(kept, e)
		} else if e.IsAnswer() {
			r.askedAt = time.Time{}
		}
	}
	r.opinions = kept
}

// Conclude records a new decision about a round.
func (r *Record) Conclude(round *Round, d Decision) {
	r.last = d
	r.decidedAt = round.Began
	r.isDown = d.Verdict == awa.Offline || d.Verdict == awa.Mismatch
	r.hasFailed = r.hasFailed || d.Verdict != awa.Online || (round.IsPathClosed && d.Rule == OthersReach)
	if r.isDown {
		r.reachedAt = time.Time{}
	}
}

// Last returns the last decision, which is zero if there was none, and when its sweep began.
func (r *Record) Last() (Decision, time.Time) { return r.last, r.decidedAt }

// Own returns this agent's newest certain evidence, or nil.
func (r *Record) Own() *Evidence { return r.own }

// Answer returns the newest answer to this agent, or nil.
func (r *Record) Answer() *Evidence { return r.answer }

// Witness returns the newest answer to any agent, or nil.
func (r *Record) Witness() *Evidence { return r.witness }

// CheckIn returns the newest check-in of an outbound-only node, or nil.
func (r *Record) CheckIn() *Evidence { return r.checkIn }

// IsDown reports whether nobody reached the node at the last decision, or since.
func (r *Record) IsDown() bool { return r.isDown }

// HasFailed reports whether a failure has counted since the last answer to this agent.
func (r *Record) HasFailed() bool { return r.hasFailed }

// FailedAfterOthersReached reports whether another agent has reached the node between two failed pings of this agent.
func (r *Record) FailedAfterOthersReached() bool {
	return !r.reachedAt.IsZero() && r.own.IsFailure() && !r.own.Began.Before(r.reachedAt)
}

// FreshAnswer returns the node's last answer to this agent if that is fresh and nothing has failed since, or else nil.
func (r *Record) FreshAnswer(now time.Time, t Timing) *Evidence {
	if r.own.IsAnswer() && !r.hasFailed && t.IsFresh(now.Sub(r.own.Began)) {
		return r.own
	}
	return nil
}

// HasRecentOpinions reports whether a background sweep need not ask again about a node that fails.
func (r *Record) HasRecentOpinions(now time.Time) bool {
	mayPredateDeath := func(e *Evidence) bool { return e.IsAnswer() && e.Ended.Sub(r.firstMiss) < justDied }
	isOld := func(e *Evidence) bool { return now.Sub(e.Ended) > opinionReused || mayPredateDeath(e) }
	isConcluded := r.hasFailed && r.own.IsFailure() && !r.askedAt.IsZero()
	return isConcluded && len(r.opinions) > 0 && !slices.ContainsFunc(r.opinions, isOld)
}
