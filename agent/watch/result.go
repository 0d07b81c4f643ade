package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Current returns the result without nodes that are no longer in list, which must be sorted by id. It also clears
// maintenance that has ended by most clocks, because an agent or reader with a slow clock would otherwise miss a
// dead node.
func (r Result) Current(list []awa.Node) Result {
	gone := func(st awa.NodeStatus) bool {
		_, listed := indexOf(list, st.Node.ID)
		return !listed
	}
	if !slices.ContainsFunc(r.Nodes, func(st awa.NodeStatus) bool { return st.Node.Maintenance != "" || gone(st) }) {
		return r
	}
	now := majorityTime(r)
	r.Nodes = slices.DeleteFunc(slices.Clone(r.Nodes), gone) // the result is shared
	for i := range r.Nodes {
		if n := &r.Nodes[i].Node; n.Maintenance != "" && !n.InMaintenance(now) {
			n.Maintenance = ""
			n.Reason = ""
		}
	}
	return r
}

// majorityTime returns the sweep's start time by this agent's clock, corrected if most clocks are ahead or most are
// behind.
func majorityTime(sweep Result) time.Time {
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
	lowerMedian := skews[(len(skews)-1)/2]
	upperMedian := skews[len(skews)/2]
	// Of the skews between the two medians, use the one that is closest to 0.
	return sweep.At.Add(min(max(0, lowerMedian), upperMedian))
}
