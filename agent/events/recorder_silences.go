package events

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// silencedNode is a node with the silences that have begun and not ended.
type silencedNode struct {
	awa.Node
	active []awa.Silence
}

// silenceEvents returns an event for each silence of n that has begun, changed or ended since the last call. The caller
// holds r.mu.
func (r *Recorder) silenceEvents(n awa.Node, now time.Time) (all []awa.Event) {
	before, active := r.silenced[n.ID].active, n.Silences(now)
	for _, old := range before {
		if slices.ContainsFunc(active, func(s awa.Silence) bool { return s.Code == old.Code }) {
			continue
		}
		e := nodeEvent(awa.EventSilenceEnded, n, now, "")
		e.Code = old.Code
		if !now.Before(old.Until) {
			e.Why = expired
		}
		all = append(all, e)
	}
	for _, s := range active {
		if slices.ContainsFunc(before, func(old awa.Silence) bool { return reflect.DeepEqual(old, s) }) {
			continue
		}
		e := nodeEvent(awa.EventSilenced, n, now, diagnosis.SilenceEnd(s, s.Until.Format(time.RFC3339)))
		e.Code = s.Code
		e.Until = s.Until
		e.Reason = s.Reason
		all = append(all, e)
	}
	delete(r.silenced, n.ID)
	if len(active) > 0 {
		r.silenced[n.ID] = silencedNode{n, active}
	}
	return all
}

// expiredSilences returns the events of the silences that have ended without an edit. The caller holds r.mu.
func (r *Recorder) expiredSilences(now time.Time) (all []awa.Event) {
	for _, id := range slices.Sorted(maps.Keys(r.silenced)) {
		all = append(all, r.silenceEvents(r.silenced[id].Node, now)...)
	}
	return all
}
