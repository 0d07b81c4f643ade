package watch

import (
	"iter"
	"slices"
	"sort"
	"sync"

	"are-we-alive/pkg/awa"
)

// suspects is a queue of the nodes that other agents report as not online or as having a problem, which a check pings
// first. It is safe for concurrent use.
type suspects struct {
	mu         sync.Mutex
	everQueued map[uint64]bool
	waiting    []uint64 // the ids that next has not returned yet
}

// add queues the nodes that a ping answer lists as not online or as having a problem, unless they were queued before.
func (q *suspects) add(self *awa.Self) {
	if len(self.NotOnline())+len(self.Ailing) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, ids := range [][]uint64{self.NotOnline(), self.Ailing} {
		for _, id := range ids {
			if !q.everQueued[id] {
				q.everQueued[id] = true
				q.waiting = append(q.waiting, id)
			}
		}
	}
}

// next removes and returns the id of the next queued node. ok is false if the queue is empty.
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

// inPingOrder yields tasks in the order in which to start their pings. If time may run out, nodes without a recent
// answer come first, as do nodes that other agents report as not online or as having a problem.
func (s *sweep) inPingOrder(tasks []*task) iter.Seq[*task] {
	if s.suspects == nil {
		return slices.Values(tasks)
	}
	return func(yield func(*task) bool) {
		rest := s.byUrgency(tasks)
		for len(rest) > 0 {
			t := rest[0]
			if id, ok := s.suspects.next(); ok {
				t = s.taskOf(id)
			} else {
				rest = rest[1:]
			}
			isWaiting := t != nil && t.isProbedHere && !t.hasStarted
			if isWaiting && !yield(t) {
				return
			}
		}
	}
}

// byUrgency sorts tasks for a check that may run out of time. Nodes that were not online or have changed come first,
// then the rest by the time of their last ping, oldest first. A node that was never pinged thus comes early, and
// successive checks connect to different nodes.
func (s *sweep) byUrgency(tasks []*task) []*task {
	var urgent []*task
	others := make([]*task, 0, len(tasks))
	s.m.mu.Lock()
	for self := range s.freshAnswers {
		s.suspects.add(self)
	}
	for _, t := range tasks {
		cantBeCovered := t.entry.Changed > s.m.listAge.settledState || !t.AcceptsPings
		isUnknown := cantBeCovered && s.freshAnswer(t.node) == nil
		if isUnknown || t.IsSelf || t.node.isSuspect() {
			urgent = append(urgent, t)
		} else {
			others = append(others, t)
		}
	}
	slices.SortFunc(others, func(a, b *task) int { return a.node.pingedAt().Compare(b.node.pingedAt()) })
	unknown := sort.Search(len(others), func(i int) bool { return s.freshAnswer(others[i].node) != nil })
	s.m.mu.Unlock()
	return slices.Concat(urgent, s.coveringAgentsFirst(others[:unknown]), others[unknown:])
}

// coveringAgentsFirst reorders tasks to start with a few agents whose background sweeps together ping all other nodes:
// about 700 of 10,000. Their answers list any node that is not online, and so are enough for a verdict on all nodes.
func (s *sweep) coveringAgentsFirst(tasks []*task) []*task {
	var first, rest []*task
	planned := recentReports{settledState: s.self.State}
	for _, t := range tasks {
		if _, isCovered := planned.coverage(t.entry); isCovered {
			rest = append(rest, t)
			continue
		}
		first = append(first, t)
		if t.entry.UID != "" {
			planned.reporters = append(planned.reporters, reporter{share: awa.WatchShareOf(t.entry.UID, s.pingableCount)})
		}
	}
	return append(first, rest...)
}
