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
}

// meshRow is some agents that don't see the same nodes.
type meshRow struct {
	Agents []string `json:"agents"`
	Blind  []string `json:"do_not_see"` // the names of those nodes
}

// meshView is what one agent reported of the nodes.
type meshView struct {
	agent string
	id    uint64
	not   map[uint64]bool // ids of the nodes that it does not see
	looks awa.WatchShare  // the nodes that it looks at
	until uint64          // the last id that its report covers
}

// sees reports whether the agent is known to see a node. It is false for the agent itself and for nodes that it doesn't
// watch. It can be called a quadratic number of times, so the costliest test comes last.
func (v *meshView) sees(id uint64) bool {
	return v.id != id && id <= v.until && v.looks.Has(id) && !v.not[id]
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
		if n.Verdict != awa.Online || n.Self == nil {
			continue
		}
		v := &meshView{agent: n.Node.Name, id: n.Node.ID, not: map[uint64]bool{}, until: awa.MaxNumber,
			looks: awa.WatchShareOf(n.Node.UID, agents)}
		sees := n.Self.Sees
		switch {
		case awa.NameKey(n.Node.Name) == awa.NameKey(r.Status.Agent):
			v.looks = awa.WatchShareOf("", 0) // all nodes, because it has just swept them
			for _, other := range r.all {
				if other.Verdict != awa.Online {
					v.not[other.Node.ID] = true
				}
			}
		case sees == nil:
			continue
		case len(sees) >= awa.MaxSees:
			v.until = slices.Max(sees)
			fallthrough
		default:
			for _, id := range sees {
				v.not[id] = true
			}
		}
		for _, id := range unwatched {
			v.not[id] = true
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
	blind := make([][]string, len(views)) // what each does not see, though others do
	missed := map[uint64][]int{}          // by node id: indexes of the views that miss it
	for i, v := range views {
		for id := range v.not {
			if id != v.id {
				missed[id] = append(missed[id], i)
			}
		}
	}
	for _, n := range r.all {
		not := missed[n.Node.ID]
		if len(not) == 0 {
			continue // avoids scanning all views
		}
		if n.Verdict != awa.Online && !slices.ContainsFunc(views, func(v *meshView) bool { return v.sees(n.Node.ID) }) {
			m.Nobody = append(m.Nobody, n.Node.Name)
			continue
		}
		for _, i := range not {
			blind[i] = append(blind[i], n.Node.Name)
		}
	}
	for i, v := range views {
		if at := slices.IndexFunc(m.Rows, func(row meshRow) bool { return slices.Equal(row.Blind, blind[i]) }); at >= 0 {
			m.Rows[at].Agents = append(m.Rows[at].Agents, v.agent)
		} else if len(blind[i]) > 0 {
			m.Rows = append(m.Rows, meshRow{[]string{v.agent}, blind[i]})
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
//	Views of 3 agents: they do not see all nodes alike
//	n1 does not see n3
//	n3 does not see n1
func Mesh(w io.Writer, r Result, _ Options) error {
	if r.Status == nil {
		return nil
	}
	m := r.mesh()
	how := "they see all nodes alike"
	if len(m.Rows) > 0 {
		how = "they do not see all nodes alike"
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
		lines = append(lines, agents+verb+joinNames(row.Blind, meshWidth-len(agents)-len(verb)))
	}
	return writeLines(w, lines)
}

// Differs reports whether the agents that answered disagree about any node.
func (r Result) Differs() bool { return len(r.mesh().Rows) > 0 }

// splitMesh returns a remark if some nodes see each other, but only the queried agent sees them from outside. It
// returns none for long lists, because no agent watches all their nodes.
func (r Result) splitMesh() []string {
	if len(r.all) > awa.WatchAllMost || len(r.Status.Nodes) < len(r.all) || r.named {
		return nil
	}
	m := r.mesh()
	for _, group := range m.Rows {
		others := m.Agents - 1 - len(group.Agents)
		mirrors := func(row meshRow) bool {
			return len(row.Agents) == others && slices.Equal(row.Blind, group.Agents) &&
				slices.Equal(row.Agents, group.Blind)
		}
		if others <= len(group.Agents) || !slices.ContainsFunc(m.Rows, mirrors) {
			continue
		}
		nodes := filter(r.all, func(n awa.NodeStatus) bool { return slices.Contains(group.Agents, n.Node.Name) })
		label := diagnosis.CommonLabel(each(nodes, func(n awa.NodeStatus) awa.Node { return n.Node }), r.all)
		who := cmp.Or(label, namesText(nodes, maxNames))
		if len(nodes) == 1 {
			return []string{who + " is cut off: only " + r.asked() + " sees it"}
		}
		return []string{fmt.Sprintf("%s is cut off: its %d nodes see each other, of the others only %s sees them",
			who, len(nodes), r.asked())}
	}
	return nil
}
