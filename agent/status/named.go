package status

import (
	"slices"

	"are-we-alive/agent/list/replica"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// namedStatusOf is like statusOf for the named nodes of a result. The others count as in the last background sweep.
func (s *Source) namedStatusOf(result watch.Result, acknowledged replica.Acknowledged, q awa.StatusQuery) awa.ClusterStatus {
	backdrop := s.backdropFor(result)
	var named []awa.NodeStatus
	st := s.statusWith(result, acknowledged, func(nodes []awa.NodeStatus) []awa.NodeStatus {
		named = pick(nodes, q.Nodes, backdrop)
		if q.Cached {
			nodes = named
		}
		return watch.Merge(backdrop.Around(named, s.Own().Status.Voters), nodes)
	})
	if slices.ContainsFunc(named, func(n awa.NodeStatus) bool { return n.Verdict != awa.Online }) {
		st.Whole = backdrop.Whole(st, named, s.Clock())
	}
	// Select by id: in the last sweep, other nodes may have had these names.
	st.Nodes = slices.DeleteFunc(diagnosis.WithPathsAtBothEnds(st, s.Clock()), func(n awa.NodeStatus) bool {
		return !slices.ContainsFunc(named, func(p awa.NodeStatus) bool { return p.Node.ID == n.Node.ID })
	})
	return st
}

// backdropFor returns the backdrop of the last background sweep, which the first caller prepares. Before the first such
// sweep, a check's result has all nodes and takes its place.
func (s *Source) backdropFor(result watch.Result) *diagnosis.Backdrop {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := s.Monitor.Last(); !last.At.IsZero() {
		result = last
	}
	if s.backdrop == nil || !s.backdropAt.Equal(result.At) {
		agent := s.After(result)
		agent.Status.Health = agent.Conditions()
		s.backdrop = diagnosis.NewBackdrop(agent.Status, s.Clock())
		s.backdropAt = result.At
	}
	return s.backdrop
}

// pick returns the nodes with some names, in their order. It searches only for those that are not where the backdrop has
// them.
func pick(nodes []awa.NodeStatus, names []string, backdrop *diagnosis.Backdrop) (picked []awa.NodeStatus) {
	var found []int
	for _, name := range names {
		hasName := func(n awa.NodeStatus) bool { return n.Node.Key() == awa.NameKey(name) }
		i, _ := backdrop.Position(name)
		if i >= len(nodes) || !hasName(nodes[i]) {
			i = slices.IndexFunc(nodes, hasName)
		}
		if i >= 0 {
			found = append(found, i)
		}
	}
	slices.Sort(found)
	for _, i := range slices.Compact(found) {
		picked = append(picked, nodes[i])
	}
	return picked
}
