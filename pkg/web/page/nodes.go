package page

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// State is how a node is: its class, "" of one that is as it should be.
type State string

// The states, the worst first.
const (
	Off  State = "off" // it is dead
	Cut  State = "cut" // it lives, and has a problem
	Rest State = "mnt" // it is under maintenance
	Up   State = ""
)

// Node is a row of the table, and a tile of the map.
type Node struct {
	Name   string
	State  State
	Status string // "Offline"
	Since  string // "4 min"
	Note   string // what no Cause says, "" for nothing
	RTT    string
	Addr   string
	Labels map[string]string
	URL    string // its own page, "" when there is none
	Spans  []awa.Span
	// Planned are the spans of the last Day in which it was under maintenance.
	Planned []awa.Span
}

// The numbers of nodes at which the page changes.
const (
	allShown  = 50   // up to so many all stand in the table
	mapFrom   = 21   // from so many on there is a map
	smallFrom = 400  // from so many on its tiles are small
	problems  = 20   // that the table has of more nodes, unless the reader wants to see all
	MaxRows   = 1000 // of a table in any case
)

// table is the nodes that stand in rows.
type table struct {
	Title  string
	Rows   []row
	Rest   int    // how many are not shown
	Switch string // the text of the link that shows all or few, "" for none
	Hours  []string
	// Of columns that no row needs there are none.
	RTT, Labels bool
}

// row is a node with what is drawn of it.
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

// newTable has the problems first, and otherwise the order of the nodes.
func newTable(d Data) table {
	rank := map[State]int{Off: 0, Cut: 1, Rest: 2, Up: 3}
	nodes := slices.Clone(d.Nodes)
	slices.SortStableFunc(nodes, func(a, b Node) int { return cmp.Compare(rank[a.State], rank[b.State]) })
	t, most := table{Title: "All nodes"}, MaxRows
	if len(nodes) > allShown {
		t.Switch = "list only problems"
		if !d.All {
			t.Title, t.Switch, most = "Nodes with a problem", fmt.Sprintf("list all %d", len(nodes)), problems
			nodes = slices.DeleteFunc(nodes, func(n Node) bool { return n.State == Up })
		}
	}
	t.Rest = max(0, len(nodes)-most)
	for _, n := range nodes[:len(nodes)-t.Rest] {
		t.Rows = append(t.Rows, row{n, newStrip(d.Now, n)})
		t.RTT, t.Labels = t.RTT || n.RTT != "", t.Labels || len(n.Labels) > 0
	}
	for ago := Day; ago > 0; ago -= Day / 4 {
		t.Hours = append(t.Hours, d.Now.Add(-ago).Format("15:04"))
	}
	return t
}

// grid is all nodes as tiles.
type grid struct {
	By    string // the label that splits them, "" for none
	Small bool
	Lines []line
}

// Long reports whether the names of the lines need much room.
func (g *grid) Long() bool {
	return slices.ContainsFunc(g.Lines, func(l line) bool { return len(l.Name) > 5 })
}

// Troubled reports whether a line has a problem.
func (g *grid) Troubled() bool {
	return slices.ContainsFunc(g.Lines, func(l line) bool { return l.Bad > 0 })
}

// line is the tiles of the nodes that have one value of the label.
type line struct {
	Name  string
	Nodes []Node
	Bad   int
}

// Worst is the class of the line.
func (l line) Worst() State {
	worst := Up
	for _, n := range l.Nodes {
		if n.State == Off || n.State == Cut && worst != Off {
			worst = n.State
		}
	}
	return worst
}

// Count says how many of the line are a problem: "12 offline".
func (l line) Count() string {
	what := ""
	for _, n := range l.Nodes {
		switch {
		case n.State != Off && n.State != Cut:
		case what == "":
			what = strings.ToLower(n.Status)
		case what != strings.ToLower(n.Status):
			what = "online"
		}
	}
	switch {
	case what != "online":
		return fmt.Sprintf("%d %s", l.Bad, what)
	case l.Bad == 1:
		return "1 problem"
	}
	return fmt.Sprintf("%d problems", l.Bad)
}

// newMap draws a map of many nodes, unless the reader wants to see the list of all. A node keeps its place, whatever its
// state is.
func newMap(d Data) *grid {
	if len(d.Nodes) < mapFrom || d.All {
		return nil
	}
	g := &grid{By: splits(d.Nodes), Small: len(d.Nodes) > smallFrom}
	lines := map[string]*line{}
	for _, n := range d.Nodes {
		name := n.Labels[g.By]
		if lines[name] == nil {
			lines[name] = &line{Name: name}
		}
		l := lines[name]
		if l.Nodes = append(l.Nodes, n); n.State == Off || n.State == Cut {
			l.Bad++
		}
	}
	for _, name := range slices.SortedFunc(maps.Keys(lines), natural) {
		g.Lines = append(g.Lines, *lines[name])
	}
	if last := len(g.Lines) - 1; last > 0 && g.Lines[0].Name == "" { // those without the label
		g.Lines = append(g.Lines[1:], g.Lines[0])
		g.Lines[last].Name = "others"
	}
	return g
}

// natural compares words so that r2 comes before r10.
func natural(a, b string) int {
	stemA, stemB := strings.TrimRight(a, "0123456789"), strings.TrimRight(b, "0123456789")
	if stemA == stemB {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	}
	return cmp.Compare(stemA, stemB)
}

// splits returns the label that splits nodes best into lines of a readable length, "" for none: nearly all have it, and
// its lines come closest to the square root of their number.
func splits(nodes []Node) string {
	having, values := map[string]int{}, map[string]map[string]bool{}
	for _, n := range nodes {
		for key, value := range n.Labels {
			if values[key] == nil {
				values[key] = map[string]bool{}
			}
			having[key]++
			values[key][value] = true
		}
	}
	best, least := "", 0.0
	for _, key := range slices.Sorted(maps.Keys(values)) {
		lines := len(values[key])
		off := math.Abs(math.Log(float64(lines*lines) / float64(len(nodes))))
		if lines < 2 || lines > len(nodes)/2 || having[key] < len(nodes)*9/10 {
			continue
		}
		if best == "" || off < least {
			best, least = key, off
		}
	}
	return best
}
