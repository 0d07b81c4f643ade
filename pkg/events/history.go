package events

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// History finds what happens to the list and to the cluster's health, and keeps it beside
// what the sweeps find. Nothing is read from the disk while mu is held, since sweeps wait for
// it. It is safe for concurrent use.
type History struct {
	log  *Log
	list List

	mu         sync.Mutex
	state      uint64                   // of the list when it was compared last
	nodes      []awa.Node               // then, by id; shared with the store
	maintained map[uint64]time.Time     // since when a node was seen under maintenance, by id
	raised     map[conditionKey]*raised // nil before recall
}

// conditionKey is what a health code is of.
type conditionKey struct {
	code  awa.HealthCode
	agent string
}

// raised is a health code that holds, or did a moment ago.
type raised struct {
	since time.Time
	ended time.Time // since when it does not hold any more; zero while it does
	text  string
	told  bool // it is an event
}

// List is the node list.
type List interface {
	Meta() awa.Meta
	State() uint64
	Nodes() []awa.Node
	Agent(uid string) (awa.Node, bool)
	// Page returns some of the changes after a state.
	Page(since uint64, limit int) ([]awa.Change, error)
	// Wait returns when the list has a state, or ctx ends.
	Wait(ctx context.Context, state uint64) error
}

// NewHistory returns a History that adds its events to a Log.
func NewHistory(list List, log *Log) *History {
	return &History{log: log, list: list, maintained: map[uint64]time.Time{}}
}

// Begin adds the event that this agent watches again, and takes the list as it is: what
// happened to it before was not seen. It comes before the first sweep and the first change. name counts while
// this agent is not on the list.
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

// Run follows the list until ctx ends.
func (h *History) Run(ctx context.Context) error {
	h.recall()
	for {
		state := h.list.State()
		h.compare()
		if err := h.list.Wait(ctx, state+1); err != nil {
			return err
		}
	}
}

// recall finds the health codes that held when this agent was stopped, so that they are
// no news.
func (h *History) recall() {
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

// found is an event of the list, and the change that made it: 0 for none, or one that has to
// be searched.
type found struct {
	awa.Event
	change uint64
}

// compare finds what has changed in the list.
func (h *History) compare() {
	all, since := h.differences(h.log.clock())
	for _, f := range all {
		switch {
		case f.change > 0:
			f.By = h.editor(f.change-1, func(awa.Change) bool { return true })
		case f.Kind == awa.EventRemoved:
			f.By = h.editor(since, func(c awa.Change) bool {
				n, _, _, err := c.Node()
				return err == nil && c.Action == awa.Delete && n.ID == f.NodeID
			})
		}
		h.log.Add(f.Event)
	}
}

// editor says who made the first change after a state that is the one, "" when it is not
// found. It reads the disk, so nobody may wait for it.
func (h *History) editor(since uint64, isIt func(awa.Change) bool) string {
	page, err := h.list.Page(since, pageOfChanges)
	if err != nil {
		return ""
	}
	i := slices.IndexFunc(page, isIt)
	if i < 0 {
		return ""
	}
	_, by, _, _ := page[i].Node()
	return by
}

// pageOfChanges is how many changes are searched for who made one.
const pageOfChanges = 1000

// differences returns how the list differs from before, by node, and the state before. Both
// lists are by id, so that a walk along the two is enough, as often as the list changes.
func (h *History) differences(now time.Time) (all []found, since uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	old, list, since := h.nodes, h.list.Nodes(), h.state
	h.nodes, h.state = list, h.list.State()
	for i, j := 0, 0; i < len(old) || j < len(list); {
		switch {
		case j == len(list) || i < len(old) && old[i].ID < list[j].ID:
			all = append(all, found{nodeEvent(awa.EventRemoved, old[i], now, ""), 0})
			delete(h.maintained, old[i].ID)
			i++
		case i == len(old) || list[j].ID < old[i].ID:
			all = append(all, found{nodeEvent(awa.EventJoined, list[j], now, "at "+list[j].Addr()), list[j].Changed})
			j++
		default:
			i, j = i+1, j+1
		}
	}
	all = append(all, h.maintenance(now)...)
	slices.SortStableFunc(all, func(a, b found) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return all, since
}

// nodeEvent is an event of a node.
func nodeEvent(kind awa.EventKind, n awa.Node, now time.Time, why string) awa.Event {
	return awa.Event{At: now, Kind: kind, NodeID: n.ID, Node: n.Name, Why: why}
}

// maintenance finds the nodes whose maintenance began or ended. The caller holds h.mu.
func (h *History) maintenance(now time.Time) (all []found) {
	for i := range h.nodes {
		n := &h.nodes[i]
		since, was := h.maintained[n.ID]
		if n.Maintenance == "" && !was {
			continue
		}
		switch is := n.InMaintenance(now); {
		case is && !was:
			h.maintained[n.ID] = now
			all = append(all, found{nodeEvent(awa.EventMaintenance, *n, now, n.UntilAndWhy(n.Maintenance)), n.Changed})
		case !is && was:
			delete(h.maintained, n.ID)
			f := found{nodeEvent(awa.EventMaintenanceEnded, *n, now, "its time is over"), 0}
			if n.Maintenance == "" { // somebody ended it
				f.Why, f.change = "", n.Changed
			}
			f.Lasted = awa.Seconds(now.Sub(since))
			all = append(all, f)
		}
	}
	return all
}

// Swept takes in a background sweep: maintenance that is over, and health codes that begin
// or cease to hold. Codes that come and go from one sweep to the next are not listed as events.
// Those of an agent that is not online are not known to have ceased.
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
	for _, f := range h.maintenance(now) { // which are over: what is edited is found by compare
		h.log.Add(f.Event)
	}
	holds := map[conditionKey]bool{}
	for _, c := range conditions {
		key := conditionKey{c.Code, c.Agent}
		if holds[key] { // of two agents that are not on the list, say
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

// healthEvent is the event of a health code. The caller holds h.mu.
func (h *History) healthEvent(kind awa.EventKind, key conditionKey, at time.Time, why string) awa.Event {
	e := awa.Event{At: at, Kind: kind, Code: key.code, Node: key.agent, Why: why}
	i := slices.IndexFunc(h.nodes, func(n awa.Node) bool { return n.Key() == awa.NameKey(key.agent) })
	if key.agent != "" && i >= 0 {
		e.NodeID = h.nodes[i].ID
	}
	return e
}

// Stopped keeps that this agent itself is being stopped.
func (h *History) Stopped(why awa.StopReason) {
	own, ok := h.list.Agent(h.list.Meta().UID)
	if !ok {
		return
	}
	h.log.Add(awa.Event{At: h.log.clock(), Kind: awa.EventStopped, NodeID: own.ID, Node: own.Name, Why: why.String()})
}
