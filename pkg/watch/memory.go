package watch

import (
	"context"
	"maps"
	"slices"

	"are-we-alive/pkg/awa"
)

// Memory keeps sightings over restarts.
type Memory interface {
	// Sightings returns what was kept.
	Sightings() ([]awa.Sighting, error)
	// Remember keeps sightings, and forgets nodes by their ids. It is never
	// called by two goroutines at once.
	Remember(seen []awa.Sighting, gone []uint64) error
}

// noMemory is a Memory that keeps nothing.
type noMemory struct{}

// Sightings implements Memory.
func (noMemory) Sightings() ([]awa.Sighting, error) { return nil, nil }

// Remember implements Memory.
func (noMemory) Remember([]awa.Sighting, []uint64) error { return nil }

// pendingWrites are the changes of sightings that Memory does not have yet.
type pendingWrites struct {
	seen map[uint64]awa.Sighting
	gone map[uint64]bool
	news chan struct{} // holds a token when there are any
}

func newPendingWrites() pendingWrites {
	return pendingWrites{map[uint64]awa.Sighting{}, map[uint64]bool{}, make(chan struct{}, 1)}
}

func (p *pendingWrites) add(g awa.Sighting) {
	delete(p.gone, g.ID)
	p.seen[g.ID] = g
	p.wake()
}

func (p *pendingWrites) forget(id uint64) {
	delete(p.seen, id)
	p.gone[id] = true
	p.wake()
}

func (p *pendingWrites) wake() {
	select {
	case p.news <- struct{}{}:
	default:
	}
}

// drain returns all changes in the order of their ids, and forgets them.
func (p *pendingWrites) drain() (seen []awa.Sighting, gone []uint64) {
	for _, id := range slices.Sorted(maps.Keys(p.seen)) {
		seen = append(seen, p.seen[id])
	}
	gone = slices.Sorted(maps.Keys(p.gone))
	clear(p.seen)
	clear(p.gone)
	return seen, gone
}

// recall begins with what an earlier life of this agent remembered. A since in
// the future is one of another clock, and becomes now.
func (w *Watcher) recall() {
	all, err := w.cfg.Memory.Sightings()
	if err != nil {
		w.cfg.Log.Warn("can't read status times, counting from now", "error", err)
	}
	now := w.cfg.Clock()
	for _, g := range all {
		since := g.Since
		if since.After(now) {
			since = now
		}
		w.sightings[g.ID] = &sighting{uid: g.UID, verdict: g.Verdict, since: since, instance: g.Instance, boot: g.Boot,
			goodbye: g.Goodbye, kept: kept{g.Since, g.Instance, g.Goodbye, false}}
	}
}

// writePending passes each change to Memory, away from the sweeps, until ctx ends.
func (w *Watcher) writePending(ctx context.Context) {
	for {
		select {
		case <-w.pending.news:
			w.flush()
		case <-ctx.Done():
			return
		}
	}
}

// flush passes all changes that Memory does not have yet to it, in one call.
func (w *Watcher) flush() {
	w.mu.Lock()
	seen, gone := w.pending.drain()
	w.mu.Unlock()
	if len(seen)+len(gone) == 0 {
		return
	}
	if err := w.cfg.Memory.Remember(seen, gone); err != nil {
		w.cfg.Log.Warn("can't save status times", "nodes",
			len(seen), "error", err)
	}
}
