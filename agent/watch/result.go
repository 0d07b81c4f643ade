package watch

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Current returns the result without nodes that are no longer in list, which must be sorted by id. It also clears
// the maintenance and the silences that have ended by most clocks, because an agent or reader with a slow clock would
// otherwise miss a dead node.
func (r Result) Current(list []awa.Node) Result {
	gone := func(st awa.NodeStatus) bool {
		_, listed := indexOf(list, st.Node.ID)
		return !listed
	}
	mayBeOutdated := func(st awa.NodeStatus) bool {
		return st.Node.Maintenance != "" || st.Node.Extra[awa.KeySilenced] != nil || gone(st)
	}
	if !slices.ContainsFunc(r.Nodes, mayBeOutdated) {
		return r
	}
	now := majorityTime(r)
	r.Nodes = slices.DeleteFunc(slices.Clone(r.Nodes), gone) // the result is shared
	for i := range r.Nodes {
		n := &r.Nodes[i].Node
		if n.Maintenance != "" && !n.InMaintenance(now) {
			n.Maintenance = ""
			n.Reason = ""
		}
		*n = n.WithSilences(n.Silences(now))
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

// WithEdits returns the result with the current entries of list, if the sweep used a list older than state. It pings
// nothing, so it returns the nodes that were added or moved since the sweep as unchecked. list must be sorted by id.
func (r Result) WithEdits(list []awa.Node, state uint64) (edited Result, unchecked []awa.Node) {
	if r.state >= state {
		return r, nil
	}
	r.Nodes = slices.Clone(r.Nodes) // the result is shared
	rest := r.Nodes
	for _, n := range list {
		for len(rest) > 0 && rest[0].Node.ID < n.ID {
			rest = rest[1:]
		}
		if n.Changed <= r.state {
			continue // the sweep used this entry
		}
		if len(rest) > 0 && isSameTarget(rest[0].Node, n) {
			rest[0].Node = n
		} else {
			unchecked = append(unchecked, n)
		}
	}
	return r, unchecked
}

// isSameTarget reports whether two entries describe the same node, with the same address and the same way of probing
// it.
func isSameTarget(a, b awa.Node) bool {
	isSamePlace := a.Addr() == b.Addr() && slices.Equal(a.TCP(), b.TCP()) &&
		bytes.Equal(a.Extra[awa.KeyHTTP], b.Extra[awa.KeyHTTP])
	isSameKind := a.Kind() == b.Kind() && a.IsOutboundOnly() == b.IsOutboundOnly()
	return a.ID == b.ID && isSameKind && isSamePlace && maps.Equal(a.From(), b.From())
}
