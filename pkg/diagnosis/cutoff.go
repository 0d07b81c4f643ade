package diagnosis

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// minMissedAgents is how many silent agents make it likelier that an agent's own network has failed than that they all
// have died. In a pair, the silent server therefore counts as down.
const minMissedAgents = 2

// IsCutOff reports whether nothing answers the agent of a status, and it misses several agents that announced no stop.
// A database then counts no node as up or down.
func IsCutOff(st awa.ClusterStatus) bool {
	if !st.Isolated {
		return false
	}
	if st.Whole != nil { // the status has only named nodes
		return st.Whole.OtherAgents >= minMissedAgents && !st.Answered && !Answered(st)
	}
	st.Nodes = slices.Clone(st.Nodes)
	for i := range st.Nodes {
		// If the line returns during a check, an echo or a call can get through although all its pings have failed.
		if n := &st.Nodes[i]; n.Verdict == awa.Offline && (n.Calls || n.Symptom == awa.CauseOnlyPing) {
			n.Calls = false
			n.Symptom = awa.CauseNoAnswer
		}
	}
	missed := 0
	var silentSince time.Time // of the last of them
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n.Node.UID != "" && IsSilent(n) && n.Goodbye == nil {
			missed++
			if n.Since.After(silentSince) {
				silentSince = n.Since
			}
		}
	}
	// Devices are not probed in every sweep, so one can still be online by an answer from before the cut.
	isOutdated := func(n awa.NodeStatus) bool {
		return n.Verdict == awa.Online && n.Age > max(0, st.SweptAt.Sub(silentSince))
	}
	st.Nodes = slices.DeleteFunc(st.Nodes, isOutdated)
	return missed >= minMissedAgents && !Answered(st)
}
