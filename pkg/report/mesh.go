package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// mesh describes which agents don't see which nodes, as reported by the agents that answered.
type mesh struct {
	Agents int       `json:"agents"`      // agents that reported what they see
	Nobody []string  `json:"nobody_sees"` // names of the nodes that none of them sees
	Rows   []meshRow `json:"rows"`

	// These are as in Matrix, and only meshWithPaths sets them.
	Paths   []objectMatrixPath `json:"paths,omitempty"`
	LeftOut int                `json:"paths_left_out,omitempty"`
	Missing []string           `json:"missing,omitempty"`
	Lines   []objectLine       `json:"lines,omitempty"`
}

// meshRow is a group of agents that miss the same nodes.
type meshRow struct {
	Agents []string `json:"agents"`
	Unseen []string `json:"do_not_see"` // the names of those nodes
}

// meshView is what one agent reported of the nodes.
type meshView struct {
	agent   string
	id      uint64
	unseen  map[uint64]bool // ids of the nodes that it does not see
	watched awa.WatchShare  // the nodes that it watches
	lastID  uint64          // the last id that its report covers
}

// sees reports whether the agent is known to see a node. It is false for the agent itself and for nodes that it doesn't
// watch. It can be called a quadratic number of times, so the costliest test comes last.
func (v *meshView) sees(id uint64) bool {
	return v.id != id && id <= v.lastID && v.watched.Has(id) && !v.unseen[id]
}

// meshViews returns the views that the agents reported, and the queried agent's own view.
func (r Result) meshViews() []*meshView {
	var all []*meshView
	agents := awa.CountAgents(r.all)
	var unwatched []uint64 // no agent sees these nodes, although none reports that
	for _, n := range r.all {
		if n.NotChecked() {
			unwatched = append(unwatched, n.Node.ID)
		}
	}
	for _, n := range r.all {
		if n.Verdict != awa.Online || n.Self == nil || n.Node.IsOutboundOnly() { // it need not reach the others
			continue
		}
		v := &meshView{agent: n.Node.Name, id: n.Node.ID, unseen: map[uint64]bool{}, lastID: awa.MaxNumber,
			watched: awa.WatchShareOf(n.Node.UID, agents)}
		unseen := n.Self.NotOnline()
		switch {
		case awa.NameKey(n.Node.Name) == awa.NameKey(r.Status.Agent):
			v.watched = awa.WatchShareOf("", 0) // all nodes, because it has just swept them
			for _, other := range r.all {
				if other.Verdict != awa.Online {
					v.unseen[other.Node.ID] = true
				}
			}
		case unseen == nil:
			continue
		default:
			if len(unseen) >= awa.MaxSees { // the report was cut off
				v.lastID = slices.Max(unseen)
			}
			for _, id := range unseen {
				v.unseen[id] = true
			}
		}
		for _, id := range unwatched {
			v.unseen[id] = true
		}
		all = append(all, v)
	}
	return all
}

// mesh computes the mesh of all nodes. That is slow if half of a long list is dead, so it is done on demand. A node
// that is not online and that no agent sees doesn't count as a difference.
func (r Result) mesh() mesh {
	views := r.meshViews()
	m := mesh{Agents: len(views), Nobody: []string{}, Rows: []meshRow{}}
	unseenNames := make([][]string, len(views)) // by view: the nodes that it misses and other views see
	missed := map[uint64][]int{}                // by node id: indexes of the views that miss it
	for i, v := range views {
		for id := range v.unseen {
			if id != v.id {
				missed[id] = append(missed[id], i)
			}
		}
	}
	for _, n := range r.all {
		missedBy := missed[n.Node.ID]
		if len(missedBy) == 0 {
			continue // avoids scanning all views
		}
		seesNode := func(v *meshView) bool { return v.sees(n.Node.ID) }
		if n.Verdict != awa.Online && !slices.ContainsFunc(views, seesNode) {
			m.Nobody = append(m.Nobody, n.Node.Name)
			continue
		}
		for _, i := range missedBy {
			unseenNames[i] = append(unseenNames[i], n.Node.Name)
		}
	}
	for i, v := range views {
		at := slices.IndexFunc(m.Rows, func(row meshRow) bool { return slices.Equal(row.Unseen, unseenNames[i]) })
		if at >= 0 {
			m.Rows[at].Agents = append(m.Rows[at].Agents, v.agent)
		} else if len(unseenNames[i]) > 0 {
			m.Rows = append(m.Rows, meshRow{[]string{v.agent}, unseenNames[i]})
		}
	}
	return m
}

