package events

import (
	"cmp"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// The warning awa.RequestsFail begins some time after the first bad answer, and outlasts the last one. This file finds the
// time between those two answers.

// For events without awa.Event.FailedBefore, the warning is taken to begin and end this long after those answers.
const (
	raisedAfter  = time.Minute
	clearedAfter = 10 * time.Minute
)

// failedRequests returns the time from the first bad answer of a website's warning to the last. It is zero if that is
// unknown.
func failedRequests(n *awa.NodeStatus) Period {
	bad := diagnosis.BadAnswersOf(n)
	if bad == nil || bad.First == 0 || bad.Last == 0 {
		return Period{}
	}
	return Period{time.Unix(bad.First, 0), time.Unix(bad.Last, 0)}
}

// failedBefore returns the awa.Event.FailedBefore of an event, given the time of the bad answer or zero.
func failedBefore(event, answer time.Time) awa.Seconds {
	if answer.IsZero() {
		return 0
	}
	return awa.Seconds(max(time.Millisecond, event.Sub(answer))) // 0 would mean unknown
}

// beginFailing adds the start of the warning.
func (t *track) beginFailing(at moment, failedBefore awa.Seconds) {
	if t.failing.last().value { // a rename raises the warning again
		return
	}
	t.failing.set(at-cmp.Or(time.Duration(failedBefore), raisedAfter), true)
}

// endFailing adds the end of the warning.
func (t *track) endFailing(at moment, failedBefore awa.Seconds) {
	began := t.failing.last()
	if !began.value {
		return
	}
	end := at - cmp.Or(time.Duration(failedBefore), clearedAfter)
	wasCutShort := end < began.at || t.lastGap().to > at-time.Minute // by an edit or a restart
	if failedBefore == 0 && wasCutShort {
		end = at
	}
	t.failing.set(end, false)
}

// finishFailing ends the time of a warning that still lasts with the last bad answer so far.
func (t *track) finishFailing(n *awa.NodeStatus) {
	if last := failedRequests(n).Until; !last.IsZero() {
		t.endFailing(0, failedBefore(t.now, last))
	}
}
