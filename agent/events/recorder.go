package events

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Recorder detects changes of the list and of the cluster's health, and adds them to a Log. It never reads the disk
// while holding mu, because sweeps wait for mu. It is safe for concurrent use.
type Recorder struct {
	log  *Log
	list List

	mu               sync.Mutex
	state            uint64                      // of the list at the last comparison
	nodes            []awa.Node                  // at that state, sorted by id; shared with the store
	maintenanceSince map[uint64]time.Time        // when each maintenance was first seen, by node id
	conditions       map[conditionKey]*condition // nil before LoadActive
}

// conditionKey identifies a health code and the agent that it affects.
type conditionKey struct {
	code  awa.HealthCode
	agent string
}

// condition is a health code that is active or just was.
type condition struct {
	since    time.Time
	ended    time.Time      // zero while it is active
	state    awa.CheckState // of a local check
	recorded bool           // an EventRaised was added
}

// List is the node list.
type List interface {
	Meta() awa.Meta
	State() uint64
	Nodes() []awa.Node
	Agent(uid string) (awa.Node, bool)
	// Page returns up to limit changes after state since.
	Page(since uint64, limit int) ([]awa.Change, error)
}

// NewRecorder returns a Recorder that adds its events to a Log.
func NewRecorder(list List, log *Log) *Recorder {
	return &Recorder{log: log, list: list, maintenanceSince: map[uint64]time.Time{}}
}

// Begin adds an awa.EventWatching and takes the current list as the baseline, so earlier changes yield no events.
// Call it before the first sweep and the first change. name is used if this agent is not on the list.
func (r *Recorder) Begin(name string) {
	r.mu.Lock()
	r.nodes = r.list.Nodes()
	r.state = r.list.State()
	now := r.log.clock()
	for _, n := range r.nodes {
		if n.InMaintenance(now) {
			r.maintenanceSince[n.ID] = now
		}
	}
	r.mu.Unlock()
	own, _ := r.list.Agent(r.list.Meta().UID)
	if own.Name == "" {
		own.Name = name
	}
	r.log.Begin(own)
}

