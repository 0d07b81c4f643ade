package availability

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
)

// This file finds the agents that the records so far may have missed, because they were at another site.

// detection is how far apart records may date the same moment.
const detection = 15 * time.Second

// outage is an unplanned outage of the node with an id.
type outage struct {
	from, to int64
	id       uint64
}

func areTogether(a, b int64) bool { return time.Duration(a-b).Abs() <= detection }

// doubtful returns the agents whose own records are worth asking for: those whose state is unknown for a while, and those
// that left and returned together with another, as behind a cut. A server that fails alone has no other observer.
func (r *Records) doubtful(agents []awa.Node, q awa.RecordQuery) []awa.Node {
	var outages []outage
	isDoubtful := map[uint64]bool{}
	since := max(q.Since.UnixNano(), time.Now().Add(-events.MaxAge).UnixNano())
	until := min(q.Until.UnixNano(), time.Now().UnixNano())
	for _, agent := range agents {
		theirs, longestUnknown := r.outages(agent.ID, max(since, r.lifeOf(agent.ID).joined), until)
		outages = append(outages, theirs...)
		isDoubtful[agent.ID] = longestUnknown > detection
	}
	slices.SortFunc(outages, func(a, b outage) int { return cmp.Compare(a.from, b.from) })
	for i, a := range outages {
		for _, b := range outages[i+1:] {
			if !areTogether(a.from, b.from) {
				break
			}
			if a.id != b.id && areTogether(a.to, b.to) {
				isDoubtful[a.id] = true
				isDoubtful[b.id] = true
			}
		}
	}
	return filter(agents, func(n awa.Node) bool { return isDoubtful[n.ID] })
}

// outages returns what the observers say of a node: its unplanned outages, and the longest stretch between two times in
// which it was flapping, not recorded, or reached by only one of them. In that time, it can be the only agent that reached
// that observer.
func (r *Records) outages(id uint64, since, until int64) (all []outage, longestUnknown time.Duration) {
	knownUntil := since
	for s := range r.spans(id) {
		switch s.observed.State {
		case awa.NotRecorded, awa.RecordedFlapping, awa.RecordedUnmeasured:
			continue
		case awa.RecordedUp:
			if s.reachedBy() == 1 {
				continue
			}
		case awa.RecordedUnplanned:
			if len(all) == 0 || all[len(all)-1].to != s.from {
				all = append(all, outage{from: s.from, id: id})
			}
			all[len(all)-1].to = s.to
		}
		longestUnknown = max(longestUnknown, time.Duration(s.from-knownUntil))
		knownUntil = max(s.to, since)
	}
	return all, max(longestUnknown, time.Duration(until-knownUntil))
}

// wasOverlooked reports whether an agent was watching at a time when not even two observers had it up. Then it can tell
// what they have missed.
func (r *Records) wasOverlooked(id uint64) bool {
	var lasted int64
	for s := range r.spans(id) {
		lasted += s.to - s.from
		wasWatching := s.own.State == awa.RecordedUp || s.own.State == awa.RecordedCutOff
		if !wasWatching || (s.observed.State == awa.RecordedUp && s.reachedBy() > 1) {
			lasted = 0
		}
		if time.Duration(lasted) > detection {
			return true
		}
	}
	return false
}
