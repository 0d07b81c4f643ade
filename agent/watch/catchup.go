package watch

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// minAwait is the minimum time that a sweep waits for missing changes, unless its caller has less time. After an
// edit they arrive within milliseconds.
const minAwait = 300 * time.Millisecond

// lagOf returns how far our list is behind the newest list of our history that any node reported. Unlike
// newestState, it trusts a single agent, because the other agents may lack the same change.
func lagOf(nodes []awa.NodeStatus, ours awa.Self) (lag diagnosis.Lag) {
	for i := range nodes {
		st := &nodes[i]
		if !sameHistory(st, &ours) || st.Self.UID == ours.UID {
			continue
		}
		if state := st.Self.State; state > ours.State+lag.Changes {
			lag = diagnosis.Lag{Changes: state - ours.State, Agent: st.Node.Name, State: state}
		}
	}
	return lag
}

// catchUp keeps a sweep from using an outdated list. If another agent has a newer list, catchUp waits for it,
// discards the results of the new or changed nodes, and returns their ids so that they are pinged again. If the
// list does not arrive, it returns how far ours is behind.
func (w *Watcher) catchUp(s *sweep) (changed map[uint64]bool, lag diagnosis.Lag) {
	lag = lagOf(s.everyone(), s.ours)
	if lag.Changes == 0 || s.shortage() != nil {
		return nil, diagnosis.Lag{}
	}
	ctx, cancel := context.WithTimeout(s.ctx, w.awaitTime(s.scope.due))
	defer cancel()
	if w.cfg.Await(ctx, lag.State) != nil {
		return nil, lag
	}
	changed = map[uint64]bool{}
	for _, n := range w.cfg.Nodes() {
		if n.Changed <= s.ours.State || !s.scope.has(n) {
			continue
		}
		changed[n.ID] = true
		if i, ok := s.index(n.ID); ok {
			s.pingedAt[i] = time.Time{}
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
