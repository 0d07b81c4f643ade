package notify

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// A node's link is one subject, and each path another. The absence of a finding doesn't show that the loss has stopped:
// it may not be measured, or be blamed on something else for a while. The alarm then stays open, but not for ever.

// The times are for the default interval between sweeps. They scale with it, as the measurement does.
const (
	// lossWarmUp is how long a node must be online until its figure can show that it loses no packets.
	lossWarmUp = 10 * time.Minute
	// blameGap is how long it can take from the end of a link's finding until one of its paths is blamed instead.
	blameGap = 150 * time.Second
	// lossPatience is how long an alarm stays open while its nodes are online, and nothing shows whether it is still true.
	lossPatience = 15 * time.Minute
)

// hasPassed reports whether one of the times above has passed since a moment.
func (v *view) hasPassed(d time.Duration, since time.Time) bool {
	return v.at.Sub(since) >= d/awa.DefaultWatch*v.interval
}

// lossEvidence is what a view shows about a link or a path that has no finding.
type lossEvidence int

const (
	lossStopped    lossEvidence = iota
	lossUnmeasured              // or measured for too short a time
	lossElsewhere               // it is blamed on a path of the link's node, or on the link of one of the path's ends
)

// peerOf returns the other end of a finding's path, or "" if it is not about a path.
func peerOf(f diagnosis.Finding) string {
	if f.Cause != diagnosis.LossyPath {
		return ""
	}
	return f.Loss.Paths[0].A.Name
}

// lossyNodes has the names of the nodes whose links lose packets, and of the ends of lossy paths.
type lossyNodes struct{ links, pathEnds map[string]bool }

func lossyNodesOf(findings []diagnosis.Finding) lossyNodes {
	lossy := lossyNodes{links: map[string]bool{}, pathEnds: map[string]bool{}}
	for _, f := range findings {
		switch f.Cause {
		case diagnosis.LosesPackets:
			lossy.links[f.Name()] = true
		case diagnosis.LossyPath:
			lossy.pathEnds[f.Name()] = true
			lossy.pathEnds[peerOf(f)] = true
		}
	}
	return lossy
}

// nodesOf returns the node of a link, or the ends of a path. A node that is not on the list is nil.
func (v *view) nodesOf(key subject) []*awa.NodeStatus {
	if key.peer == "" {
		return []*awa.NodeStatus{v.nodes[key.name]}
	}
	return []*awa.NodeStatus{v.nodes[key.name], v.nodes[key.peer]}
}

// lossEvidence returns what the view shows about a link or a path that has no finding.
func (v *view) lossEvidence(key subject) lossEvidence {
	isElsewhere := v.lossy.pathEnds[key.name]
	if key.peer != "" {
		isElsewhere = v.lossy.links[key.name] || v.lossy.links[key.peer]
	}
	isUnmeasured := func(n *awa.NodeStatus) bool {
		if n == nil || n.Verdict != awa.Online || n.Loss == nil {
			return true
		}
		return n.Loss.MorePaths > 0 || !v.hasPassed(lossWarmUp, v.measuredSince(n))
	}
	switch {
	case isElsewhere:
		return lossElsewhere
	case slices.ContainsFunc(v.nodesOf(key), isUnmeasured):
		return lossUnmeasured
	}
	return lossStopped
}

// measuredSince returns since when the packets of an online node can have been counted. This agent counts those of a node
// without an agent.
func (v *view) measuredSince(n *awa.NodeStatus) time.Time {
	if n.Node.Kind() == awa.KindAgent {
		return n.Since
	}
	return later(n.Since, v.since)
}

// lossState returns the state of a link or a path that has had no finding since a time.
func (v *view) lossState(key subject, since time.Time) state {
	nodes := v.nodesOf(key)
	mayMove := key.peer == "" && !v.hasPassed(blameGap, since)
	hasStopped := v.lossEvidence(key) == lossStopped && !mayMove
	if hasStopped || slices.Contains(nodes, nil) {
		return fine
	}
	if v.maintainedNodeOf(key) != "" {
		return maintained
	}
	for _, n := range nodes {
		if n.Verdict != awa.Online {
			return undecided
		}
		since = later(since, n.Since)
	}
	if !v.hasPassed(lossPatience, since) {
		return undecided
	}
	return fine
}

// maintainedNodeOf returns the name of a node of a link or a path that is under maintenance, or "".
func (v *view) maintainedNodeOf(key subject) string {
	for _, n := range v.nodesOf(key) {
		if n != nil && n.Node.InMaintenance(v.at) {
			return n.Node.Name
		}
	}
	return ""
}

// endOfLoss completes the end of a link's or a path's alarm. It has no duration, because a finding outlasts the loss by
// minutes.
func (v *view) endOfLoss(key subject, e end) end {
	e.from = time.Time{}
	e.to = time.Time{}
	e.finding.Code = awa.PacketLoss
	e.finding.Cause = diagnosis.LosesPackets
	e.finding.Loss = diagnosis.Loss{}
	if key.peer != "" {
		e.finding.Cause = diagnosis.LossyPath
		e.finding.Loss.Paths = []diagnosis.Path{{A: awa.Node{Name: key.peer}, B: awa.Node{Name: key.name}}}
	}
	e.maintainedNode = v.maintainedNodeOf(key)
	e.loss = v.lossEvidence(key)
	e.finding.Redundant = key.cluster != v.ClusterName // if it lasts, it is raised under the new name
	return e
}

// openLossEnding returns the sentence for alarms that end although the loss may not have stopped.
func openLossEnding(ends []end, kind endKind) ending {
	var links []awa.Node
	var places []string
	for _, e := range ends {
		if paths := e.finding.Loss.Paths; len(paths) > 0 {
			places = append(places, "the path "+paths[0].String())
		} else {
			links = append(links, e.finding.Nodes...)
		}
	}
	if len(links) > 0 {
		places = slices.Insert(places, 0, "the link of "+diagnosis.Finding{Nodes: links}.Names())
	}
	text := "Packet loss is no longer measured on " + words.Some(places)
	if kind == lossMoved {
		text = "Packet loss is no longer traced to " + words.Some(places)
	}
	return ending{headline: text, line: text, subjects: len(ends)}
}
