package awa

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"
)

// Path is what one agent has measured on the way to another agent. A path without any result has no Path.
type Path struct {
	From, To string // the names of the nodes
	// Reachable is set if To answers From.
	Reachable bool
	// Broken is set if From reports the path as a BrokenPath.
	Broken bool
	// Closed is set if the path doesn't work, and an administrator has accepted that; see Node.ClosedPaths.
	Closed bool
	// RTT is the network's round trip, or 0 if To doesn't answer.
	RTT time.Duration
	// Loss is the percentage of the packets to To that were lost in the last ten minutes, or nil if it is not measured.
	Loss *float64
}

// BrokenPath is a path to an agent that has answered before and no longer does, while it answers other agents.
type BrokenPath struct {
	Peer string `json:"peer"` // the name of the other end
	// Since is when the path broke, in Unix seconds. 0 means unknown.
	Since int64 `json:"since,omitempty"`
	// Reversed is set if it is Peer that can't reach the node. Only a status of named nodes has such paths.
	Reversed bool `json:"reversed,omitempty"`
}

func (p BrokenPath) check() error {
	return cmp.Or(checkNameIn("peer", p.Peer, false), checkRange("since", p.Since, MaxUnix))
}

func checkBrokenPaths(paths []BrokenPath) error {
	return cmp.Or(
		checkRange("the size of broken_paths", len(paths), MaxSees),
		checkEach("broken_paths", paths, BrokenPath.check),
	)
}

// KeyClosedPaths is the JSON key for the nodes that a node's agent is not expected to reach. Its value is an array of
// node ids. The agent removes an id as soon as it reaches that node again.
const KeyClosedPaths = "closed_paths"

// ClosedPaths returns the sorted ids under KeyClosedPaths. A value that is not an array of ids counts as empty.
func (n Node) ClosedPaths() []uint64 {
	value, ok := n.Extra[KeyClosedPaths]
	if !ok {
		return nil
	}
	var ids []uint64
	if json.Unmarshal(value, &ids) != nil {
		return nil
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
