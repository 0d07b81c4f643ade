package events

import (
	"time"

	"are-we-alive/pkg/awa"
)

// maintenances is the layer of a track that has its maintenance.
type maintenances struct {
	maintained steps[*maintenance] // nil between them
}

// maintenance is one maintenance, with its extensions.
type maintenance struct {
	until      time.Time // as last known; zero if it is unknown or open
	reason, by string
}

// beginMaintenance adds an event that begins a maintenance, or changes the present one.
func (t *track) beginMaintenance(e *awa.Event, at moment) {
	until, reason := e.Maintenance()
	if m := t.maintained.last().value; m != nil && !t.expireInGap(at) {
		m.until = until
		if reason != m.reason {
			m.reason = reason
			m.by = e.By
		}
		return
	}
	t.maintained.set(at, &maintenance{until, reason, e.By})
}

// endMaintenance adds the end of a maintenance. from is used if no event has its start.
func (t *track) endMaintenance(from, at moment) {
	if last := t.maintained.last(); last.value == nil {
		t.maintained.set(max(from, last.at), &maintenance{})
	}
	t.maintained.set(at, nil)
}

// expireInGap ends the present maintenance if its time was over before a moment, while this agent was not running. No
// event has such an end.
// The oldest stored events lack extensions, so their end can be too early: the maintenance lasts until the agent stopped.
func (t *track) expireInGap(before moment) (expired bool) {
	last := t.maintained.last()
	until := t.moment(last.value.until)
	if last.value.until.IsZero() || until >= before {
		return false
	}
	for _, g := range t.gaps {
		if g.to >= until && g.to > last.at {
			t.maintained.set(min(max(until, g.from), before), nil)
			return true
		}
	}
	return false
}

// finishMaintenance makes the layer agree with the node as it is on the list.
func (t *track) finishMaintenance(n awa.Node) {
	last := t.maintained.last()
	isActive := n.InMaintenance(t.now)
	switch {
	case isActive && last.value == nil:
		t.maintained.set(max(t.unrecordedStart(n), last.at), &maintenance{reason: n.Reason})
	case !isActive && last.value != nil:
		if until, err := time.Parse(time.RFC3339, n.Maintenance); err == nil { // the list keeps it after it has expired
			last.value.until = until
		}
		if !t.expireInGap(0) {
			t.maintained.set(t.unrecordedEnd(last), nil)
		}
	}
}

// unrecordedStart returns when the present maintenance began, if no event says so.
func (t *track) unrecordedStart(n awa.Node) moment {
	if from, ok := n.UntilOnline(); ok {
		return t.moment(from)
	}
	if t.dropped {
		return t.floor
	}
	return t.lastGap().to
}

// unrecordedEnd returns when a maintenance ended, if no event says so and it didn't expire in a gap. Its event is either
// about to be added, or was lost when this agent stopped.
func (t *track) unrecordedEnd(m step[*maintenance]) moment {
	if until := t.moment(m.value.until); until > m.at && until < 0 {
		return until
	}
	for _, g := range t.gaps {
		if g.to > m.at {
			return max(g.from, m.at)
		}
	}
	return 0
}
