package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

const (
	// brokenAfterSweeps is for how many sweep intervals only other agents must reach an agent, before this agent reports
	// the path as broken. A server that has just died or returned looks like that for a moment.
	brokenAfterSweeps = 2
	// roundTripWindow is how long a round trip counts, and mostRoundTrips how many fit into that time.
	roundTripWindow = 55 * time.Second
	mostRoundTrips  = int(roundTripWindow/time.Second) + 1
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
			path.Closed = list.isPathClosed(list.own, agent)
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
	shutInSince, isShutIn := s.shutInSince()
	for i := range s.statuses {
		t, st := &s.tasks[i], &s.statuses[i]
		// A failed name lookup is the fault of this agent, and has its own finding.
		onlyOthersReach := st.Verdict == awa.Unreachable && (len(st.SeenBy) > 0 || isShutIn) && st.Stage != awa.StageResolve
		if !onlyOthersReach || !t.AcceptsPings || t.IsSelf || t.IsPathClosed || t.entry.Ephemeral != "" {
			continue
		}
		hasWorked := t.node.Instance != ""
		since := diagnosis.Earlier(st.Since, shutInSince)
		hasLasted := now.Sub(since).Abs() >= brokenAfterSweeps*s.m.cfg.Watch*9/10 // the intervals vary by a tenth
		// One ping can fall into the other agent's start, and in a long list the next one can be several sweeps away.
		isConfirmed := isShutIn || t.node.evidence.FailedAfterOthersReached()
		switch {
		case !hasWorked && len(neverReached) < awa.MaxSees:
			neverReached = append(neverReached, t.entry.ID)
		case hasWorked && hasLasted && isConfirmed && len(broken) < awa.MaxSees:
			broken = append(broken, awa.BrokenPath{Peer: t.entry.Name, Since: max(0, since.Unix())})
		}
	}
	return broken, neverReached
}

// shutInSince reports whether this agent can connect to no other agent, although several of them call it, and when it lost
// the first of those. It then has nobody to ask, and their calls stand in for a witness. With one caller, the fault can be
// at either end; see notReached.
//
// See TestLockout_ofAllOthersIsOneAlarm in package notify.
func (s *sweep) shutInSince() (since time.Time, ok bool) {
	callers := 0
	for i := range s.statuses {
		st := &s.statuses[i]
		if hasAnswered(st) && !s.tasks[i].IsSelf {
			return time.Time{}, false
		}
		if st.Calls && st.Stage == awa.StageConnect {
			callers++
			since = diagnosis.Earlier(since, st.Since)
		}
	}
	if callers < 2 {
		return time.Time{}, false
	}
	return since, true
}

// isPathClosed reports whether an administrator has accepted that an agent doesn't reach a node.
func (l *nodeList) isPathClosed(from, to *awa.Node) bool {
	_, isClosed := slices.BinarySearch(l.closedFrom[to.ID], from.ID)
	return isClosed
}

// roundTrips has a node's recent round trips, the oldest first. Their median ignores a moment in which a server was busy,
// and rises on a line that is congested most of the time.
type roundTrips []roundTrip

type roundTrip struct {
	took    time.Duration
	endedAt time.Time
}

// add records a round trip, and returns the median within roundTripWindow. Of the round trips within a second it keeps
// the shortest, so that a burst of checks doesn't outweigh the rest of the window.
func (r *roundTrips) add(took time.Duration, endedAt time.Time) time.Duration {
	all := slices.DeleteFunc(*r, func(old roundTrip) bool { return endedAt.Sub(old.endedAt) > roundTripWindow })
	if last := len(all) - 1; last >= 0 && endedAt.Sub(all[last].endedAt) < time.Second {
		all[last].took = min(all[last].took, took)
	} else {
		all = append(all, roundTrip{took, endedAt})
	}
	*r = all
	sorted := make([]time.Duration, 0, mostRoundTrips)
	for _, trip := range all {
		sorted = append(sorted, trip.took)
	}
	slices.Sort(sorted)
	return sorted[(len(sorted)-1)/2]
}
