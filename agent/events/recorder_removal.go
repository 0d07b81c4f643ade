package events

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// lastVerdict is a node's verdict in the last sweep that had the node.
type lastVerdict struct {
	verdict    awa.Verdict
	since      time.Time
	stopReason awa.StopReason // set if the node is down, and its agent had announced the stop
}

// noteVerdicts remembers the verdicts of a sweep for removalEvents. The caller holds r.mu.
func (r *Recorder) noteVerdicts(nodes []awa.NodeStatus) {
	for i := range nodes {
		n := &nodes[i]
		_, isListed := r.names[n.Node.ID]
		if !isListed || n.Verdict == awa.Unjudged || n.Since.IsZero() || n.Flapping > 0 {
			delete(r.verdicts, n.Node.ID)
			continue
		}
		last := lastVerdict{verdict: n.Verdict, since: n.Since}
		if n.Goodbye != nil && diagnosis.IsDead(n.Verdict) {
			last.stopReason = n.Goodbye.Reason
		}
		r.verdicts[n.Node.ID] = last
	}
}

// removalEvents returns the events for a node's removal, which ends its maintenance and its verdict. They say how long
// both lasted: the events that began them expire first, and the node then has no status from which a report could take
// them. The caller holds r.mu.
func (r *Recorder) removalEvents(n awa.Node, now time.Time) (all []awa.Event) {
	if ended, ok := r.maintenanceEvent(n, now); ok {
		all = append(all, ended)
	}
	removed := nodeEvent(awa.EventRemoved, n, now, "")
	if last, ok := r.verdicts[n.ID]; ok {
		removed.Before = last.verdict
		removed.Lasted = awa.Seconds(max(0, now.Sub(last.since)))
		removed.StopReason = last.stopReason
	}
	return append(all, removed)
}
