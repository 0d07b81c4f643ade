package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// WithPathsAtBothEnds returns the nodes of a status so that each can be judged without the others: a node also has the
// lossy and broken paths that only the other end reports, and none whose other end is under maintenance. It doesn't
// modify st.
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
	addBrokenPathsAtBothEnds(nodes, newView(st, now))
	return nodes
}

// addBrokenPathsAtBothEnds replaces the broken paths of nodes, a copy of the view's nodes, by those that count.
func addBrokenPathsAtBothEnds(nodes []awa.NodeStatus, v *view) {
	for i := range nodes {
		nodes[i].BrokenPaths = nil
	}
	add := func(i int, p awa.BrokenPath) {
		if len(nodes[i].BrokenPaths) < awa.MaxSees {
			nodes[i].BrokenPaths = append(nodes[i].BrokenPaths, p)
		}
	}
	for i := range v.Nodes {
		for _, p := range v.Nodes[i].BrokenPaths {
			peer, isListed := v.positions()[awa.NameKey(p.Peer)]
			if !isListed || !v.isStillBroken(i, p) {
				continue
			}
			if !nodes[peer].Node.InMaintenance(v.now) {
				add(i, p)
			}
			if !nodes[i].Node.InMaintenance(v.now) {
				add(peer, awa.BrokenPath{Peer: nodes[i].Node.Name, Since: p.Since, Reversed: true})
			}
		}
	}
}

// key identifies the path, whichever direction was reported.
func (p Path) key() [2]string { return [2]string{p.A.Key(), p.B.Key()} }

// pathBetween returns the path between the node with the index i and the node with the name peer.
func (v *view) pathBetween(i int, peer string) Path {
	at, isListed := v.positions()[awa.NameKey(peer)]
	if !isListed {
		return Path{A: awa.Node{Name: peer}, B: v.Nodes[i].Node}
	}
	return Path{A: v.Nodes[min(i, at)].Node, B: v.Nodes[max(i, at)].Node}
}

// newPathWarning returns a warning about a path, which is under maintenance if either end is.
func (v *view) newPathWarning(path Path, cause Cause, code awa.HealthCode) Finding {
	f := v.newWarning(path.B, cause)
	f.Code = code
	f.Maintained = f.Maintained || path.A.InMaintenance(v.now)
	f.Paths = []Path{path}
	return f
}

// withPaths returns a loss with the worst of some paths, and counts the others.
func withPaths(loss awa.Loss, paths []awa.LossyPath) *awa.Loss {
	slices.SortStableFunc(paths, func(a, b awa.LossyPath) int { return cmp.Compare(b.Percent, a.Percent) })
	loss.Paths = paths[:min(len(paths), awa.MaxLossyPaths)]
	loss.MorePaths += len(paths) - len(loss.Paths)
	return &loss
}

// Path is the two ends of a lossy or broken path, in the order of the list. B is the subject of the finding, whichever
// direction fails. An end that the status lacks is A, and has only its Name.
type Path struct {
	A, B awa.Node
	// failsFromA and failsFromB are set for the ends of a broken path that report that they can't reach the other.
	failsFromA, failsFromB bool
}

// failsFrom reports whether the path is known to fail from one of the named nodes.
func (p Path) failsFrom(names []string) bool {
	return (p.failsFromA && slices.Contains(names, p.A.Name)) || (p.failsFromB && slices.Contains(names, p.B.Name))
}

// String returns "between web1 and db1".
func (p Path) String() string { return "between " + p.A.Name + " and " + p.B.Name }

// Concerned returns the nodes that a finding is about: its subjects, or both ends of each path.
func (f Finding) Concerned() []awa.Node {
	if len(f.Paths) == 0 {
		return f.Nodes
	}
	var ends []awa.Node
	for _, p := range f.Paths {
		ends = append(ends, p.A, p.B)
	}
	return distinct(ends)
}

// distinct returns the first node with each name.
func distinct(nodes []awa.Node) []awa.Node {
	seen := map[string]bool{}
	return slices.DeleteFunc(nodes, func(n awa.Node) bool {
		repeated := seen[n.Key()]
		seen[n.Key()] = true
		return repeated
	})
}
