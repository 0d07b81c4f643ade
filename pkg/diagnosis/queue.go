package diagnosis

import (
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
)

var queueWordings = map[Queue]string{
	LookupQueue: "{count} [name is|names are] still to be looked up",
	PingQueue:   "pings are paced, and [its|their] turn has not come",
}

func queueOf(n *awa.NodeStatus) Queue {
	switch {
	case n.Stage == awa.StageResolve:
		return LookupQueue
	case n.Node.Kind() == awa.KindPing:
		return PingQueue
	}
	return NoQueue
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
