package watch

import (
	"iter"
	"slices"
	"sort"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// suspects are the nodes that other agents report as missing or ailing. It is safe for concurrent use.
type suspects struct {
	mu      sync.Mutex
	named   map[uint64]bool
	waiting []uint64 // the ids that next has not returned yet
}

// add adds the nodes that an answer names.
func (q *suspects) add(self *awa.Self) {
	if len(self.NotOnline())+len(self.Ailing) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, ids := range [][]uint64{self.NotOnline(), self.Ailing} {
		for _, id := range ids {
			if !q.named[id] {
				q.named[id] = true
				q.waiting = append(q.waiting, id)
			}
		}
	}
}

// next returns each suspect once. ok is false if none is waiting.
func (q *suspects) next() (id uint64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return 0, false
	}
	id = q.waiting[0]
	q.waiting = q.waiting[1:]
	return id, true
}

// inOrder yields the given nodes in the order in which to ping them. If time may run out, those come first for which
// useKnown would have no good news. That includes the suspects that the sweep's own answers name meanwhile.
func (s *sweep) inOrder(nodes []int) iter.Seq[int] {
	if s.suspects == nil {
		return slices.Values(nodes)
	}
	return func(yield func(int) bool) {
		isWaiting := make([]bool, len(s.nodes))
		for _, i := range nodes {
			isWaiting[i] = true
		}
		rest := s.byUrgency(nodes)
		for len(rest) > 0 {
			i, isListed := rest[0], true
			if id, ok := s.suspects.next(); ok {
				i, isListed = s.index(id)
			} else {
				rest = rest[1:]
			}
			if !isListed || !isWaiting[i] {
				continue
			}
			isWaiting[i] = false
			if !yield(i) {
				return
			}
		}
	}
}

// byUrgency returns first the nodes that were away or have changed, and then the others by the time of their last
// answer. So a node that never answered this process comes early, and each check connects to other nodes than the last.
func (s *sweep) byUrgency(nodes []int) []int {
	w := s.w
	var urgent []int
	others := make([]int, 0, len(nodes))
	reachedAt := make([]time.Time, len(s.nodes))
	w.mu.Lock()
	for self := range s.freshAnswers {
		s.suspects.add(self)
	}
	for _, i := range nodes {
		n := &s.nodes[i]
		g := w.sightingAt(n)
		cantBeCovered := n.Changed > w.listAge.settled || s.isAgentless(i)
		isUnknown := cantBeCovered && !w.isKnownOnline(g)
		if isUnknown || n.ID == s.own.ID || isSuspect(w.sightingOf(*n)) {
			urgent = append(urgent, i)
			continue
		}
		others = append(others, i)
		if g != nil {
			reachedAt[i] = g.reachedAt
		}
	}
	w.mu.Unlock()
	slices.SortFunc(others, func(i, j int) int { return reachedAt[i].Compare(reachedAt[j]) })
	unknown := sort.Search(len(others), func(k int) bool { return w.isFresh(reachedAt[others[k]]) })
	return slices.Concat(urgent, s.coverFirst(others[:unknown]), others[unknown:])
}

// coverFirst moves a few agents to the front whose shares cover all the other nodes: some 700 of 10,000. Their answers
// are enough for a verdict on all.
func (s *sweep) coverFirst(nodes []int) []int {
	var first, rest []int
	planned := recentReports{settled: s.ours.State}
	for _, i := range nodes {
		if _, isCovered := planned.coverage(&s.nodes[i]); isCovered {
			rest = append(rest, i)
			continue
		}
		first = append(first, i)
		if s.nodes[i].UID != "" {
			planned.reporters = append(planned.reporters, reporter{share: awa.WatchShareOf(s.nodes[i].UID, s.agents())})
		}
	}
	return append(first, rest...)
}
