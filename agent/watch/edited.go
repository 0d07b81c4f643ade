package watch

import (
	"maps"
	"slices"

	"are-we-alive/pkg/awa"
)

// Edited returns the result with the entries of list, if the sweep used a list from before a state. It pings nothing,
// so unchecked has the nodes that were added or have moved since the sweep. list must be sorted by id.
func (r Result) Edited(list []awa.Node, state uint64) (edited Result, unchecked []awa.Node) {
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

// isSameTarget reports whether two entries are of one node, and are pinged alike.
func isSameTarget(a, b awa.Node) bool {
	isSamePlace := a.Addr() == b.Addr() && slices.Equal(a.TCP(), b.TCP())
	isSameKind := a.Kind() == b.Kind() && a.IsOutboundOnly() == b.IsOutboundOnly()
	return a.ID == b.ID && isSameKind && isSamePlace && maps.Equal(a.From(), b.From())
}
