package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// skewOf returns how far a node's clock is ahead of ours, and the maximum error. at is our clock at the end of the
// exchange. The node read its clock between our request and its answer, so the midpoint is off by at most half the
// round trip. Truncation to milliseconds adds half a millisecond. It returns 0, 0 if the node sent no TimeMS.
func skewOf(self awa.Self, at time.Time, rtt time.Duration) (skew, maxError time.Duration) {
	if self.TimeMS == 0 {
		return 0, 0
	}
	const half = time.Millisecond / 2
	theirs := time.UnixMilli(self.TimeMS).Add(half)
	return theirs.Sub(at.Round(0).Add(-rtt / 2)), rtt/2 + half
}

// setBehind sets how many changes each online node's list lacks, compared with the newest list in all (see
// newestState). It skips agents with another history, whose changes are not comparable.
func setBehind(nodes, all []awa.NodeStatus, ours awa.Self) {
	var states []uint64
	for i := range all {
		if st := &all[i]; sameHistory(st, &ours) && st.Self.UID != ours.UID {
			states = append(states, st.Self.State)
		}
	}
	newest := newestState(ours.State, states)
	for i := range nodes {
		// Skip old ping answers, because the agent may have received more changes since.
		if st := &nodes[i]; sameHistory(st, &ours) && st.Age == 0 {
			state := st.Self.State
			if st.Self.UID == ours.UID {
				state = max(state, ours.State) // our list may have advanced since we pinged ourselves
			}
			st.Behind = newest - min(newest, state)
		}
	}
}

// sameHistory reports whether a node's agent answered and has our cluster and history.
func sameHistory(st *awa.NodeStatus, ours *awa.Self) bool {
	return st.Verdict == awa.Online && st.Self != nil && st.Self.Cluster == ours.Cluster && st.Self.History == ours.History
}

// newestState returns the newest state that our own list has or that two other agents report. A committed change
// reaches a second agent within moments, so a single agent that is ahead is either early or wrong, and must not
// make all others look behind. A single agent is trusted only if it is the only other agent.
func newestState(ours uint64, others []uint64) uint64 {
	if len(others) == 0 {
		return ours
	}
	slices.Sort(others)
	return max(ours, others[max(0, len(others)-2)])
}

// isolated reports whether this agent pinged other agents and reached none. A node that answered with our uid
// counts as this agent.
func isolated(nodes []awa.NodeStatus, ours awa.Self) bool {
	others := false
	for _, st := range nodes {
		answeredAsUs := st.Verdict == awa.Online && st.Self != nil && st.Self.UID == ours.UID
		own := st.Node.UID == ours.UID || answeredAsUs
		if own || st.Background || st.Verdict == awa.Unjudged || st.Node.Kind() != awa.KindAgent {
			continue
		}
		if st.Verdict == awa.Online {
			return false
		}
		others = true
	}
	return others
}
