package notify

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

type subject = diagnosis.Subject

func compareSubjects(a, b subject) int {
	return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Code, b.Code), strings.Compare(a.Name, b.Name),
		strings.Compare(a.Peer, b.Peer))
}

// state is what a message says about a subject. A second message with the same state is not needed.
type state string

// The states other than a verdict or the state of a local check.
const (
	fine       state = "fine"
	raised     state = "raised" // a health code is active
	flapping   state = "flapping"
	blocked    state = "blocked" // a node is offline, but its agent runs
	silent     state = "silent"  // a node is offline, and nothing comes from its server
	maintained state = "maintenance"
	// undecided is never sent: the sweep can't show the state, another finding explains it, or its grace lasts.
	undecided state = "undecided"
)

// isProblem reports whether the subject is wrong right now. The zero state, of a subject never seen before, is not.
func (s state) isProblem() bool {
	return !slices.Contains([]state{"", fine, flapping, maintained, undecided}, s)
}

// observation is a subject's state in a sweep, with as much of its past as messages need.
type observation struct {
	state state
	// finding is the present finding. If there is none, it is the last one, and zero if this agent saw none.
	finding diagnosis.Finding
	// worstFinding is the most severe finding of the latest problem.
	worstFinding diagnosis.Finding
	// event describes the state for the script.
	event Event

	stateStreak   streak // of the state
	problemStreak streak // of states that are problems, whichever; kept after its end
	// criticalStreak is the latest part of problem in which the finding was critical.
	criticalStreak streak
	// findingSpan is the latest time with a finding other than flapping, and dead its latest part in which no agent reached
	// the node. Announced reboots and maintenance count.
	findingSpan, deadSpan span
	// interrupted is the state, with its streak, from before the sweeps that can't show the subject.
	interrupted struct {
		state  state
		streak streak
	}
	// flapsSince is when the subject began to flap, or zero.
	flapsSince time.Time
	// wasExplained is set if another finding has explained the latest problem for a while.
	wasExplained bool
	// hasPlannedReturn is set if scripts hear that a node is fine even without an alarm: it has rebooted, or was under a
	// maintenance that lasts until it is online.
	hasPlannedReturn bool
}

// isOneOff reports whether the subject has a finding that is sent once.
func (o observation) isOneOff() bool { return o.state == raised && o.finding.Cause.Policy().Once }

// hasOccurrence reports whether the subject has a finding with an occurrence.
func (o observation) hasOccurrence() bool {
	return o.state == raised && o.finding.Occurrence != diagnosis.Occurrence{}
}

// mayBeBack reports whether a node may have returned during a sweep: between this agent's ping and the second opinions,
// or too late in the ping to reply.
func (o observation) mayBeBack() bool {
	return (o.state == state(awa.Unreachable) || o.finding.Cause == diagnosis.Hung) && o.stateStreak.sweeps < minSweeps
}

// stableFor returns how long ago a subject that is fine had its last problem, apart from flapping.
func (o observation) stableFor(v *view) time.Duration {
	return v.Now.Sub(diagnosis.Earlier(o.stateStreak.since, o.findingSpan.to))
}

// streak is a number of sweeps in a row.
type streak struct {
	began, since time.Time // when the first one began and ended
	sweeps       int
}

func (s streak) lasted(v *view) time.Duration { return v.SweptAt.Sub(s.began) }

// span is a period of time, as far as this agent watched it.
type span struct {
	active bool
	// from and to are zero if this agent didn't see the start, or hasn't seen the end.
	from, to time.Time
	// cutOff is set if this agent may have been cut off during the span.
	cutOff bool
	// hasGap is set if the node was not checked for a part of the span, and so may have been back meanwhile.
	hasGap bool
}

// next returns the span after a sweep. watched is set if this agent knew the subject's state in the sweep before.
func (s span) next(active, inDoubt, watched bool, at time.Time) span {
	switch {
	case active && !s.active && watched:
		s = span{from: at}
	case active && !s.active:
		s = span{}
	case !active && s.active && watched:
		s.to = at
	}
	s.active = active
	if active && inDoubt && at.Sub(s.from) > allProbedWithin { // until then, the doubt may rest on old results
		s.cutOff = true
	}
	return s
}

// stateOf returns the state of a subject that has a finding.
func stateOf(f diagnosis.Finding) state {
	switch {
	case f.Maintained:
		return maintained
	case !f.Grace.IsZero(), f.IsExplained:
		return undecided
	}
	return stateOfCause(f.Cause, f.Verdict, f.CheckState)
}

func stateOfCause(cause diagnosis.Cause, verdict awa.Verdict, check awa.CheckState) state {
	switch {
	case cause == diagnosis.Flapping, cause == diagnosis.CheckFlapping:
		return flapping
	case verdict == awa.Offline && (cause == diagnosis.Blocked || cause == diagnosis.Moved):
		return blocked
	case cause.Policy().IsSilence:
		return silent
	}
	return cmp.Or(state(verdict), state(check), raised)
}

// next returns the observation in a new view. f is nil without a finding. watched is set if this agent
// knew the subject's state in the sweep before.
func (o observation) next(s state, f *diagnosis.Finding, watched bool, v *view) observation {
	if o.interrupted.state != "" && o.state == undecided { // the state may have lasted all that time
		o.state = o.interrupted.state
		o.stateStreak = o.interrupted.streak
	}
	o.interrupted.state = ""
	away := f != nil && !f.IsFlapping()
	if s != o.state || (f != nil && f.Occurrence.ID != o.finding.Occurrence.ID) {
		o.stateStreak = v.newStreak(0)
		o.hasPlannedReturn = false
	}
	o.stateStreak.sweeps++
	switch {
	case s.isProblem() && !o.state.isProblem():
		o.problemStreak = v.newStreak(1)
	case s.isProblem():
		o.problemStreak.sweeps++
	case away && !o.findingSpan.active:
		o.problemStreak = v.newStreak(0)
	}
	o.wasExplained = away && (o.wasExplained || f.IsExplained)
	if s.isProblem() && f.Severity == awa.SeverityCritical {
		wasCritical := o.state.isProblem() && o.finding.Severity == awa.SeverityCritical
		if !wasCritical {
			o.criticalStreak = v.newStreak(0)
		}
		o.criticalStreak.sweeps++
	}
	if away && (!o.findingSpan.active || diagnosis.CompareSeverity(f.Severity, o.worstFinding.Severity) >= 0) {
		o.worstFinding = *f
	}
	inDoubt := away && f.CutOff != ""
	o.findingSpan = o.findingSpan.next(away, inDoubt, watched, v.Now)
	dead := away && f.Verdict != "" && diagnosis.IsDead(f.Verdict)
	o.deadSpan = o.deadSpan.next(dead, inDoubt, watched, v.Now)
	if away && f.Verdict != "" && !watched && o.state != "" {
		o.findingSpan.hasGap = true
		o.deadSpan.hasGap = true
	}
	switch {
	case f == nil || f.Changes == 0:
		o.flapsSince = time.Time{}
	case o.flapsSince.IsZero():
		o.flapsSince = v.Now
	}
	if f != nil {
		o.finding = *f
	}
	o.state = s
	return o
}
