package events

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Only the time that this agent has run makes its events older. A clock that leaps ahead leaves a gap, and so deletes none.

// absence is a stored gap in which this agent was not running, or its clock has leapt.
type absence struct {
	ended  time.Time
	lasted time.Duration
}

// absenceOf returns the absence that an event ends, if it ends one.
func absenceOf(e awa.Event) (a absence, ok bool) {
	return absence{e.At, time.Duration(e.Lasted)}, e.Kind == awa.EventWatching && (e.Cause == "" || e.Cause == causePaused)
}

// allowExpiry lets the Log delete old events, given all stored absences in their order.
func (l *Log) allowExpiry(all []absence) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.absences = slices.DeleteFunc(all, func(a absence) bool { return a.ended.After(l.trustedStart) })
	l.mayExpire = true
}

// oldestKept returns the time before which events may be deleted.
func (l *Log) oldestKept() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.mayExpire {
		return time.Time{}
	}
	oldest := diagnosis.Earlier(l.clock(), l.trustedStart.Add(l.Elapsed())).Add(-MaxAge)
	for _, a := range slices.Backward(l.absences) {
		if a.ended.After(oldest) {
			oldest = oldest.Add(-a.lasted)
		}
	}
	return oldest
}