// LoadActive loads the health codes that were active when this agent stopped, so that they are not raised again. Swept
// does nothing before that.
func (r *Recorder) LoadActive() {
	active := map[conditionKey]*condition{}
	err := r.log.Each(time.Time{}, func(e awa.Event) {
		key := conditionKey{e.Code, e.Node}
		switch e.Kind {
		case awa.EventRaised:
			active[key] = &condition{since: e.At, state: e.CheckState(), recorded: true}
		case awa.EventCleared:
			delete(active, key)
		}
	})
	if err != nil {
		r.log.log.Warn("the events can't be read", "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conditions = active
}

// RecordEdits adds events for the list's changes since the last call.
func (r *Recorder) RecordEdits() {
	all, since := r.differences(r.log.clock())
	if len(all) == 0 {
		return
	}
	authors := r.authors(since)
	for i, e := range all {
		if e.Why != expired {
			all[i].By = authors[e.NodeID]
		}
	}
	r.log.Add(all...)
}

// authors returns who last changed each node after state since, by node id, as far as that can be read. It reads
// the disk, so the caller must not hold r.mu.
func (r *Recorder) authors(since uint64) map[uint64]string {
	all := map[uint64]string{}
	for state := r.list.State(); since < state; {
		page, err := r.list.Page(since, int(state-since))
		if err != nil || len(page) == 0 {
			break
		}
		for _, c := range page {
			n, by, _, _ := c.Node() // the list has checked it
			all[n.ID] = by
			since = c.ID
		}
	}
	return all
}

// differences returns the list's events since the last call, sorted by node, and the previous state. Both lists are
// sorted by id, so one linear pass is enough even if the list changes often.
func (r *Recorder) differences(now time.Time) (all []awa.Event, since uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.nodes
	since = r.state
	r.state = r.list.State() // first, so that the next call finds a change made in between
	list := r.list.Nodes()
	r.nodes = list
	for i, j := 0, 0; i < len(old) || j < len(list); {
		inBoth := i < len(old) && j < len(list)
		switch {
		case j == len(list), inBoth && old[i].ID < list[j].ID:
			all = append(all, nodeEvent(awa.EventRemoved, old[i], now, ""))
			delete(r.maintenanceSince, old[i].ID)
			i++
		case i == len(old), inBoth && list[j].ID < old[i].ID:
			all = append(all, nodeEvent(awa.EventJoined, list[j], now, "at "+list[j].ShownAddr()))
			j++
		default:
			i++
			j++
		}
	}
	all = append(all, r.maintenanceEvents(now)...)
	slices.SortStableFunc(all, func(a, b awa.Event) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return all, since
}

// nodeEvent returns an event about n.
func nodeEvent(kind awa.EventKind, n awa.Node, now time.Time, why string) awa.Event {
	return awa.Event{At: now, Kind: kind, NodeID: n.ID, Node: n.Name, Why: why}
}

// expired is the cause of a maintenance that ended without an edit.
const expired = "its time is over"

// maintenanceEvents finds the nodes whose maintenance began or ended. The caller holds r.mu.
func (r *Recorder) maintenanceEvents(now time.Time) (all []awa.Event) {
	for i := range r.nodes {
		n := &r.nodes[i]
		since, wasActive := r.maintenanceSince[n.ID]
		if n.Maintenance == "" && !wasActive {
			continue
		}
		isActive := n.InMaintenance(now)
		switch {
		case isActive && !wasActive:
			r.maintenanceSince[n.ID] = now
			all = append(all, nodeEvent(awa.EventMaintenance, *n, now, n.UntilAndWhy(n.Maintenance)))
		case !isActive && wasActive:
			delete(r.maintenanceSince, n.ID)
			e := nodeEvent(awa.EventMaintenanceEnded, *n, now, expired)
			if n.Maintenance == "" { // ended by an edit
				e.Why = ""
			}
			e.Lasted = awa.Seconds(now.Sub(since))
			all = append(all, e)
		}
	}
	return all
}

// Raised returns the event for the finding about a health code or a local check. A check is raised and cleared like a
// health code.
func Raised(f diagnosis.Finding, at time.Time) awa.Event {
	e := awa.Event{At: at, Kind: awa.EventRaised, Code: f.Code, Node: f.Name(), Why: cmp.Or(f.Text, f.Line()),
		Cause: string(f.Cause), Detail: f.Why(), State: f.CheckState}
	if f.Cause == diagnosis.CheckFails {
		e.Why = string(f.CheckState) + ": " + f.Detail
	}
	return e
}

// Swept processes a background sweep with its findings. It adds events for expired maintenance and for raised or
// cleared health codes. It ignores codes that come and go from one sweep to the next, and does not clear the codes of an
// agent that is not online.
func (r *Recorder) Swept(nodes []awa.NodeStatus, findings []diagnosis.Finding) {
	byName := map[string]*awa.NodeStatus{}
	for i := range nodes {
		byName[nodes[i].Node.Key()] = &nodes[i]
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conditions == nil {
		return
	}
	now := r.log.clock()
	r.log.Add(r.maintenanceEvents(now)...) // expired maintenance; RecordEdits handles edits
	active := map[conditionKey]bool{}
	for _, f := range findings {
		key := conditionKey{f.Code, f.Name()}
		isCode := f.IsHealthCode() || f.Cause == diagnosis.CheckFails
		if isCode && !active[key] { // two unlisted agents have one key
			active[key] = true
			r.raise(key, f, byName[awa.NameKey(key.agent)], now)
		}
	}
	for key, c := range r.conditions {
		if active[key] {
			continue
		}
		n := byName[awa.NameKey(key.agent)]
		if n != nil && diagnosis.Undecided(n, key.code) {
			continue
		}
		switch {
		case !c.recorded: // it was active for only one sweep
			delete(r.conditions, key)
		case c.ended.IsZero(): // the next sweep confirms the end
			c.ended = now
		default:
			delete(r.conditions, key)
			e := awa.Event{At: c.ended, Kind: awa.EventCleared, Code: key.code, Node: key.agent, NodeID: idOf(n)}
			e.Lasted = awa.Seconds(max(0, c.ended.Sub(c.since)))
			r.log.Add(e)
		}
	}
}

// raise notes an active code, and adds an event if it has lasted two sweeps or its check has another state. n is the
// node that has the code, or nil. The caller holds r.mu.
func (r *Recorder) raise(key conditionKey, f diagnosis.Finding, n *awa.NodeStatus, now time.Time) {
	c := r.conditions[key]
	if c == nil {
		r.conditions[key] = &condition{since: now, state: f.CheckState}
		return
	}
	if !c.recorded || c.state != f.CheckState {
		e := Raised(f, now)
		e.NodeID = idOf(n)
		if !c.recorded {
			e.At = c.since
		}
		r.log.Add(e)
	}
	c.ended = time.Time{}
	c.recorded = true
	c.state = f.CheckState
}

// idOf returns the id of a node, or 0 for nil.
func idOf(n *awa.NodeStatus) uint64 {
	if n == nil {
		return 0
	}
	return n.Node.ID
}

// Stopped records that this agent is stopping.
func (r *Recorder) Stopped(why awa.StopReason) {
	own, ok := r.list.Agent(r.list.Meta().UID)
	if !ok {
		return
	}
	e := nodeEvent(awa.EventStopped, own, r.log.clock(), why.String())
	e.StopReason = why
	r.log.Add(e)
}
