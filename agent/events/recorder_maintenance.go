package events

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// activeMaintenance is a maintenance that has begun and not ended.
type activeMaintenance struct {
	since       time.Time
	end, reason string // as in awa.Node
	fromBefore  bool   // it was on the list at Begin, and this process has added no event for it
}

// expired is the cause of a maintenance that ended without an edit.
const expired = "it expired"

// maintenanceEvents finds the nodes whose maintenance began or ended without an edit. The caller holds r.mu.
func (r *Recorder) maintenanceEvents(now time.Time) (all []awa.Event) {
	for _, n := range r.maintained {
		if e, ok := r.maintenanceEvent(n, now); ok {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b awa.Event) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return all
}

// maintenanceEvent returns an event if the maintenance of n has begun, changed or ended since the last call. The caller
// holds r.mu.
func (r *Recorder) maintenanceEvent(n awa.Node, now time.Time) (e awa.Event, ok bool) {
	m, wasActive := r.inMaintenance[n.ID]
	if !wasActive {
		m.since = now
	}
	switch {
	case !n.InMaintenance(now):
	case m.end == n.Maintenance && m.reason == n.Reason:
		return awa.Event{}, false
	default:
		r.inMaintenance[n.ID] = activeMaintenance{since: m.since, end: n.Maintenance, reason: n.Reason}
		return maintenanceBegan(n, now), true
	}
	if !wasActive {
		return awa.Event{}, false
	}
	delete(r.inMaintenance, n.ID)
	e = nodeEvent(awa.EventMaintenanceEnded, n, now, expired)
	if n.Maintenance == "" { // ended by an edit
		e.Why = ""
	}
	e.Lasted = awa.Seconds(now.Sub(m.since))
	return e, true
}

// maintenanceBegan returns the awa.EventMaintenance for a node.
func maintenanceBegan(n awa.Node, at time.Time) awa.Event {
	e := nodeEvent(awa.EventMaintenance, n, at, n.UntilAndWhy(n.Maintenance))
	e.Reason = n.Reason
	if _, isOpen := n.UntilOnline(); !isOpen {
		e.Until, _ = time.Parse(time.RFC3339, n.Maintenance) // the list has checked it
	}
	return e
}

// backdateMaintenance notes that a node's maintenance began no later than at. The caller holds r.mu.
func (r *Recorder) backdateMaintenance(id uint64, at time.Time) {
	if m := r.inMaintenance[id]; at.Before(m.since) {
		m.since = at
		r.inMaintenance[id] = m
	}
}

// resumeMaintenances finds the start of each maintenance that was on the list at Begin. If recorded has no event for it,
// as after a join, it adds one with the time of the node's last edit.
func (r *Recorder) resumeMaintenances(recorded map[uint64]awa.Event) {
	r.mu.Lock()
	nodes := slices.Collect(maps.Values(r.maintained))
	began := r.began
	r.mu.Unlock()
	slices.SortFunc(nodes, func(a, b awa.Node) int { return cmp.Compare(a.ID, b.ID) })
	for _, n := range nodes {
		e := maintenanceBegan(n, began)
		old, isRecorded := recorded[n.ID]
		if until, _ := old.Maintenance(); isRecorded && until.Equal(e.Until) {
			e = old
		} else {
			r.dateByLastEdit(&e, n)
		}
		r.mu.Lock()
		if m := r.inMaintenance[n.ID]; m.fromBefore {
			m.since = e.At
			r.inMaintenance[n.ID] = m
			if e.ID == 0 {
				r.log.Add(e)
			}
		}
		r.mu.Unlock()
	}
}

// dateByLastEdit sets an event's author from a node's last edit, and its time if the edit is earlier. It reads the disk.
func (r *Recorder) dateByLastEdit(e *awa.Event, n awa.Node) {
	page, err := r.list.Page(max(n.Changed, 1)-1, 1)
	if err != nil || len(page) == 0 || page[0].ID != n.Changed {
		return
	}
	_, by, at, _ := page[0].Node() // the list has checked it
	e.By = by
	if at := editTime(at); !at.IsZero() && at.Before(e.At) {
		e.At = at
	}
}

// editTime converts the time of a change. It is zero if the change has none.
func editTime(at string) time.Time {
	t, _ := time.Parse(time.RFC3339, at)
	return t
}
