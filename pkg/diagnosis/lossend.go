package diagnosis

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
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

// hasPassed reports whether d, scaled to the sweep interval, has passed since a time.
func (s *Survey) hasPassed(d time.Duration, since time.Time) bool {
	return s.Now.Sub(since) >= d/awa.DefaultWatch*s.Interval
}

// lossyNodes has the names of the nodes whose links lose packets, and of the ends of lossy paths.
type lossyNodes struct{ links, pathEnds map[string]bool }

func lossyNodesOf(findings []Finding) lossyNodes {
	lossy := lossyNodes{links: map[string]bool{}, pathEnds: map[string]bool{}}
	for _, f := range findings {
		switch f.Cause {
		case LosesPackets:
			lossy.links[f.Name()] = true
		case LossyPath:
			lossy.pathEnds[f.Name()] = true
			lossy.pathEnds[f.Paths[0].A.Name] = true
		}
	}
	return lossy
}

// nodesOf returns the node of a link, or the ends of a path. A node that is not on the list is nil.
func (s *Survey) nodesOf(key Subject) []*awa.NodeStatus {
	if key.Peer == "" {
		return []*awa.NodeStatus{s.nodes[key.Name]}
	}
	return []*awa.NodeStatus{s.nodes[key.Name], s.nodes[key.Peer]}
}

// lapseOfLoss returns what the survey shows about a link or a path that has no finding.
func (s *Survey) lapseOfLoss(key Subject) Lapse {
	isElsewhere := s.lossy.pathEnds[key.Name]
	if key.Peer != "" {
		isElsewhere = s.lossy.links[key.Name] || s.lossy.links[key.Peer]
	}
	isUnmeasured := func(n *awa.NodeStatus) bool {
		if n == nil || n.Verdict != awa.Online || n.Loss == nil {
			return true
		}
		return n.Loss.MorePaths > 0 || !s.hasPassed(lossWarmUp, s.measuredSince(n))
	}
	switch {
	case isElsewhere:
		return Elsewhere
	case slices.ContainsFunc(s.nodesOf(key), isUnmeasured):
		return Unmeasured
	}
	return NoLapse
}

// measuredSince returns since when the packets of an online node can have been counted. This agent counts those of a node
// without an agent.
func (s *Survey) measuredSince(n *awa.NodeStatus) time.Time {
	if n.Node.Kind() == awa.KindAgent {
		return n.Since
	}
	return Later(n.Since, s.Since)
}

// resolveLoss is Resolve for a link or a path that has had no finding since a time.
func (s *Survey) resolveLoss(key Subject, since time.Time) Resolution {
	nodes := s.nodesOf(key)
	mayMove := key.Peer == "" && !s.hasPassed(blameGap, since)
	hasStopped := s.lapseOfLoss(key) == NoLapse && !mayMove
	if hasStopped || slices.Contains(nodes, nil) {
		return Ended
	}
	if s.MaintainedNode(key) != "" {
		return Maintained
	}
	for _, n := range nodes {
		if n.Verdict != awa.Online {
			return Unknown
		}
		since = Later(since, n.Since)
	}
	if !s.hasPassed(lossPatience, since) {
		return Unknown
	}
	return Ended
}

// endingOfLoss is Ending for a link or a path.
func (s *Survey) endingOfLoss(key Subject, f Finding) Finding {
	f.Code = awa.PacketLoss
	f.Cause = LosesPackets
	f.Loss = Loss{}
	f.Paths = nil
	f.HasMorePaths = false
	if key.Peer != "" {
		f.Cause = LossyPath
		f.Paths = []Path{{A: awa.Node{Name: key.Peer}, B: awa.Node{Name: key.Name}}}
	}
	f.Lapse = s.lapseOfLoss(key)
	f.Sites = s.endedLine(f)
	f.Redundant = f.Redundant || key.Cluster != s.ClusterName // if it lasts, it is raised under the new name
	return f
}

// lossPlace names the links or the paths of a finding.
func (f Finding) lossPlace() string {
	if f.Cause == LossyPath {
		return "the path " + f.paths()
	}
	return "the link of " + f.Names()
}
