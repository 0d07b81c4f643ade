package events

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// History detects changes of the list and of the cluster's health, and adds them to a Log. It never reads the disk
// while holding mu, because sweeps wait for mu. It is safe for concurrent use.
type History struct {
	log  *Log
	list List

	mu         sync.Mutex
	state      uint64                   // of the list at the last comparison
	nodes      []awa.Node               // at that state, sorted by id; shared with the store
	maintained map[uint64]time.Time     // when each maintenance was first seen, by node id
	raised     map[conditionKey]*raised // nil before Recall
}

// conditionKey identifies a health code and the agent that it affects.
type conditionKey struct {
	code  awa.HealthCode
	agent string
}

// raised is a health code that is active or just was.
type raised struct {
	since time.Time
	ended time.Time      // zero while it is active
	state awa.CheckState // of a local check
	told  bool           // an EventRaised was added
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

// NewHistory returns a History that adds its events to a Log.
func NewHistory(list List, log *Log) *History {
	return &History{log: log, list: list, maintained: map[uint64]time.Time{}}
}

// Begin adds an awa.EventWatching and takes the current list as the baseline, so earlier changes yield no events.
// Call it before the first sweep and the first change. name is used if this agent is not on the list.
func (h *History) Begin(name string) {
	h.mu.Lock()
	h.nodes, h.state = h.list.Nodes(), h.list.State()
	now := h.log.clock()
	for _, n := range h.nodes {
		if n.InMaintenance(now) {
			h.maintained[n.ID] = now
		}
	}
	h.mu.Unlock()
	own, _ := h.list.Agent(h.list.Meta().UID)
	if own.Name == "" {
		own.Name = name
	}
	h.log.Begin(own)
}

// Recall loads the health codes that were active when this agent stopped, so that they are not raised again. Swept
// does nothing before that.
func (h *History) Recall() {
	before := map[conditionKey]*raised{}
	err := h.log.Each(time.Time{}, func(e awa.Event) {
		key := conditionKey{e.Code, e.Node}
		switch e.Kind {
		case awa.EventRaised:
			before[key] = &raised{since: e.At, state: e.CheckState(), told: true}
		case awa.EventCleared:
			delete(before, key)
		}
	})
	if err != nil {
		h.log.log.Warn("the events can't be read", "error", err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.raised = before
}

// Compare adds events for the list's changes since the last call.
func (h *History) Compare() {
	all, since := h.differences(h.log.clock())
	if len(all) == 0 {
		return
	}
	authors := h.authors(since)
	for i, e := range all {
		if e.Why != expired {
			all[i].By = authors[e.NodeID]
		}
	}
	h.log.Add(all...)
}

// authors returns who last changed each node after state since, by node id, as far as that can be read. It reads
// the disk, so the caller must not hold h.mu.
func (h *History) authors(since uint64) map[uint64]string {
	all := map[uint64]string{}
	for state := h.list.State(); since < state; {
		page, err := h.list.Page(since, int(state-since))
		if err != nil || len(page) == 0 {
			break
		}
		for _, c := range page {
			n, by, _, _ := c.Node() // the list has checked it
			all[n.ID], since = by, c.ID
		}
	}
	return all
}

// differences returns the list's events since the last call, sorted by node, and the previous state. Both lists are
// sorted by id, so one linear pass is enough even if the list changes often.
func (h *History) differences(now time.Time) (all []awa.Event, since uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	old, since := h.nodes, h.state
	h.state = h.list.State() // first, so that the next call finds a change made in between
	list := h.list.Nodes()
	h.nodes = list
	for i, j := 0, 0; i < len(old) || j < len(list); {
		switch {
		case j == len(list) || i < len(old) && old[i].ID < list[j].ID:
			all = append(all, nodeEvent(awa.EventRemoved, old[i], now, ""))
			delete(h.maintained, old[i].ID)
			i++
		case i == len(old) || list[j].ID < old[i].ID:
			all = append(all, nodeEvent(awa.EventJoined, list[j], now, "at "+list[j].ShownAddr()))
			j++
		default:
			i, j = i+1, j+1
		}
	}
	all = append(all, h.maintenance(now)...)
	slices.SortStableFunc(all, func(a, b awa.Event) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return all, since
}

// nodeEvent returns an event about n.
func nodeEvent(kind awa.EventKind, n awa.Node, now time.Time, why string) awa.Event {
	return awa.Event{At: now, Kind: kind, NodeID: n.ID, Node: n.Name, Why: why}
}

// expired is the cause of a maintenance that ended without an edit.
const expired = "its time is over"

// maintenance finds the nodes whose maintenance began or ended. The caller holds h.mu.
func (h *History) maintenance(now time.Time) (all []awa.Event) {
	for i := range h.nodes {
		n := &h.nodes[i]
		since, was := h.maintained[n.ID]
		if n.Maintenance == "" && !was {
			continue
		}
		switch is := n.InMaintenance(now); {
		case is && !was:
			h.maintained[n.ID] = now
			all = append(all, nodeEvent(awa.EventMaintenance, *n, now, n.UntilAndWhy(n.Maintenance)))
		case !is && was:
			delete(h.maintained, n.ID)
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
func (h *History) Swept(nodes []awa.NodeStatus, findings []diagnosis.Finding) {
	byName := map[string]*awa.NodeStatus{}
	for i := range nodes {
		byName[nodes[i].Node.Key()] = &nodes[i]
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.raised == nil {
		return
	}
	now := h.log.clock()
	h.log.Add(h.maintenance(now)...) // expired maintenance; Compare handles edits
	active := map[conditionKey]bool{}
	for _, f := range findings {
		key := conditionKey{f.Code, f.Name()}
		isCode := f.Cause == diagnosis.Cause(f.Code) || f.Cause == diagnosis.CheckFails
		if isCode && !active[key] { // two unlisted agents have one key
			active[key] = true
			h.raise(key, f, byName[awa.NameKey(key.agent)], now)
		}
	}
	for key, r := range h.raised {
		switch n := byName[awa.NameKey(key.agent)]; {
		case active[key], n != nil && diagnosis.Undecided(n, key.code):
		case !r.told:
			delete(h.raised, key)
		case r.ended.IsZero():
			r.ended = now
		default:
			delete(h.raised, key)
			e := awa.Event{At: r.ended, Kind: awa.EventCleared, Code: key.code, Node: key.agent, NodeID: idOf(n)}
			e.Lasted = awa.Seconds(max(0, r.ended.Sub(r.since)))
			h.log.Add(e)
		}
	}
}

// raise notes an active code, and adds an event if it has lasted two sweeps or its check has another state. n is the
// node that has the code, or nil. The caller holds h.mu.
func (h *History) raise(key conditionKey, f diagnosis.Finding, n *awa.NodeStatus, now time.Time) {
	r := h.raised[key]
	if r == nil {
		h.raised[key] = &raised{since: now, state: f.CheckState}
		return
	}
	if !r.told || r.state != f.CheckState {
		e := Raised(f, now)
		e.NodeID = idOf(n)
		if !r.told {
			e.At = r.since
		}
		h.log.Add(e)
	}
	r.ended, r.told, r.state = time.Time{}, true, f.CheckState
}

// idOf returns the id of a node, or 0 for nil.
func idOf(n *awa.NodeStatus) uint64 {
	if n == nil {
		return 0
	}
	return n.Node.ID
}

// Stopped records that this agent is stopping.
func (h *History) Stopped(why awa.StopReason) {
	own, ok := h.list.Agent(h.list.Meta().UID)
	if !ok {
		return
	}
	h.log.Add(awa.Event{At: h.log.clock(), Kind: awa.EventStopped, NodeID: own.ID, Node: own.Name, Why: why.String()})
}
