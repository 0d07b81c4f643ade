package cli

import (
	"context"
	"slices"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// maxWitnesses limits how many agents addAnswersOfWitnesses asks.
const maxWitnesses = 5

// addAnswersOfWitnesses adds the ping answers of the agents that the queried agent can't reach, from agents that can.
// Only those answers have the paths that fail at the far ends.
func addAnswersOfWitnesses(ctx context.Context, client *api.Client, st awa.ClusterStatus) {
	nodes := map[string]*awa.NodeStatus{}
	for i := range st.Nodes {
		nodes[st.Nodes[i].Node.Name] = &st.Nodes[i]
	}
	asked := map[string]bool{}
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if n.Self != nil || !isPathEnd(n) || len(n.SeenBy) == 0 {
			continue
		}
		witness := nodes[n.SeenBy[0]]
		if witness == nil || asked[witness.Node.Name] || len(asked) == maxWitnesses {
			continue
		}
		asked[witness.Node.Name] = true
		theirs, _ := client.ClusterStatus(ctx, witness.Node.Addr(), true) // without it, the near ends still count
		for _, seen := range theirs.Nodes {
			if own := nodes[seen.Node.Name]; own != nil && own.Self == nil && seen.Verdict == awa.Online {
				own.Self = seen.Self
			}
		}
	}
}

// isPathEnd reports whether a node is a permanent agent that some other agent reaches.
func isPathEnd(n *awa.NodeStatus) bool {
	isReached := n.Verdict == awa.Online || n.Verdict == awa.Unreachable
	return isReached && n.Node.AcceptsCalls() && n.Node.Ephemeral == ""
}

// failingPaths returns the paths that fail between running agents and are not accepted, with their ends in the order of
// the list. A path is broken if a direction that fails has worked before.
func failingPaths(st awa.ClusterStatus) (broken, neverWorked [][2]*awa.NodeStatus) {
	var ends []*awa.NodeStatus
	for i := range st.Nodes {
		if isPathEnd(&st.Nodes[i]) {
			ends = append(ends, &st.Nodes[i])
		}
	}
	for i, a := range ends {
		for _, b := range ends[i+1:] {
			switch max(failureOf(a, b), failureOf(b, a)) {
			case hasStoppedWorking:
				broken = append(broken, [2]*awa.NodeStatus{a, b})
			case hasNeverWorked:
				neverWorked = append(neverWorked, [2]*awa.NodeStatus{a, b})
			}
		}
	}
	return broken, neverWorked
}

// pathFailure is how one direction of a path fails.
type pathFailure int

const (
	noFailure pathFailure = iota
	hasNeverWorked
	hasStoppedWorking
)

func failureOf(from, to *awa.NodeStatus) pathFailure {
	if from.Self == nil {
		return noFailure
	}
	_, misses := slices.BinarySearch(from.Self.NotOnline(), to.Node.ID)
	switch {
	case !misses, slices.Contains(from.Node.ClosedPaths(), to.Node.ID):
		return noFailure
	case slices.Contains(from.Self.NeverReached, to.Node.ID):
		return hasNeverWorked
	}
	return hasStoppedWorking
}
