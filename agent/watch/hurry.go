package watch

import (
	"time"

	"are-we-alive/pkg/awa"
)

// The times of a hurried node. Together they stay below a second.
const (
	// hurriedPing is enough for a second attempt, and for a new connection to another continent.
	hurriedPing = 600 * time.Millisecond
	// hurriedOpinions is for the second opinions that follow.
	hurriedOpinions = 330 * time.Millisecond
)

// hurry is why a check doesn't wait long for a node.
type hurry int

const (
	knownDown hurry = iota + 1
	inMaintenance
)

// planCheck lets a check rely on the background sweeps, including other agents' reports before its own first sweep.
func (s *sweep) planCheck() {
	w := s.w
	now := w.cfg.Clock()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !s.scope.isCheck {
		return
	}
	s.usesKnown = true
	if !s.scope.due.IsZero() && len(s.nodes) > firstPermits {
		s.suspects = &suspects{named: map[uint64]bool{}}
	}
	if w.due.IsZero() { // only background sweeps give a hurried node its full time
		return
	}
	s.hurried = map[int]hurry{}
	for i := range s.nodes {
		n := &s.nodes[i]
		switch {
		case w.isKnownDown(n):
			s.hurried[i] = knownDown
		case n.Maintenance != "" && n.InMaintenance(now) && n.ID != s.own.ID:
			s.hurried[i] = inMaintenance
		}
	}
}

// isKnownDown reports whether no agent reaches n, and it has not answered since. The caller holds w.mu.
func (w *Watcher) isKnownDown(n *awa.Node) bool {
	g := w.sightingAt(n)
	if !w.isKnownAway(g) || g.Verdict == awa.Unreachable {
		return false
	}
	c := w.contactOf(*n)
	return c == nil || c.answeredAt.Before(g.pingedAt) || c.hasFailed
}

// isHurried reports whether the sweep waits only briefly for node i.
func (s *sweep) isHurried(i int) bool { return s.hurried[i] != 0 }

// splitHurried separates the hurried nodes from the others.
func (s *sweep) splitHurried(nodes []int) (hurried, others []int) {
	for _, i := range nodes {
		if s.isHurried(i) {
			hurried = append(hurried, i)
		} else {
			others = append(others, i)
		}
	}
	return hurried, others
}

// judgeHurried sets the status of hurried nodes that are assigned, and that nobody has reached. They get no second step.
func (s *sweep) judgeHurried(nodes []int) {
	for _, i := range nodes {
		if s.hurried[i] == knownDown {
			s.judge([]int{i})
		} else if !s.statuses[i].NotChecked() {
			s.leaveUnjudged(i)
		}
	}
}

// withholdHurried keeps the results that depend on the short wait out of the record, where they would outrank a slow
// answer to a background sweep. It completes them from the record instead.
func (s *sweep) withholdHurried() {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	for i, why := range s.hurried {
		st := &s.statuses[i]
		hasAnswered := st.Verdict == awa.Online && len(st.ReportedBy) == 0
		hasFailedAgain := why == knownDown && !s.timedOut[i] && st.Verdict != awa.Unjudged && st.Symptom != awa.CauseNoAnswer
		if hasAnswered || hasFailedAgain {
			continue
		}
		s.pingedAt[i] = time.Time{}
		g := s.w.sightingAt(&s.nodes[i])
		if g == nil || st.Verdict == awa.Unjudged {
			continue
		}
		if st.Verdict == g.Verdict {
			st.Since = g.Since
		} else {
			g.opinion.at = time.Time{} // so that the next background sweep asks again
		}
		if s.isAgentless(i) && st.Symptom == awa.CauseNoAnswer && g.symptom == awa.CauseOnlyPing {
			st.Symptom = g.symptom // only the end of an attempt shows that
		}
		g.complete(st)
	}
}

// hurriedIDs returns the ids of the hurried nodes.
func (s *sweep) hurriedIDs() map[uint64]bool {
	ids := map[uint64]bool{}
	for i := range s.hurried {
		ids[s.nodes[i].ID] = true
	}
	return ids
}
