package availability

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"are-we-alive/pkg/awa"
)

// Servers behind a dead switch reach each other, so they count as up. This file finds that time, to show it beside the rest.

// shortestCut is how long observers can disagree only because they sweep at different times.
const shortestCut = 2 * awa.DefaultWatch

// period is the time from one Unix nanosecond to another.
type period struct{ from, to int64 }

func (p period) overlap(other period) time.Duration {
	return time.Duration(max(0, min(p.to, other.to)-max(p.from, other.from)))
}

// periods are sorted and don't overlap.
type periods []period

// add appends a period that begins after all others, or extends the last one.
func (all *periods) add(p period) {
	if last := len(*all) - 1; last >= 0 && (*all)[last].to == p.from {
		(*all)[last].to = p.to
		return
	}
	*all = append(*all, p)
}

// within returns the parts of all that lie in others too.
func (all periods) within(others periods) (parts periods) {
	for _, other := range others {
		first := sort.Search(len(all), func(i int) bool { return all[i].to > other.from })
		for i := first; i < len(all) && all[i].from < other.to; i++ {
			parts = append(parts, period{max(all[i].from, other.from), min(all[i].to, other.to)})
		}
	}
	return parts
}

// shift is a moment at which an agent starts or stops to run, or to be missed by an observer.
type shift struct {
	at       int64
	missedBy *observer // nil if the number of running agents changes
	isClosed bool      // the observer's path to that agent is closed on purpose
	by       int
}

// findCutOffs sets the cutOff of each observer: the periods in which it missed at least half of the running agents. An
// agent runs while it counts as up. Paths that are closed on purpose count only while an open one fails too.
func (r *Records) findCutOffs(listed []awa.Node) {
	shifts := r.shifts(listed)
	slices.SortFunc(shifts, func(a, b shift) int { return cmp.Compare(a.at, b.at) })
	found := make([]periods, len(r.observers))
	missed := make([]int, len(r.observers))
	missedOpen := make([]int, len(r.observers))
	running := 0
	for i, s := range shifts {
		switch {
		case s.missedBy == nil:
			running += s.by
		case s.isClosed:
			missed[s.missedBy.index] += s.by
		default:
			missed[s.missedBy.index] += s.by
			missedOpen[s.missedBy.index] += s.by
		}
		if running == 0 || i+1 == len(shifts) || shifts[i+1].at == s.at {
			continue
		}
		for index, count := range missed {
			if 2*count >= running && missedOpen[index] > 0 {
				found[index].add(period{s.at, shifts[i+1].at})
			}
		}
	}
	isBrief := func(p period) bool { return time.Duration(p.to-p.from) <= shortestCut }
	for i := range r.observers {
		w := &r.observers[i]
		w.cutOff = slices.DeleteFunc(found[i].within(w.running()), isBrief)
	}
}

// running returns the periods in which an observer was running, by its own record.
func (w *observer) running() (all periods) {
	own := w.nodes[w.id]
	for i := 1; own != nil && i < len(own.Steps); i++ {
		if step := own.Steps[i-1]; !isAway(step.State) {
			all.add(period{step.At, own.Steps[i].At})
		}
	}
	return all
}

// shifts returns the shifts of all listed agents, in no order.
func (r *Records) shifts(listed []awa.Node) (all []shift) {
	closed := map[uint64][]uint64{}
	for _, n := range listed {
		closed[n.ID] = n.ClosedPaths()
	}
	add := func(p period, missedBy *observer, isClosed bool) {
		all = append(all, shift{p.from, missedBy, isClosed, 1}, shift{p.to, missedBy, isClosed, -1})
	}
	for _, agent := range filter(listed, func(n awa.Node) bool { return n.UID != "" }) {
		var running periods
		for s := range r.spans(agent.ID) {
			if s.step().State != awa.RecordedUp {
				continue
			}
			running.add(period{s.from, s.to})
			for i := range s.views {
				if view := &s.views[i]; isAway(view.State) {
					add(period{s.from, s.to}, view.by, slices.Contains(closed[view.by.id], agent.ID))
				}
			}
		}
		for _, p := range running {
			add(p, nil, false)
		}
	}
	return all
}

// cutOff returns the parts of a node's span in which it counts as up, and all who reached it were cut off. Its own agent
// counts only if no other reached it.
func (r *Records) cutOff(id uint64, s span) periods {
	if s.step().State != awa.RecordedUp {
		return nil
	}
	parts := periods{{s.from, s.to}}
	if s.observed.State != awa.RecordedUp {
		own := slices.IndexFunc(r.observers, func(w observer) bool { return w.id == id })
		if own < 0 {
			return nil
		}
		return r.observers[own].cutOff.within(parts)
	}
	for i := 0; i < len(s.views) && len(parts) > 0; i++ {
		if s.views[i].State == awa.RecordedUp {
			parts = s.views[i].by.cutOff.within(parts)
		}
	}
	return parts
}
