package diagnosis

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Queue is the paced work that a node which was not asked in time waits for. More time for the check doesn't help then.
type Queue int

// The queues.
const (
	NoQueue Queue = iota
	LookupQueue
	PingQueue
	ReportQueue
)

var queueWordings = map[Queue]string{
	LookupQueue: "{count} [name is|names are] still to be looked up",
	PingQueue:   "pings are paced, and [its|their] turn has not come",
	ReportQueue: "no result from [its|their] branch has arrived yet",
}

func (v *view) queueOf(n *awa.NodeStatus) Queue {
	switch {
	case v.isInBranch(n):
		return ReportQueue
	case n.Stage == awa.StageResolve:
		return LookupQueue
	case n.Node.Kind() == awa.KindPing:
		return PingQueue
	}
	return NoQueue
}

// isInBranch reports whether only outbound-only agents watch a node.
func (v *view) isInBranch(n *awa.NodeStatus) bool {
	watchers := v.watchersOf(n)
	canBeAsked := func(agent *awa.NodeStatus) bool { return !agent.Node.IsOutboundOnly() }
	return n.Node.From() != nil && len(watchers) > 0 && !slices.ContainsFunc(watchers, canBeAsked)
}

// queueTime returns about how long it takes until the subjects have had their turn.
func (f Finding) queueTime() time.Duration {
	const (
		perLookup, perPing = 450 * time.Millisecond, 35 * time.Millisecond
		longestPass        = time.Minute
		step               = 10 * time.Second
	)
	count := time.Duration(len(f.Nodes))
	wait := min(count*perPing, longestPass)
	if f.Queue == LookupQueue {
		wait = count * perLookup
	}
	if wait > time.Minute {
		return wait.Truncate(time.Minute) + time.Minute
	}
	return wait.Truncate(step) + step
}
