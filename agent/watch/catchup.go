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

// lag returns how far our list is behind the newest list of our history that any node reported. Unlike
// newestState, it trusts a single agent, because the other agents may lack the same change.
func (s *sweep) lag() (lag diagnosis.Lag) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	for p := range s.eachPeer {
		if state := p.self.State; state > s.ours.State+lag.Changes {
			lag = diagnosis.Lag{Changes: state - s.ours.State, Agent: p.entry.Name, State: state}
		}
	}
	return lag
}

// catchUp keeps a sweep from using an outdated list. If another agent has a newer list, catchUp waits for it,
// discards the results of the new or changed nodes, and returns their ids so that they are pinged again. If the
// list does not arrive, it returns how far ours is behind.
func (w *Watcher) catchUp(s *sweep) (changed []uint64, lag diagnosis.Lag) {
	lag = s.lag()
	if lag.Changes == 0 || s.shortage() != nil {
		return nil, diagnosis.Lag{}
	}
	ctx, cancel := context.WithTimeout(s.ctx, w.awaitTime(s.scope.due))
	defer cancel()
	if w.cfg.Await(ctx, lag.State) != nil {
		return nil, lag
	}
	list := w.currentList(s.ours.UID)
	part := s.scope.idsIn(list)
	for _, n := range list.nodes {
		if n.Changed <= s.ours.State || (s.scope.isPart && !slices.Contains(part, n.ID)) {
			continue
		}
		changed = append(changed, n.ID)
		if t := s.taskOf(n.ID); t != nil {
			t.isStale = true
		}
		if s.isShare() && len(changed) == extraPings { // the next sweep pings the rest
			break
		}
	}
	s.ours.State = lag.State
	return changed, diagnosis.Lag{}
}

// awaitTime returns how long a sweep with deadline due waits for a newer list: a third of the time left.
func (w *Watcher) awaitTime(due time.Time) time.Duration {
	if due.IsZero() {
		return w.cfg.PingTimeout
	}
	left := max(0, time.Until(due))
	return min(left, max(left/3, minAwait))
}
