package watch

import (
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/health"
)

// minAwait is the least time that a sweep waits for changes that its list lacks, unless its caller
// has less. Right after an edit they arrive within milliseconds.
const minAwait = 300 * time.Millisecond

// lagOf returns how far our list is behind the newest one of our history that a node told of. Unlike
// newestState it believes a single agent: the others may lack the same change.
func lagOf(nodes []awa.NodeStatus, ours awa.Self) (lag health.Lag) {
	for i := range nodes {
		st := &nodes[i]
		if !sameHistory(st, &ours) || st.Self.UID == ours.UID {
			continue
		}
		if state := st.Self.State; state > ours.State+lag.Changes {
			lag = health.Lag{Changes: state - ours.State, Agent: st.Node.Name, State: state}
		}
	}
	return lag
}

// catchUp makes sure that a sweep judges no old list. When another agent has a newer one, it waits for that.
// It returns the names of the nodes that are to be looked at again, because they are new or changed there, and makes
// the sweep forget what it saw of them. When the newer list does not come, it returns how far ours is behind.
func (w *Watcher) catchUp(s *sweep) (again map[string]bool, lag health.Lag) {
	lag = lagOf(s.everyone(), s.ours)
	if lag.Changes == 0 || s.shortage() != nil {
		return nil, health.Lag{}
	}
	ctx, cancel := context.WithTimeout(s.ctx, w.awaitTime(s.of.due))
	defer cancel()
	if w.cfg.Await(ctx, lag.State) != nil {
		return nil, lag
	}
	again = map[string]bool{}
	for _, n := range w.cfg.Nodes() {
		if n.Changed <= s.ours.State || s.of.names != nil && !s.of.names[n.Key()] {
			continue
		}
		again[n.Key()] = true
		if i, ok := s.index(n.ID); ok {
			s.pings[i] = time.Time{}
		}
		if s.isShare() && len(again) == extraPings { // the next sweep looks at the others
			break
		}
	}
	s.ours.State = lag.State
	return again, health.Lag{}
}

// awaitTime is how long a sweep that must be over when due waits for a newer list: a third of the time left.
func (w *Watcher) awaitTime(due time.Time) time.Duration {
	if due.IsZero() {
		return w.cfg.PingTimeout
	}
	left := max(0, time.Until(due))
	return min(left, max(left/3, minAwait))
}

// lookAgain adds to the result of a sweep what these nodes are like by the newer list.
func (w *Watcher) lookAgain(first *sweep, names map[string]bool, seen Result) Result {
	s := w.look(first.ctx, scope{knownOpinion: first.of.knownOpinion, names: names, before: first.everyone(),
		due: first.of.due})
	setBehind(s.out, s.everyone(), s.ours)
	if s.ctx.Err() == nil {
		w.note(s)
	}
	seen.Nodes, seen.Pinged, seen.Short = Merge(seen.Nodes, s.out), seen.Pinged+s.pinged(), s.shortage()
	seen.missing = append(seen.missing, s.missing()...)
	slices.Sort(seen.missing)
	seen.missing = slices.Compact(seen.missing)
	seen.missing = seen.missing[:min(len(seen.missing), awa.MaxSees)]
	return seen
}
