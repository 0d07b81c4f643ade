package events

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// After a power cut of the whole site, no agent has watched the outage. Each knows its own from its gap. This file adds
// the crashes of the others to that gap, so that a node's downtime outlasts its own record.

const (
	// crashPrecision is how long after the start of its crash a node can have been seen. Its last mark and its clock can
	// each be a minute behind.
	crashPrecision = 2 * markEvery
	// firstVerdict is how long after a gap this agent may take to miss a node.
	firstVerdict = time.Minute
)

// addOwnBoot makes the last gap an outage, if an event says that it has ended with a boot of this agent's own server. So
// does a process that has vanished without systemd's noticing, which all other agents count as downtime too.
func (t *track) addOwnBoot(e *awa.Event) {
	g := t.lastGap()
	wasDown := e.Kind == awa.EventRebooted || (e.Killed != nil && e.Killed.Result == "")
	if !wasDown || g.nodeID != e.NodeID || g.isSameProcess || g.from >= g.to {
		return
	}
	t.fail(&awa.Event{Verdict: awa.Offline}, max(g.from, t.states.last().at))
	t.states[len(t.states)-1].value.isHindsight = true
}

// addCrash adds the times of another node's crash, and reports whether a part of it is in a gap. A crash that began long
// before the node was last seen is from a restored snapshot or a wrong clock, and says nothing about the gap.
func (t *track) addCrash(e *awa.Event, at moment) (isInGap bool) {
	if e.Crash == nil || t.lastGap().nodeID == e.NodeID {
		return false
	}
	from := t.moment(time.Unix(e.Crash.At, 0))
	to := min(t.moment(time.Unix(e.Crash.Back, 0)), at)
	seen := t.lastSeen(at)
	if from+crashPrecision < seen {
		return false
	}
	from = max(from, seen)
	covers := func(g gap) bool { return !g.isCutOff && max(g.from, from) < min(g.to, to) }
	if !slices.ContainsFunc(t.gaps, covers) {
		return false
	}
	last := t.states.last().value
	outage := last.episode
	if last.kind != Down {
		outage = &episode{cause: t.causeOf(&awa.Event{Verdict: awa.Offline}), began: from, back: e.Kind, crashed: true}
	}
	t.crashes.set(from, outage)
	t.crashes.set(to, nil)
	return true
}

// lastSeen returns when this agent last saw the node online before an event. An earlier verdict lasts through a gap, and
// until the first one after it.
func (t *track) lastSeen(at moment) moment {
	if last := t.states.last(); last.value.kind != Online {
		at = max(last.at, longAgo)
	}
	for _, g := range slices.Backward(t.gaps) {
		if g.to+firstVerdict < at {
			break
		}
		at = min(at, g.from)
	}
	return at
}
