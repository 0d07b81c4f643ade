package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// brokenAfterSweeps is for how many sweep intervals only other agents must reach an agent, before this agent reports
	// the path as broken. A server that has just died or returned looks like that for a moment.
	brokenAfterSweeps = 2
	// roundTripWindow is how long a short round trip hides the longer ones that follow it.
	roundTripWindow = 55 * time.Second
)

// Paths returns the paths from this agent to the other agents that accept pings, as of the last background sweep.
func (m *Monitor) Paths() (paths []awa.Path) {
	list := m.currentList(m.cfg.Self().UID)
	if list.own == nil || list.isOutboundOnly {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, agent := range list.pingableAgents {
		n := m.nodeOf(agent)
		if agent == list.own || n == nil || n.evidence.Own() == nil {
			continue
		}
		own := n.evidence.Own()
		path := awa.Path{From: list.own.Name, To: agent.Name, Reachable: own.IsAnswer()}
		if path.Reachable {
			path.RTT = own.RTT
			path.Loss = m.loss.To(agent.ID)
		} else {
			path.Closed = list.isPathClosed(agent)
		}
		paths = append(paths, path)
	}
	return paths
}

// failingPaths returns the values of awa.Self.BrokenPaths and NeverReached after a background sweep of the whole list.
//
// It needs no record of its own. An agent that has ever answered has an instance id in its sighting, which survives a
// restart of this agent, and so does the time since which it is unreachable.
func (s *sweep) failingPaths() (broken []awa.BrokenPath, neverReached []uint64) {
	if s.list.own == nil || s.list.isOutboundOnly || s.ownEntry.Ephemeral != "" {
		return nil, nil
	}
	now := s.m.cfg.Clock()
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	for i := range s.statuses {
		t, st := &s.tasks[i], &s.statuses[i]
		// A failed name lookup is the fault of this agent, and has its own finding.
		onlyOthersReach := st.Verdict == awa.Unreachable && len(st.SeenBy) > 0 && st.Stage != awa.StageResolve
		if !onlyOthersReach || !t.AcceptsPings || t.IsSelf || t.IsPathClosed || t.entry.Ephemeral != "" {
			continue
		}
		hasWorked := t.node.Instance != ""
		hasLasted := now.Sub(st.Since).Abs() >= brokenAfterSweeps*s.m.cfg.Watch*9/10 // the intervals vary by a tenth
		switch {
		case !hasWorked && len(neverReached) < awa.MaxSees:
			neverReached = append(neverReached, t.entry.ID)
		case hasWorked && hasLasted && len(broken) < awa.MaxSees:
			broken = append(broken, awa.BrokenPath{Peer: t.entry.Name, Since: max(0, st.Since.Unix())})
		}
	}
	return broken, neverReached
}

// isPathClosed reports whether an administrator has accepted that this agent doesn't reach a node.
func (l *nodeList) isPathClosed(to *awa.Node) bool {
	_, isClosed := slices.BinarySearch(l.closedPaths, to.ID)
	return isClosed
}

// roundTrips has a node's recent round trips that can still become the shortest one, the oldest and shortest first.
// Queues and busy processors only add to a round trip, so the shortest is the closest to the network's.
type roundTrips []roundTrip

type roundTrip struct {
	took    time.Duration
	endedAt time.Time
}

// add records a round trip, and returns the shortest one within roundTripWindow.
func (r *roundTrips) add(took time.Duration, endedAt time.Time) time.Duration {
	isObsolete := func(old roundTrip) bool { return old.took >= took || endedAt.Sub(old.endedAt) > roundTripWindow }
	*r = append(slices.DeleteFunc(*r, isObsolete), roundTrip{took, endedAt})
	return (*r)[0].took
}
