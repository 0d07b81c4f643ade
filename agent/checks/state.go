package checks

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// memory times a check's Attempts is the number of attempts that count as recent. With fewer, a pattern that repeats
// after a few attempts could change the state in every round.
const memory = 4

// confirm returns the result to show, given the result shown so far and the recent attempts, oldest first. The result
// is the newest attempt with the confirmed state. shown must not be pending.
func confirm(shown awa.CheckResult, recent []awa.CheckResult, attempts int) awa.CheckResult {
	var states []awa.CheckState
	for _, attempt := range recent {
		states = append(states, attempt.State)
	}
	state := nextState(shown.State, states, attempts)
	for _, attempt := range slices.Backward(recent) {
		if attempt.State == state {
			return attempt
		}
	}
	return shown
}

// nextState returns a check's state after the last of its recent attempts.
//
// A streak, that is attempts equal results in a row, always sets the state. Between streaks, a majority can only make
// the state worse, and a failure gives way to a milder one only when it no longer occurs. So varying results settle.
func nextState(current awa.CheckState, recent []awa.CheckState, attempts int) awa.CheckState {
	newest := recent[len(recent)-1]
	last := recent[max(0, len(recent)-attempts):]
	unsettled := afterStreak(recent, attempts)
	usual := usualFailure(unsettled)
	half := memory * attempts / 2

	keepsFailing := len(last) == attempts && !slices.Contains(last, awa.CheckOK)
	mostlyFails := len(unsettled)-count(unsettled, awa.CheckOK) > half
	mostlyWorse := count(unsettled, usual) > half && severity(usual) > severity(current)
	switch {
	case len(unsettled) == 0:
		return newest
	case current.Fails():
		if mostlyWorse || !slices.Contains(recent, current) {
			return usual
		}
	case keepsFailing, mostlyFails:
		return usual
	}
	return current
}

// afterStreak returns the states that follow the last streak of the given length, or all states if there is none.
func afterStreak(states []awa.CheckState, length int) []awa.CheckState {
	for end := len(states); end >= length; end-- {
		if count(states[end-length:end], states[end-1]) == length {
			return states[end:]
		}
	}
	return states
}

// usualFailure returns the most frequent failure in states, and the more severe one in a tie. Without a failure it
// returns OK.
func usualFailure(states []awa.CheckState) awa.CheckState {
	usual, most := awa.CheckOK, 1
	for _, failure := range failures() {
		if n := count(states, failure); n >= most {
			usual, most = failure, n
		}
	}
	return usual
}

// failures returns the failing states, least severe first.
func failures() []awa.CheckState {
	return []awa.CheckState{awa.CheckWarning, awa.CheckUnknown, awa.CheckCritical}
}

func severity(state awa.CheckState) int { return slices.Index(failures(), state) }

func count(states []awa.CheckState, state awa.CheckState) int {
	n := 0
	for _, s := range states {
		if s == state {
			n++
		}
	}
	return n
}
