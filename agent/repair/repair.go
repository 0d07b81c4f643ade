// Package repair finds the silences whose problems are over (awa.Silence.UntilOver), so that the leader can end them.
// Every agent keeps track, because any voter can become the leader. This package is for the agent only.
//
// # Invariants
//
//   - Only evidence is a repair. A node that doesn't answer, a pending check, an agent that was just started and loss that
//     is not measured show nothing.
//   - A repair is noticed before a recovery message is due, and is not forgotten. If the problem returns before the leader
//     has ended the silence, the silence still ends.
//   - Each file system of a silence is repaired by itself.
package repair

import (
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Tracker follows the silenced problems through the background sweeps. The zero Tracker is ready, and it is safe for
// concurrent use.
type Tracker struct {
	mu       sync.Mutex
	problems map[key]problem
	sweptAt  time.Time
}

// key identifies a silenced problem. A silence that is set again has another end, and so another key.
type key struct {
	node  uint64
	code  awa.HealthCode
	until int64
	fault string // one of awa.Silence.Faults, or "" if there are none
}

// keysOf returns the problems of a silence that can end it.
func keysOf(n awa.Node, s awa.Silence) (all []key) {
	if !s.UntilOver {
		return nil
	}
	faults := s.Faults
	if len(faults) == 0 {
		faults = []string{""}
	}
	for _, fault := range faults {
		all = append(all, key{n.ID, s.Code, s.Until.Unix(), fault})
	}
	return all
}

// Note records a background sweep: a status of all nodes, and its findings.
func (t *Tracker) Note(st awa.ClusterStatus, findings []diagnosis.Finding, w diagnosis.Watch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	survey := sync.OnceValue(func() *diagnosis.Survey { return diagnosis.NewSurvey(st, findings, w) })
	problems := map[key]problem{}
	for i := range st.Nodes {
		n := &st.Nodes[i]
		for _, s := range n.Node.Silences(time.Time{}) {
			for _, k := range keysOf(n.Node, s) {
				problems[k] = t.problems[k].next(k, n, diagnosis.ProblemsOf(findings, n.Node, s.Code), survey())
			}
		}
	}
	t.problems = problems
	t.sweptAt = w.Now
}

// Remaining returns the silences that a node should have now, and reports whether they differ from its own: a silence has
// ended, or has lost one of its file systems.
func (t *Tracker) Remaining(n awa.Node) (rest []awa.Silence, differ bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range n.Silences(time.Time{}) {
		keys := keysOf(n, s)
		open := slices.DeleteFunc(slices.Clone(keys), func(k key) bool { return t.problems[k].isRepaired })
		isInWindow := s.AtLeastUntil != nil && t.sweptAt.Before(*s.AtLeastUntil)
		if isInWindow || len(open) == len(keys) {
			rest = append(rest, s)
			continue
		}
		differ = true
		s.Faults = nil
		for _, k := range open {
			s.Faults = append(s.Faults, k.fault)
		}
		if len(open) > 0 {
			rest = append(rest, s)
		}
	}
	return rest, differ
}
