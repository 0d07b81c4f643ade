package watch

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// maxStalled is how many agents may accept a connection and not answer, before this agent suspects its own handshakes.
const maxStalled = 32

// doubtSilence takes back the timeouts of a check that overload can explain, unless other agents confirm them. wasLate
// is set if this process missed its timers.
func (s *sweep) doubtSilence(wasLate bool) {
	if s.scope.due.IsZero() {
		return
	}
	silent := s.indices(func(i int) bool { return s.timedOut[i] && !s.excused[i] && !s.isHurried(i) })
	hasStalled := func(i int) bool { return s.statuses[i].Stage != awa.StageConnect }
	stalled := len(s.indices(func(i int) bool { return s.timedOut[i] && hasStalled(i) }))
	ranOutOfTime := slices.ContainsFunc(s.statuses, func(st awa.NodeStatus) bool { return st.Error == noTimeLeft })
	isCrowded := ranOutOfTime || stalled > maxStalled
	for _, i := range silent {
		st := &s.statuses[i]
		isConfirmed := st.Verdict == awa.Offline && st.Asked > 0
		if isConfirmed || st.Verdict == awa.Online {
			continue
		}
		wasCrowdedOut := isCrowded && hasStalled(i)
		if wasLate || s.starved[i] || wasCrowdedOut {
			s.leaveUnjudged(i)
		}
	}
}

// leaveUnjudged discards the result of node i for lack of time.
func (s *sweep) leaveUnjudged(i int) {
	s.statuses[i] = awa.NodeStatus{Node: s.nodes[i], Verdict: awa.Unjudged, Error: noTimeLeft}
}
