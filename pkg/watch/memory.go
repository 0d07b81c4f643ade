package watch

import (
	"context"
	"maps"
	"slices"

	"are-we-alive/pkg/awa"
)

// Memory stores sightings across restarts.
type Memory interface {
	// Sightings returns the stored sightings.
	Sightings() ([]awa.Sighting, error)
	// Remember stores seen and deletes the nodes with the ids in gone. It is never called concurrently.
	Remember(seen []awa.Sighting, gone []uint64) error
}

// noMemory is a Memory that keeps nothing.
type noMemory struct{}

// Sightings implements Memory.
func (noMemory) Sightings() ([]awa.Sighting, error) { return nil, nil }

// Remember implements Memory.
func (noMemory) Remember([]awa.Sighting, []uint64) error { return nil }

// markUnsaved schedules a node's sighting to be written to Memory, or deleted if it is gone. The caller holds w.mu.
func (w *Watcher) markUnsaved(id uint64) {
	w.unsaved[id] = true
	select {
	case w.news <- struct{}{}:
	default:
	}
}

// recall loads the sightings from the agent's previous run. A time in the future means that the clock changed, and
// is replaced by now.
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

// writePending writes changes to Memory until ctx ends, so that sweeps need not wait for the disk.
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

// flush writes all unsaved sightings to Memory in one call.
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
