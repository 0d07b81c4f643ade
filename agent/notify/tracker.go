package notify

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Sweep is what a background sweep saw.
type Sweep struct {
	// Status has all nodes. Its SweptAt is when the sweep began.
	Status awa.ClusterStatus
	// Findings are the diagnosis of Status.
	Findings []diagnosis.Finding
	// Interval is the usual time between sweeps.
	Interval time.Duration
}

const (
	// keepObserving is how long a subject is observed after its problem, so that a late message has the duration.
	keepObserving = time.Hour
	// keepRemoved is that time for a node that has left the list. It is enough to confirm the end of its alarm.
	keepRemoved = time.Minute
	// lateSweep is how much longer than two intervals a pause between sweeps may be before it is a gap in the watch.
	lateSweep = 15 * time.Second
)

// tracker turns sweeps into views. It is not safe for concurrent use.
type tracker struct {
	last   *view
	events map[uint64]awa.Event // each node's latest change of status
	// announced has the nodes whose agents have said goodbye and not returned. rebooted has those that have returned
	// from a reboot since the last sweep, with whether they announced it.
	announced, rebooted map[uint64]bool
}

func newTracker() *tracker {
	return &tracker{events: map[uint64]awa.Event{}, announced: map[uint64]bool{}, rebooted: map[uint64]bool{}}
}

// add records the watcher's events, which supply the details of later messages.
func (t *tracker) add(events []awa.Event) {
	for _, e := range events {
		if e.Kind == awa.EventStopped {
			t.announced[e.NodeID] = true
		}
		if e.Kind == awa.EventRebooted {
			t.rebooted[e.NodeID] = t.announced[e.NodeID]
		}
		if e.Verdict == awa.Online {
			delete(t.announced, e.NodeID)
		}
		if e.Verdict != "" {
			t.events[e.NodeID] = e
		}
	}
}

// update returns the view after a sweep that ended at the time now.
func (t *tracker) update(s Sweep, now time.Time) *view {
	before := t.last
	if before == nil || now.Sub(before.at) > 2*s.Interval+lateSweep {
		before = &view{since: now}
	}
	v := &view{ClusterStatus: s.Status, at: now, sweeps: before.sweeps + 1, since: before.since, interval: s.Interval,
		cutOff:   diagnosis.NetworkOf(s.Status, now).Unanswered,
		subjects: map[subject]observation{}, nodes: make(map[string]*awa.NodeStatus, len(s.Status.Nodes))}
	v.lossy = lossyNodesOf(s.Findings)
	v.longList = len(v.Nodes) > awa.WatchAllMost && awa.CountAgents(v.Nodes) > awa.WatchAllMost
	for i := range v.Nodes {
		v.nodes[v.Nodes[i].Node.Name] = &v.Nodes[i]
	}
	for _, f := range sendable(s.Findings) {
		key := subjectOf(v.ClusterName, f)
		_, isDuplicate := v.subjects[key] // two unlisted agents can have the same subject
		if !isDuplicate && f.Severity != awa.SeverityOK {
			v.subjects[key] = t.withFinding(before, v, key, f)
		}
	}
	for key, o := range before.subjects {
		_, hasFinding := v.subjects[key]
		if !hasFinding && (o.state != fine || now.Sub(o.steady.since) < v.keepFor(key)) {
			v.subjects[key] = t.withoutFinding(before, v, key)
		}
	}
	t.noteReboots(before, v)
	t.forgetRemoved(v)
	t.last = v
	return v
}

// keepFor returns how long a subject is observed once it is fine.
func (v *view) keepFor(key subject) time.Duration {
	if key.name != "" && v.nodes[key.name] == nil {
		return keepRemoved
	}
	return keepObserving
}

// withFinding returns the observation of a subject that has a finding.
func (t *tracker) withFinding(before, v *view, key subject, f diagnosis.Finding) observation {
	old := before.subjects[key]
	o := old.next(stateOf(f), &f, before.watched(key), v.at)
	o.event = alarmEvent(f, v.nodes[key.name], t.events[key.node], o.steady.since)
	if f.Cause == diagnosis.Crashed {
		crash := v.nodes[key.name].Crash
		o.crash = crashID{Boot: crash.Boot, Back: crash.Back}
	}
	if o.state == maintained {
		o.event = maintenanceEvent(o.event, o.steady.since)
	}
	return o
}

// withoutFinding returns the observation of a subject that had a finding.
func (t *tracker) withoutFinding(before, v *view, key subject) observation {
	old := before.subjects[key]
	s := v.stateWithoutFinding(key, old)
	if s != fine { // nothing new is known
		if old.interrupted.state == "" {
			old.interrupted.state = old.state
			old.interrupted.streak = old.steady
		}
		if s != old.state {
			old.steady = streak{since: v.at}
		}
		old.state = s
		old.steady.sweeps++
		old.event = maintenanceEvent(old.event, old.steady.since)
		return old
	}
	o := old.next(fine, nil, before.watched(key), v.at)
	o.event = v.endEvent(key, t.events[key.node], o.steady.since)
	o.event.Announced = old.event.Announced
	if old.state == maintained && key.node != 0 && len(old.finding.Nodes) > 0 {
		_, o.awaited = old.finding.Nodes[0].UntilOnline()
	}
	return o
}

// noteReboots makes news of the servers that have rebooted, which may have happened between two sweeps.
func (t *tracker) noteReboots(before, v *view) {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		announced, rebooted := t.rebooted[n.Node.ID]
		if !rebooted || n.Verdict != awa.Online {
			continue
		}
		delete(t.rebooted, n.Node.ID)
		key := subject{cluster: v.ClusterName, node: n.Node.ID, name: n.Node.Name}
		o := v.of(key)
		if o.state != fine || n.Node.InMaintenance(v.at) {
			continue
		}
		o.steady = streak{since: v.at, sweeps: 1}
		o.rebooted = true
		o.event = v.endEvent(key, t.events[key.node], v.at)
		o.event.Announced = announced
		if !before.subjects[key].away.active {
			o.problem = streak{since: v.at}
			o.worst = diagnosis.Finding{}
			o.awaited = false
		}
		v.subjects[key] = o
	}
}

// forgetRemoved forgets the events of nodes that have left the list.
func (t *tracker) forgetRemoved(v *view) {
	for id, e := range t.events {
		if n := v.nodes[e.Node]; n == nil || n.Node.ID != id {
			delete(t.events, id)
			delete(t.announced, id)
			delete(t.rebooted, id)
		}
	}
}
