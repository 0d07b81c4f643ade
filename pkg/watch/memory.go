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

// markUnsaved has the sighting of a node written to Memory, or deleted there if it is gone. The caller holds w.mu.
func (w *Watcher) markUnsaved(id uint64) {
	w.unsaved[id] = true
	select {
	case w.news <- struct{}{}:
	default:
	}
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
		case <-w.news:
			w.flush()
		case <-ctx.Done():
			return
		}
	}
}

// flush passes all changes that Memory does not have yet to it, in one call.
func (w *Watcher) flush() {
	var seen []awa.Sighting
	var gone []uint64
	w.mu.Lock()
	for _, id := range slices.Sorted(maps.Keys(w.unsaved)) {
		if g := w.sightings[id]; g != nil {
			seen = append(seen, g.saved(id))
		} else {
			gone = append(gone, id)
		}
	}
	clear(w.unsaved)
	w.mu.Unlock()
	if len(seen)+len(gone) == 0 {
		return
	}
	if err := w.cfg.Memory.Remember(seen, gone); err != nil {
		w.cfg.Log.Warn("can't save status times", "nodes",
			len(seen), "error", err)
	}
}
