package events

import (
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Period is the time from Since up to, but not including, Until.
type Period struct{ Since, Until time.Time }

// PeriodUptime divides a Period for one node: Watched, Maintenance and Unrecorded add up to its length.
type PeriodUptime struct {
	ID uint64 `json:"id"`
	// Name and Labels are the present ones. A node that was Removed has its last name, and no labels.
	Name    string            `json:"name"`
	Labels  map[string]string `json:"labels,omitempty"`
	Removed bool              `json:"removed,omitempty"`
	awa.Uptime
	// Unrecorded is the time of which the events say nothing. It is neither uptime nor downtime.
	Unrecorded awa.Seconds `json:"unrecorded_s"`
	// Missed is the part of it that another agent may have: the node was listed, and it is not older than MaxAge.
	Missed time.Duration `json:"-"`
}

// Uptimes returns the uptime of each current node, and then of each removed node that has recorded time in the period.
// all has every stored event of one agent, sorted by id, and current is that agent's status at the time now.
func (p Period) Uptimes(all []awa.Event, current []awa.NodeStatus, now time.Time) []PeriodUptime {
	r := newRecord(now.Round(0), current)
	if len(all) > 0 {
		r.begin(all[0], all[len(all)-1].ID)
	}
	removed := r.addWithRemoved(all)
	unwatched := r.unwatched()
	var uptimes []PeriodUptime
	add := func(u PeriodUptime, end moment) {
		t := r.tracks[u.ID]
		u.Uptime = t.uptime(t.pieces(nil, unwatched), r.moment(p.Since), min(r.moment(p.Until), end))
		recorded := u.Watched + u.Maintenance
		u.Unrecorded = awa.Seconds(p.Until.Sub(p.Since)) - recorded
		listed := max(r.moment(p.Since), -MaxAge)
		if t.joined != nil {
			listed = max(listed, *t.joined)
		}
		u.Missed = max(0, min(r.moment(p.Until), end)-listed-time.Duration(recorded))
		if !u.Removed || recorded > 0 {
			uptimes = append(uptimes, u)
		}
	}
	for i := range current {
		n := &current[i]
		r.tracks[n.Node.ID].finish(n)
		add(PeriodUptime{ID: n.Node.ID, Name: n.Node.Name, Labels: n.Node.Labels}, 0)
	}
	for _, id := range slices.Sorted(maps.Keys(removed)) {
		end := r.moment(removed[id].At)
		if t := r.tracks[id]; t.maintained.last().value != nil {
			t.expireInGap(end)
		}
		add(PeriodUptime{ID: id, Name: removed[id].Node, Removed: true}, end)
	}
	return uptimes
}

// addWithRemoved adds events, and also keeps a track for each removed node. It returns the event that
// ends each of those tracks, by node id: the node's removal, or its last event if the removal was not stored.
func (r *record) addWithRemoved(all []awa.Event) map[uint64]*awa.Event {
	ends := map[uint64]*awa.Event{}
	for i := range all {
		e := &all[i]
		if e.NodeID != 0 && r.tracks[e.NodeID] == nil {
			r.tracks[e.NodeID] = &track{record: r}
			ends[e.NodeID] = e
		}
		end, isRemoved := ends[e.NodeID]
		if isRemoved && end.Kind != awa.EventRemoved {
			ends[e.NodeID] = e
		}
		if !isRemoved || e.Kind != awa.EventRemoved { // add would clear the track
			r.add(e)
		}
	}
	return ends
}
