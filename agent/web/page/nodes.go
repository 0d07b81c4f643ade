package page

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// Node is a row of the table, and a tile of the map.
type Node struct {
	Name   string
	State  State
	Status string // "Offline"
	Since  string // "4 min"
	Note   string // details that no card covers, or ""
	RTT    string
	Addr   string
	Labels map[string]string
	URL    string // its own page, "" when there is none
	Spans  []awa.Span
	// Maintenance has the node's maintenance spans in the last Day.
	Maintenance []awa.Span
}

// Node counts at which the layout changes.
const (
	maxFullTable   = 50   // up to this many, the table lists all nodes
	minMapNodes    = 21   // minimum for showing the map
	maxLargeTiles  = 400  // above this, the map's tiles are small
	maxProblemRows = 20   // row limit when only problems are listed
	MaxRows        = 1000 // row limit in any case
)

// table is the node table.
type table struct {
	Title  string
	Rows   []row
	Rest   int    // how many are not shown
	Switch string // the text of the link that shows all or few, "" for none
	Hours  []string
	// RTT and Labels report whether any row needs that column.
	RTT, Labels bool
}

// row is a node with its uptime strip.
type row struct {
	Node
	strip
}

// LabelText returns the labels of the node: "rack=r1, role=web".
func (n Node) LabelText() string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(n.Labels)) {
		all = append(all, key+"="+n.Labels[key])
	}
	return strings.Join(all, ", ")
}

// newTable returns the table with the problems first. Otherwise it keeps the order of d.Nodes.
func newTable(d Data) table {
	rank := map[State]int{Down: 0, Degraded: 1, InMaintenance: 2, Up: 3}
	nodes := slices.Clone(d.Nodes)
	slices.SortStableFunc(nodes, func(a, b Node) int { return cmp.Compare(rank[a.State], rank[b.State]) })
	t := table{Title: "All nodes"}
	limit := MaxRows
	if len(nodes) > maxFullTable {
		t.Switch = "list only problems"
		if !d.ShowAll {
			t.Title = "Nodes with a problem"
			t.Switch = fmt.Sprintf("list all %d", len(nodes))
			limit = maxProblemRows
			nodes = slices.DeleteFunc(nodes, func(n Node) bool { return n.State == Up })
		}
	}
	t.Rest = max(0, len(nodes)-limit)
	for _, n := range nodes[:len(nodes)-t.Rest] {
		t.Rows = append(t.Rows, row{n, newStrip(d.Now, n)})
		t.RTT = t.RTT || n.RTT != ""
		t.Labels = t.Labels || len(n.Labels) > 0
	}
	for ago := Day; ago > 0; ago -= Day / 4 {
		t.Hours = append(t.Hours, d.Now.Add(-ago).Format("15:04"))
	}
	return t
}

// grid is the map, which shows every node as a tile.
type grid struct {
	By    string // the label that groups the nodes into lines, or ""
	Small bool
	Lines []line
}

// Long reports whether any line has a long name.
func (g *grid) Long() bool {
	return slices.ContainsFunc(g.Lines, func(l line) bool { return len(l.Name) > 5 })
}

// Troubled reports whether a line has a problem.
func (g *grid) Troubled() bool {
	return slices.ContainsFunc(g.Lines, func(l line) bool { return len(l.bad) > 0 })
}

// line is the group of tiles with the same label value.
type line struct {
	Name  string
	Nodes []Node
	bad   []Node // those that are Down or Degraded
}

// Worst returns the worst problem state in the line, or Up.
func (l line) Worst() State {
	switch {
	case len(l.bad) == 0:
		return Up
	case slices.ContainsFunc(l.bad, func(n Node) bool { return n.State == Down }):
		return Down
	}
	return Degraded
}

// Count summarizes the problems of a line that has some, such as "12 offline".
func (l line) Count() string {
	status := l.bad[0].Status
	isMixed := slices.ContainsFunc(l.bad, func(n Node) bool { return n.Status != status })
	switch {
	case status != "Online" && !isMixed:
		return fmt.Sprintf("%d %s", len(l.bad), strings.ToLower(status))
	case len(l.bad) == 1:
		return "1 problem"
	}
	return fmt.Sprintf("%d problems", len(l.bad))
}

// newMap returns the map, or nil if there are few nodes or the reader chose the full list. A node's position does
// not depend on its state.
func newMap(d Data) *grid {
	if len(d.Nodes) < minMapNodes || d.ShowAll {
		return nil
	}
	g := &grid{By: groupingLabel(d.Nodes), Small: len(d.Nodes) > maxLargeTiles}
	lines := map[string][]Node{}
	for _, n := range d.Nodes {
		lines[n.Labels[g.By]] = append(lines[n.Labels[g.By]], n)
	}
	for _, name := range slices.SortedFunc(maps.Keys(lines), report.CompareNames) {
		isHealthy := func(n Node) bool { return n.State != Down && n.State != Degraded }
		g.Lines = append(g.Lines, line{name, lines[name], slices.DeleteFunc(slices.Clone(lines[name]), isHealthy)})
	}
	if last := len(g.Lines) - 1; last > 0 && g.Lines[0].Name == "" { // move the nodes without the label to the end
		g.Lines = append(g.Lines[1:], g.Lines[0])
		g.Lines[last].Name = "others"
	}
	return g
}

// groupingLabel returns the best label for grouping nodes into lines, or "". Nearly all nodes must have the label, and its
// number of values should be close to the square root of the node count.
func groupingLabel(nodes []Node) string {
	nodesWith := map[string]int{} // by label
	values := map[string]map[string]bool{}
	for _, n := range nodes {
		for key, value := range n.Labels {
			if values[key] == nil {
				values[key] = map[string]bool{}
			}
			nodesWith[key]++
			values[key][value] = true
		}
	}
	var best string
	var bestDistance float64
	for _, key := range slices.Sorted(maps.Keys(values)) {
		lines := len(values[key])
		distance := math.Abs(math.Log(float64(lines*lines) / float64(len(nodes))))
		if lines < 2 || lines > len(nodes)/2 || nodesWith[key] < len(nodes)*9/10 {
			continue
		}
		if best == "" || distance < bestDistance {
			best = key
			bestDistance = distance
		}
	}
	return best
}
