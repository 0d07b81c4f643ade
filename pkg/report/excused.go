package report

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// isExcused reports whether a finding is OK while the result is not. It would only distract from the alarm, so the
// sentence and the advice leave it out. An absent node stays if it is the only one of the check, or a voter while the
// alarm is about the majority.
func (r Result) isExcused(f finding) bool {
	if f.state != OK || r.State == OK {
		return false
	}
	if !f.isAbsence() {
		return true
	}
	isVoter := func(n awa.Node) bool { return slices.Contains(r.Status.Voters, n.Name) }
	alertsOfVoters := func(other finding) bool { return other.state != OK && isAboutVoters(other.Code) }
	explainsAlarm := slices.ContainsFunc(f.Nodes, isVoter) && slices.ContainsFunc(r.findings, alertsOfVoters)
	return !explainsAlarm && r.Counts.All() > 1
}

// isAboutVoters reports whether absent voters cause a health code.
func isAboutVoters(code awa.HealthCode) bool {
	return code == awa.NoMajority || code == awa.NoLeader || code == awa.LastMajority
}

// isNote reports whether a health code is shown only among the notes.
func (r Result) isNote(f finding) bool {
	return f.isQuiet() || (f.isShown() && f.isCondition() && r.isExcused(f))
}

// countExcusedStops returns how many nodes are stopped, if that is OK while the result is not.
func (r Result) countExcusedStops() int {
	stopsAlert := r.rules.Stopped != nil && *r.rules.Stopped != OK
	if r.State == OK || stopsAlert {
		return 0
	}
	return r.Counts.Stopped
}
