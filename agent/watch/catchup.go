package watch

import (
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/diagnosis"
)

// minAwait is the minimum time that a sweep waits for missing changes, unless its caller has less time. After an
// edit they arrive within milliseconds.
const minAwait = 300 * time.Millisecond

// lag returns how many changes this agent's list lacks, compared with the newest list that any agent reported in this
// sweep. One agent's report is enough, because the other agents may lack the same change.
func (s *sweep) lag() (lag diagnosis.Lag) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	compareWith := func(p peer) {
		if state := p.self.State; state > s.self.State+lag.Changes {
			lag = diagnosis.Lag{Changes: state - s.self.State, Agent: p.entry.Name, State: state}
		}
	}
	for p := range s.eachPeer {
		compareWith(p)
	}
	for p := range s.eachLatePeer {
		compareWith(p)
	}
	return lag
}

// eachLatePeer yields the agents that have missed this sweep's ping, but have answered an overlapping sweep. Such an answer
// makes an agent online in this sweep too.
func (s *sweep) eachLatePeer(yield func(peer) bool) {
	for t := range s.eachTask {
		answer := t.node.evidence.Answer()
		isLate := !t.Own.IsAnswer() && answer != nil && answer.Ended.After(s.began)
		if isLate && s.isPeer(answer.Self) && !yield(peer{t.entry, answer.Self}) {
			return
		}
	}
}

// catchUp keeps a sweep from using an outdated list. If another agent has a newer list, catchUp waits for it,
// discards the results of the new or changed nodes, and returns their ids so that they are pinged again. If the
// list does not arrive, it returns how far ours is behind.
func (m *Monitor) catchUp(s *sweep) (changed []uint64, lag diagnosis.Lag) {
	lag = s.lag()
	if lag.Changes == 0 || s.shortage() != nil {
		return nil, diagnosis.Lag{}
	}
	ctx, cancel := context.WithTimeout(s.ctx, m.listWaitTime(s.scope.deadline))
	defer cancel()
	if m.cfg.Await(ctx, lag.State) != nil {
		return nil, lag
	}
	list := m.currentList(s.self.UID)
	part := s.scope.idsIn(list)
	for _, n := range list.nodes {
		if n.Changed <= s.self.State || (s.scope.isPart && !slices.Contains(part, n.ID)) {
			continue
		}
		changed = append(changed, n.ID)
		if t := s.taskOf(n.ID); t != nil {
			t.isStale = true
		}
		if s.pingsOnlyOwnShare() && len(changed) == extraPings { // the next sweep pings the other changed nodes
			break
		}
	}
	s.self.State = lag.State
	return changed, diagnosis.Lag{}
}

// listWaitTime returns how long a sweep with the deadline due waits for a newer node list: a third of the time left.
func (m *Monitor) listWaitTime(due time.Time) time.Duration {
	if due.IsZero() {
		return m.cfg.PingTimeout
	}
	left := max(0, time.Until(due))
	return min(left, max(left/3, minAwait))
}
