package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Current returns the result without the nodes that have left the list, which is sorted by id, and without a maintenance
// that is over by most clocks. For an agent or a reader whose own clock is behind, that would hide a dead node.
func (l Result) Current(list []awa.Node) Result {
	gone := func(st awa.NodeStatus) bool {
		_, listed := indexOf(list, st.Node.ID)
		return !listed
	}
	if !slices.ContainsFunc(l.Nodes, func(st awa.NodeStatus) bool { return st.Node.Maintenance != "" || gone(st) }) {
		return l
	}
	now := timeOfMost(l)
	l.Nodes = slices.DeleteFunc(slices.Clone(l.Nodes), gone) // what a sweep saw is shared
	for i := range l.Nodes {
		if n := &l.Nodes[i].Node; n.Maintenance != "" && !n.InMaintenance(now) {
			n.Maintenance, n.Reason = "", ""
		}
	}
	return l
}

// timeOfMost is when a sweep began, by the clock of the agent that made it unless most others are ahead of it, or
// most behind it.
func timeOfMost(sweep Result) time.Time {
	var skews []time.Duration
	for _, n := range sweep.Nodes {
		if n.Verdict == awa.Online && n.SkewError > 0 {
			skews = append(skews, n.Skew)
		}
	}
	if len(skews) == 0 {
		return sweep.At
	}
	slices.Sort(skews)
	return sweep.At.Add(min(max(0, skews[(len(skews)-1)/2]), skews[len(skews)/2]))
}
