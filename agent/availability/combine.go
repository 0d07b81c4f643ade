package availability

import (
	"iter"
	"math"
	"slices"
	"sort"

	"are-we-alive/pkg/awa"
)

// Records are the records for one report. The zero value has none. It is not safe for concurrent use.
type Records struct {
	witnesses []witness                  // the oldest agent first
	own       map[uint64]*awa.NodeRecord // what each agent has recorded of its own node, by id
}

// witness is an agent's record of all nodes.
type witness struct {
	id    uint64
	nodes map[uint64]*awa.NodeRecord // by id
	// index is its position among the witnesses, and contacts has the last result of reached for each of them.
	index    int
	contacts []contact
}

// contact says whether one witness recorded another as up between two times.
type contact struct {
	from, to int64
	isUp     bool
}

// Add adds an agent's record of all nodes.
func (r *Records) Add(record awa.Record) {
	w := witness{id: record.AgentID, nodes: make(map[uint64]*awa.NodeRecord, len(record.Nodes))}
	for i := range record.Nodes {
		w.nodes[record.Nodes[i].ID] = &record.Nodes[i]
	}
	at := sort.Search(len(r.witnesses), func(i int) bool { return r.witnesses[i].id > w.id })
	r.witnesses = slices.Insert(r.witnesses, at, w)
	for i := range r.witnesses {
		r.witnesses[i].index = i
		r.witnesses[i].contacts = make([]contact, len(r.witnesses))
	}
	r.addOwn(record)
}

// addOwn adds only what an agent has recorded of its own node.
func (r *Records) addOwn(record awa.Record) {
	if r.own == nil {
		r.own = map[uint64]*awa.NodeRecord{}
	}
	if i := slices.IndexFunc(record.Nodes, func(n awa.NodeRecord) bool { return n.ID == record.AgentID }); i >= 0 {
		r.own[record.AgentID] = &record.Nodes[i]
	}
}

// span is a time in which no record of a node changes.
type span struct {
	from, to int64
	// witnessed is what the witnesses agree on, and own is what the node's own agent says.
	witnessed, own awa.RecordStep
}

// step returns what counts.
func (s span) step() awa.RecordStep {
	if s.witnessed.State == awa.NotRecorded {
		return s.own
	}
	return s.witnessed
}

// never is later than any step.
const never = math.MaxInt64

// cursor reads the steps of one record of a node, from the past to the present.
type cursor struct {
	by *witness // nil for the node's own record
	awa.RecordStep
	rest []awa.RecordStep
}

// seek moves to a time, and returns when the next step is.
func (c *cursor) seek(at int64) (next int64) {
	for len(c.rest) > 0 && c.rest[0].At <= at {
		c.RecordStep = c.rest[0]
		c.rest = c.rest[1:]
	}
	if len(c.rest) == 0 {
		return never
	}
	return c.rest[0].At
}

// spans yields the spans of a node in their order, until the last step of any record.
func (r *Records) spans(id uint64) iter.Seq[span] {
	return func(yield func(span) bool) {
		var own cursor
		if n := r.own[id]; n != nil {
			own.rest = n.Steps
		}
		var others []cursor
		for i := range r.witnesses {
			if w := &r.witnesses[i]; w.id != id && w.nodes[id] != nil {
				others = append(others, cursor{by: w, rest: w.nodes[id].Steps})
			}
		}
		// Two witnesses with different clocks are a tie at each outage, which must count neither twice nor not at all.
		arbiter := &own
		if r.own[id] == nil && len(others) > 0 {
			arbiter = withMostDowntime(others)
		}
		for at := int64(0); ; {
			to := own.seek(at)
			for i := range others {
				to = min(to, others[i].seek(at))
			}
			if to == never || !yield(span{at, to, decide(others, arbiter.State, at), own.RecordStep}) {
				return
			}
			at = to
		}
	}
}

func withMostDowntime(all []cursor) *cursor {
	most, longest := 0, int64(0)
	for i, c := range all {
		var down int64
		for j := 1; j < len(c.rest); j++ {
			if s := c.rest[j-1]; s.State == awa.RecordedPlanned || s.State == awa.RecordedUnplanned {
				down += c.rest[j].At - s.At
			}
		}
		if down > longest {
			most, longest = i, down
		}
	}
	return &all[most]
}

// decide returns what the witnesses of a node agree on at a time. A tie counts as down, unless the arbiter has it up.
func decide(witnesses []cursor, arbiter awa.RecordState, at int64) awa.RecordStep {
	var votes [awa.RecordedCutOff + 1]int
	flapping := awa.RecordStep{State: awa.RecordedUnmeasured}
	for i := range witnesses {
		c := &witnesses[i]
		if c.State == awa.NotRecorded || (c.State != awa.RecordedUp && wasCutOffFromUp(c.by, witnesses, at)) {
			continue
		}
		votes[c.State]++
		if c.State == awa.RecordedFlapping && votes[c.State] == 1 {
			flapping = c.RecordStep
		}
	}
	up := votes[awa.RecordedUp]
	down := votes[awa.RecordedPlanned] + votes[awa.RecordedUnplanned]
	flaps := votes[awa.RecordedFlapping] + votes[awa.RecordedUnmeasured]
	switch most := max(up, down, flaps, votes[awa.RecordedMaintenance]); {
	case most == 0:
		return awa.RecordStep{}
	case flaps == most:
		return flapping
	case up == most && (down < up || arbiter == awa.RecordedUp):
		return awa.RecordStep{State: awa.RecordedUp}
	case down < most:
		return awa.RecordStep{State: awa.RecordedMaintenance}
	case votes[awa.RecordedPlanned] > 0:
		return awa.RecordStep{State: awa.RecordedPlanned}
	}
	return awa.RecordStep{State: awa.RecordedUnplanned}
}

// wasCutOffFromUp reports whether w was cut off from a witness that recorded the node as up. Both records must show the
// cut, because an agent with a wrong clock can claim to have seen the others while it was switched off.
func wasCutOffFromUp(w *witness, witnesses []cursor, at int64) bool {
	for i := range witnesses {
		if c := &witnesses[i]; c.State == awa.RecordedUp && !w.reached(c.by, at) && !c.by.reached(w, at) {
			return true
		}
	}
	return false
}

// reached reports whether w recorded other as up at the given time.
func (w *witness) reached(other *witness, at int64) bool {
	c := &w.contacts[other.index]
	if c.from <= at && at < c.to {
		return c.isUp
	}
	var steps []awa.RecordStep
	if n := w.nodes[other.id]; n != nil {
		steps = n.Steps
	}
	*c = contact{to: never}
	next := sort.Search(len(steps), func(i int) bool { return steps[i].At > at })
	if next > 0 {
		c.from = steps[next-1].At
		c.isUp = steps[next-1].State == awa.RecordedUp
	}
	if next < len(steps) {
		c.to = steps[next].At
	}
	return c.isUp
}
