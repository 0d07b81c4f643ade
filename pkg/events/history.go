package events

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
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
	ended time.Time // zero while it is active
	text  string
	told  bool // an EventRaised was added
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
			before[key] = &raised{since: e.At, text: e.Why, told: true}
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
			all = append(all, nodeEvent(awa.EventJoined, list[j], now, "at "+list[j].Addr()))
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

// Swept processes a background sweep. It adds events for expired maintenance and for raised or cleared health
// codes. It ignores codes that come and go from one sweep to the next, and does not clear the codes of an agent
// that is not online.
func (h *History) Swept(nodes []awa.NodeStatus, conditions []awa.Condition) {
	byName := map[string]*awa.NodeStatus{}
	conditions = slices.Clip(conditions)
	for i := range nodes {
		byName[nodes[i].Node.Key()] = &nodes[i]
		for _, e := range failing(&nodes[i], time.Time{}) {
			conditions = append(conditions, awa.Condition{Code: e.Code, Agent: e.Node, Text: e.Why})
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.raised == nil {
		return
	}
	now := h.log.clock()
	h.log.Add(h.maintenance(now)...) // expired maintenance; Compare handles edits
	holds := map[conditionKey]bool{}
	for _, c := range conditions {
		key := conditionKey{c.Code, c.Agent}
		if holds[key] { // for example, two unlisted agents
			continue
		}
		holds[key] = true
		r := h.raised[key]
		if r == nil {
			h.raised[key] = &raised{since: now, text: c.Text}
			continue
		}
		r.ended = time.Time{}
		if !r.told {
			r.told = true
			h.log.Add(h.healthEvent(awa.EventRaised, key, r.since, c.Text))
		} else if checkState(c.Code, c.Text) != checkState(c.Code, r.text) {
			h.log.Add(h.healthEvent(awa.EventRaised, key, now, c.Text))
		}
		r.text = c.Text
	}
	for key, r := range h.raised {
		switch {
		case holds[key], undecided(byName[awa.NameKey(key.agent)], key.code):
		case !r.told:
			delete(h.raised, key)
		case r.ended.IsZero():
			r.ended = now
		default:
			delete(h.raised, key)
			e := h.healthEvent(awa.EventCleared, key, r.ended, "")
			e.Lasted = awa.Seconds(max(0, r.ended.Sub(r.since)))
			h.log.Add(e)
		}
	}
}

// healthEvent returns an event about a health code. The caller holds h.mu.
func (h *History) healthEvent(kind awa.EventKind, key conditionKey, at time.Time, why string) awa.Event {
	e := awa.Event{At: at, Kind: kind, Code: key.code, Node: key.agent, Why: why}
	i := slices.IndexFunc(h.nodes, func(n awa.Node) bool { return n.Key() == awa.NameKey(key.agent) })
	if key.agent != "" && i >= 0 {
		e.NodeID = h.nodes[i].ID
	}
	return e
}

// Stopped records that this agent is stopping.
func (h *History) Stopped(why awa.StopReason) {
	own, ok := h.list.Agent(h.list.Meta().UID)
	if !ok {
		return
	}
	h.log.Add(awa.Event{At: h.log.clock(), Kind: awa.EventStopped, NodeID: own.ID, Node: own.Name, Why: why.String()})
}
