package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// WithPathsAtBothEnds returns the nodes of a status so that each can be judged without the others: a node also has the
// lossy paths that only the other end reports, and none whose other end is under maintenance. It doesn't modify st.
func WithPathsAtBothEnds(st awa.ClusterStatus, now time.Time) []awa.NodeStatus {
	positions := positionsOf(st)
	paths := map[int][]awa.LossyPath{} // of the nodes that change, by index
	for to := range st.Nodes {
		n := &st.Nodes[to]
		if !HasLoss(n) || len(n.Loss.Paths) == 0 {
			continue
		}
		own := paths[to]
		for _, p := range n.Loss.Paths {
			from, listed := positions[awa.NameKey(p.From)]
			if !listed || !st.Nodes[from].Node.InMaintenance(now) {
				own = append(own, p)
			}
			if listed && !n.Node.InMaintenance(now) {
				reversed := awa.LossyPath{From: n.Node.Name, Percent: p.Percent, Since: p.Since, Reversed: true}
				paths[from] = append(paths[from], reversed)
			}
		}
		paths[to] = own
	}
	nodes := slices.Clone(st.Nodes)
	for i, all := range paths {
		if nodes[i].Loss != nil { // a Loss without a figure would read as 0%
			nodes[i].Loss = withPaths(*nodes[i].Loss, all)
		}
	}
	return nodes
}

// withPaths returns a loss with the worst of some paths, and counts the others.
func withPaths(loss awa.Loss, paths []awa.LossyPath) *awa.Loss {
	slices.SortStableFunc(paths, func(a, b awa.LossyPath) int { return cmp.Compare(b.Percent, a.Percent) })
	loss.Paths = paths[:min(len(paths), awa.MaxLossyPaths)]
	loss.MorePaths += len(paths) - len(loss.Paths)
	return &loss
}
