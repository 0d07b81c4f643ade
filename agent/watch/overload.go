package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// maxStalled is how many agents may accept a connection and not answer, before this agent suspects its own handshakes.
	maxStalled = 32
	// crowdLasts is how long after a crowded check background sweeps expect that another one competes with them.
	crowdLasts = 5 * time.Second
)

// doubtSilence takes back the timeouts that a check's load can explain, unless other agents confirm them. It applies to
// the check, and to the share sweeps beside it. wasLate is set if this process missed its timers.
func (s *sweep) doubtSilence(wasLate bool) {
	if len(s.nodes) <= firstPermits && !wasLate {
		return
	}
	isCrowded := s.isCrowded()
	isBesideCheck := s.isShare() && (isCrowded || len(s.w.timed) > 0)
	if s.scope.due.IsZero() && !isBesideCheck {
		return
	}
	isOutage := s.contradictsKnown()
	for i := range s.statuses {
		st := &s.statuses[i]
		isConfirmed := st.Verdict == awa.Offline && st.Asked > 0
		if !s.timedOut[i] || s.isHurried(i) || st.Verdict == awa.Online || isConfirmed {
			continue
		}
		wasCrowdedOut := isCrowded && (s.hasStalled(i) || !isOutage)
		if wasLate || s.starved[i] || wasCrowdedOut {
			s.leaveUnjudged(i)
			s.pingedAt[i] = time.Time{}
		}
	}
}

// isCrowded reports whether a check had more pings to make than this server could manage. For a background sweep, it
// reports whether a recent check had.
func (s *sweep) isCrowded() bool {
	ranOutOfTime := slices.ContainsFunc(s.statuses, func(st awa.NodeStatus) bool { return st.Error == noTimeLeft })
	isCrowded := ranOutOfTime || len(s.indices(s.hasStalled)) > maxStalled
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if s.scope.background {
		return time.Since(s.w.crowdedAt) < crowdLasts
	}
	if isCrowded {
		s.w.crowdedAt = time.Now()
	}
	return isCrowded
}

// hasStalled reports whether the ping of node i timed out after its server had accepted the connection.
func (s *sweep) hasStalled(i int) bool {
	return s.timedOut[i] && s.statuses[i].Stage != awa.StageConnect
}

// leaveUnjudged discards the result of node i for lack of time.
func (s *sweep) leaveUnjudged(i int) {
	s.statuses[i] = awa.NodeStatus{Node: s.nodes[i], Verdict: awa.Unjudged, Error: noTimeLeft}
}
