package config

import (
	"maps"
	"slices"

	"are-we-alive/pkg/awa"
)

// Route selects problems by their node and their severity. The zero Route selects all.
type Route struct {
	// Labels are the labels that a problem's node must have, as with check_awa --label. Problems of the whole cluster
	// always match.
	Labels map[string]string
	// Except leaves out the nodes that have all of these labels. If it is empty, it leaves out none.
	Except map[string]string
	// CriticalOnly leaves out warnings, and news that is not a problem.
	CriticalOnly bool
}

// Covers reports whether the route selects problems of n.
func (r Route) Covers(n awa.Node) bool {
	isLeftOut := len(r.Except) > 0 && n.HasLabels(r.Except)
	return n.HasLabels(r.Labels) && !isLeftOut
}

func (r Route) equal(other Route) bool {
	return r.CriticalOnly == other.CriticalOnly && maps.Equal(r.Labels, other.Labels) && maps.Equal(r.Except, other.Except)
}

// Routes selects a problem if any of its routes does. If it is empty, it selects all problems.
type Routes []Route

// Select reports whether a problem of this severity is selected. n is its node, or nil if it has none on the list.
func (routes Routes) Select(n *awa.Node, severity awa.Severity) bool {
	return len(routes) == 0 || slices.ContainsFunc(routes, func(r Route) bool {
		isSevere := severity == awa.SeverityCritical || !r.CriticalOnly
		return isSevere && (n == nil || r.Covers(*n))
	})
}
