package notify

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// subject is what a problem is about. A rename makes it a different subject, because receivers know problems by name.
type subject struct {
	cluster string // the cluster name
	node    uint64 // 0 for a health code or a local check
	code    awa.HealthCode
	name    string // of the node, or of the agent that has the code
	peer    string // the other end of a path that loses packets
}

func subjectOf(cluster string, f diagnosis.Finding) subject {
	if f.Verdict == "" {
		return subject{cluster: cluster, code: f.Code, name: f.Name(), peer: peerOf(f)}
	}
	return subject{cluster: cluster, node: f.Nodes[0].ID, name: f.Name()}
}

func compareSubjects(a, b subject) int {
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.code, b.code), strings.Compare(a.name, b.name),
		strings.Compare(a.peer, b.peer))
}

// state is what a message says about a subject. A second message with the same state is not needed.
type state string

// The states other than a verdict or the state of a local check.
const (
	fine       state = "fine"
	raised     state = "raised" // a health code is active
	flapping   state = "flapping"
	blocked    state = "blocked" // a node is offline, but its agent runs
	maintained state = "maintenance"
	// undecided is never sent: the sweep can't show the state, or an announced restart or reboot has time left.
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
	// foundAt is the time of the last sweep with a finding.
	foundAt time.Time
	// crash identifies the finding of an unexpected reboot.
	crash crashID
	// worst is the most severe finding of the latest problem.
	worst diagnosis.Finding
	// event describes the state for the script.
	event Event

	steady  streak // of the state
	problem streak // of states that are problems, whichever; kept after its end
	// critical is the latest part of problem in which the finding was critical.
	critical streak
	// away is the latest time with a finding other than flapping, and dead its latest part in which no agent reached
	// the node. Announced reboots and maintenance count.
	away, dead span
	// interrupted is the state, with its streak, from before the sweeps that can't show the subject.
	interrupted struct {
		state  state
		streak streak
	}
	// flapsSince is when the subject began to flap, or zero.
	flapsSince time.Time
	// People are told that a node is fine even if they got no alarm, if it has rebooted, or was awaited: under a
	// maintenance that lasts until it is online.
	rebooted, awaited bool
}

// savedAgain reports whether the subject is awa.SetAside, and its agent has written another file since an alarm. A time
// in the future doesn't count, because it would be later than every alarm.
func (o observation) savedAgain(alarm record, now time.Time) bool {
	written := o.finding.Since
	return o.finding.Code == awa.SetAside && written.After(time.UnixMilli(alarm.Stamp)) && written.Before(now)
}

// streak is a number of sweeps in a row.
type streak struct {
	since  time.Time // of the first
	sweeps int
}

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
func (s span) next(active, cutOff, watched bool, at time.Time) span {
	switch {
	case active && !s.active && watched:
		s = span{from: at}
	case active && !s.active:
		s = span{}
	case !active && s.active && watched:
		s.to = at
	}
	s.active = active
	if active && cutOff {
		s.cutOff = true
	}
	return s
}

// stateOf returns the state of a subject that has a finding.
func stateOf(f diagnosis.Finding) state {
	switch {
	case f.Maintained:
		return maintained
	case !f.Grace.IsZero(), f.Verdict == awa.Unjudged:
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
	}
	return cmp.Or(state(verdict), state(check), raised)
}

// next returns the observation after a sweep at the time at. f is nil without a finding. watched is set if this agent
// knew the subject's state in the sweep before.
func (o observation) next(s state, f *diagnosis.Finding, watched bool, at time.Time) observation {
	if o.interrupted.state != "" && o.state == undecided { // the state may have lasted all that time
		o.state = o.interrupted.state
		o.steady = o.interrupted.streak
	}
	o.interrupted.state = ""
	away := f != nil && !f.IsFlapping()
	cutOff := away && f.CutOff != ""
	// A node that is still silent when the network returns must be confirmed again: it may only be a moment later.
	doubtChanged := f != nil && f.CutOff != o.finding.CutOff
	if s != o.state || doubtChanged {
		o.steady = streak{since: at}
		o.rebooted = false
		o.awaited = false
	}
	o.steady.sweeps++
	networkReturned := away && !cutOff && o.finding.CutOff != ""
	switch {
	case s.isProblem() && !o.state.isProblem():
		o.problem = streak{since: at, sweeps: 1}
	case s.isProblem() && networkReturned:
		o.problem.sweeps = 1
	case s.isProblem():
		o.problem.sweeps++
	case away && !o.away.active:
		o.problem = streak{since: at}
	}
	if s.isProblem() && f.Severity == awa.SeverityCritical {
		wasCritical := o.state.isProblem() && o.finding.Severity == awa.SeverityCritical
		if !wasCritical {
			o.critical = streak{since: at}
		}
		o.critical.sweeps = min(o.critical.sweeps+1, o.problem.sweeps)
	}
	if away && (!o.away.active || diagnosis.CompareSeverity(f.Severity, o.worst.Severity) >= 0) {
		o.worst = *f
	}
	o.away = o.away.next(away, cutOff, watched, at)
	dead := away && f.Verdict != "" && diagnosis.IsDead(f.Verdict)
	o.dead = o.dead.next(dead, cutOff, watched, at)
	if away && f.Verdict != "" && !watched && o.state != "" {
		o.away.hasGap = true
		o.dead.hasGap = true
	}
	switch {
	case f == nil || f.Changes == 0:
		o.flapsSince = time.Time{}
	case o.flapsSince.IsZero():
		o.flapsSince = at
	}
	if f != nil {
		o.finding = *f
		o.foundAt = at
	}
	o.state = s
	return o
}
