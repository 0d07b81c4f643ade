package events

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// WatchedOutages returns for how long this agent has watched the present outage of each of some nodes, by id. It adds up all
// runs of the agent, without the gaps. The nodes must be offline. It omits one whose events show no such outage.
func (l *Log) WatchedOutages(ids []uint64) (map[uint64]time.Duration, error) {
	l.mu.Lock()
	pending := slices.Clone(l.pending)
	now := diagnosis.Earlier(l.clock(), l.origin.Add(l.Elapsed())) // a leap of the clock may have no event yet
	l.mu.Unlock()
	isWanted := map[uint64]bool{}
	for _, id := range ids {
		isWanted[id] = true
	}
	since := map[uint64]time.Time{} // the start of each outage, which each gap moves forward
	flapping := map[uint64]bool{}   // no event records the death of these, so it counts from the next gap
	err := l.scan(func(id uint64) bool { return isWanted[id] }, pending, func(e *awa.Event) {
		switch {
		case e.Kind == awa.EventWatching:
			for id, start := range since {
				since[id] = diagnosis.Earlier(start.Add(time.Duration(e.Lasted)), e.At)
			}
			for id := range flapping {
				since[id] = e.At
			}
			clear(flapping)
		case !isWanted[e.NodeID] || e.Verdict == "":
		case e.Kind == awa.EventFlapping:
			flapping[e.NodeID] = true
			delete(since, e.NodeID)
		case diagnosis.IsDead(e.Verdict):
			since[e.NodeID] = e.At
			delete(flapping, e.NodeID)
		default:
			delete(since, e.NodeID)
			delete(flapping, e.NodeID)
		}
	})
	if err != nil {
		return nil, err
	}
	watched := map[uint64]time.Duration{}
	for id, start := range since {
		watched[id] = now.Sub(start)
	}
	return watched, nil
}