// meshWidth is the widest line of the mesh, in bytes.
const meshWidth = 80

// Mesh writes which agents don't see which nodes, in lines of at most 80 characters: one line for the nodes that no
// agent sees, and one for each group of agents that miss the same other nodes. It needs no extra request, because each
// ping answer lists up to awa.MaxSees missed nodes.
//
//	Views of 3 agents: they disagree on some nodes
//	n1 does not see n3
//	n3 does not see n1
func Mesh(w io.Writer, r Result, _ Options) error {
	if r.Status == nil {
		return nil
	}
	m := r.mesh()
	how := "they agree on all nodes"
	if len(m.Rows) > 0 {
		how = "they disagree on some nodes"
	}
	lines := []string{"Views of " + words.Count(m.Agents, "agent") + ": " + how}
	if len(m.Nobody) > 0 {
		const head = "no agent sees "
		lines = append(lines, head+joinNames(m.Nobody, meshWidth-len(head)))
	}
	for _, row := range m.Rows {
		verb := " does not see "
		if len(row.Agents) > 1 {
			verb = " do not see "
		}
		agents := joinNames(row.Agents, meshWidth/2-len(verb))
		lines = append(lines, agents+verb+joinNames(row.Unseen, meshWidth-len(agents)-len(verb)))
	}
	return writeLines(w, lines)
}

// Differs reports whether the agents that answered disagree about any node.
func (r Result) Differs() bool { return len(r.mesh().Rows) > 0 }

// splitMesh returns a remark if some nodes see each other, but only the queried agent sees them from outside. It
// returns none for broken or accepted paths, and none for long lists, because no agent watches all their nodes.
func (r Result) splitMesh() []string {
	if len(r.all) > awa.WatchAllMost || len(r.Status.Nodes) < len(r.all) || r.named {
		return nil
	}
	m := r.mesh()
	for _, group := range m.Rows {
		others := m.Agents - 1 - len(group.Agents)
		mirrors := func(row meshRow) bool {
			return len(row.Agents) == others && slices.Equal(row.Unseen, group.Agents) &&
				slices.Equal(row.Agents, group.Unseen)
		}
		if others <= len(group.Agents) || !slices.ContainsFunc(m.Rows, mirrors) {
			continue
		}
		nodes := filter(r.all, func(n awa.NodeStatus) bool { return slices.Contains(group.Agents, n.Node.Name) })
		isExplained := func(n awa.NodeStatus) bool { return len(n.BrokenPaths)+len(n.Node.ClosedPaths()) > 0 }
		if slices.ContainsFunc(nodes, isExplained) {
			return nil
		}
		label := diagnosis.CommonLabel(each(nodes, func(n awa.NodeStatus) awa.Node { return n.Node }), r.all)
		who := cmp.Or(label, namesText(nodes, maxNames))
		if len(nodes) == 1 {
			return []string{who + " is cut off: only " + r.queriedAgent() + " sees it"}
		}
		subject := who + " are cut off: these"
		if label != "" {
			subject = who + " is cut off: its"
		}
		return []string{fmt.Sprintf("%s %d nodes see each other, of the others only %s sees them",
			subject, len(nodes), r.queriedAgent())}
	}
	return nil
}
