//go:build system

package faults

import (
	"slices"
	"strings"
	"time"
)

// ledger records the edits of a chaos test, and everything that the test did that permits the loss of an edit.
type ledger struct {
	edits     []sentEdit
	files     []asideFile
	rescues   []rescue
	rollbacks []rollback
}

// rescue is a run of recover or restore.
type rescue struct {
	command reason
	fork    uint64    // the last change that the new history took over
	over    time.Time // when all agents had one history again
}

// rollback is the return of one or more agents to their snapshots.
type rollback struct {
	agents []*agent
	// undone is the time from the oldest of the snapshots to the restart.
	undone span
	// unaware is the time from the restart until the agents must have heard from the others.
	unaware span
	// majorityLost is set if the newest voters had no majority without these agents.
	majorityLost bool
	// kept is the last change on the disks of the other agents.
	kept uint64
}

// reason explains an edit's fate.
type reason string

const (
	onList     reason = "acknowledged, and on the list"
	byRestore  reason = "acknowledged, and set aside by restore"
	byRecover  reason = "acknowledged, and set aside by recover"
	byUnaware  reason = "acknowledged by a rolled-back agent that reached nobody, and set aside"
	byConflict reason = "acknowledged, and set aside because a rolled-back majority accepted a conflicting edit"
	lostDisks  reason = "acknowledged, and only on disks that the test rolled back"
	notMade    reason = "refused, and not made"
	firstCopy  reason = "rejected by the voters, but another copy was made"
	noAnswer   reason = "given up with an unknown outcome"

	faultPrefix         = "FAULT: "
	wronglyAside reason = faultPrefix + "an acknowledged edit was set aside without a reason"
	vanished     reason = faultPrefix + "an acknowledged edit vanished without a file"
	refusedMade  reason = faultPrefix + "a refused edit was made"
	listVanished reason = faultPrefix + "a list vanished without a file"
)

func (r reason) isFault() bool { return strings.HasPrefix(string(r), faultPrefix) }

// explain returns the reason for an edit's fate.
func (l *ledger) explain(e sentEdit, found whereabouts) reason {
	listed := found.listed[e.Key]
	_, setAside := found.files[e.Key]
	made := listed || setAside
	switch {
	case e.Outcome == unanswered:
		return noAnswer
	case e.Outcome == refused && made:
		return refusedMade
	case e.Outcome == rejected && made: // the exception to guarantee 2 in docs/dev/architecture.md
		return firstCopy
	case e.Outcome != acknowledged:
		return notMade
	case setAside:
		return l.whySetAside(e)
	case listed:
		return onList
	case l.onlyOnLostDisks(e.Change, e.span()):
		return lostDisks
	}
	return vanished
}

// whySetAside returns what permits an acknowledged edit to be set aside, or wronglyAside.
func (l *ledger) whySetAside(e sentEdit) reason {
	for _, r := range l.rollbacks {
		if !slices.ContainsFunc(l.edits, r.acceptedConflict) {
			continue
		}
		if r.acceptedUnaware(e) {
			return byUnaware
		}
		// While a majority of the newest voters has its disks, the edits that they confirmed must win.
		if r.majorityLost && e.span().overlaps(span{r.undone.from, r.unaware.to}) {
			return byConflict
		}
	}
	for _, r := range l.rescues {
		if e.Change > r.fork && e.Sent.Before(r.over) {
			return r.command
		}
	}
	return wronglyAside
}

// acceptedUnaware reports whether a rolled-back agent acknowledged an edit before it had to know better.
func (r rollback) acceptedUnaware(e sentEdit) bool {
	return r.unaware.contains(e.Answered) && e.Outcome == acknowledged && slices.Contains(r.agents, e.agent)
}

// acceptedConflict reports whether such an edit got a number that the other agents already had.
func (r rollback) acceptedConflict(e sentEdit) bool {
	return r.acceptedUnaware(e) && e.Change <= r.kept
}

// onlyOnLostDisks reports whether a change from a certain time was only on disks that the test rolled back.
func (l *ledger) onlyOnLostDisks(change uint64, made span) bool {
	return slices.ContainsFunc(l.rollbacks, func(r rollback) bool {
		return r.majorityLost && change > r.kept && made.overlaps(r.undone)
	})
}

// isUnaware reports whether an agent was rolled back so recently that it may not have heard from the others.
func (l *ledger) isUnaware(a *agent, at time.Time) bool {
	return slices.ContainsFunc(l.rollbacks, func(r rollback) bool {
		return slices.Contains(r.agents, a) && r.unaware.contains(at)
	})
}
