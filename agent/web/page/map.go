package page

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

const (
	minMapNodes   = 21  // minimum for showing the map
	maxLargeTiles = 400 // above this many nodes, the tiles are small
	// maxLineName and maxLinkedLines keep the map of many long label values within maxSize.
	maxLineName    = 40
	maxLinkedLines = 200
)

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
	URL   string // the list of its nodes, or ""
	Nodes []Node
	bad   []Node // those that have a problem
}

// Worst returns the worst problem state in the line, or Up.
func (l line) Worst() State {
	if len(l.bad) == 0 {
		return Up
	}
	return slices.MinFunc(l.bad, worstFirst).State
}

// Count summarizes the problems of a line that has some, such as "12 offline".
func (l line) Count() string {
	status := l.bad[0].Status
	isMixed := slices.ContainsFunc(l.bad, func(n Node) bool { return n.Status != status })
	switch {
	case !l.bad[0].Online && !isMixed:
		return fmt.Sprintf("%d %s", len(l.bad), strings.ToLower(status))
	case len(l.bad) == 1:
		return "1 problem"
	}
	return fmt.Sprintf("%d problems", len(l.bad))
}

// newMap returns the map, or nil if there are few nodes or the reader chose a list. A node's position does not depend on
// its state.
func newMap(nodes []Node, q Query) *grid {
	if len(nodes) < minMapNodes || q.AllNodes || q.Filter != "" {
		return nil
	}
	g := &grid{By: groupingLabel(nodes), Small: len(nodes) > maxLargeTiles}
	lines := map[string][]Node{}
	for _, n := range nodes {
		lines[n.Labels[g.By]] = append(lines[n.Labels[g.By]], n)
	}
	isFine := func(n Node) bool { return n.State == Up || n.State == InMaintenance || n.State == Noted }
	for _, value := range slices.SortedFunc(maps.Keys(lines), report.CompareNames) {
		l := line{Name: words.Shorten(value, maxLineName), Nodes: lines[value]}
		l.bad = slices.DeleteFunc(slices.Clone(l.Nodes), isFine)
		if value != "" && value == l.Name && len(lines) <= maxLinkedLines {
			l.URL = q.WithFilter(g.By + "=" + value).URL()
		}
		g.Lines = append(g.Lines, l)
	}
	if last := len(g.Lines) - 1; last > 0 && g.Lines[0].Name == "" { // move the nodes without the label to the end
		g.Lines = append(g.Lines[1:], g.Lines[0])
		g.Lines[last].Name = "others"
	}
	return g
}

// groupingLabel returns the best label for grouping nodes into lines, or "". Most nodes must have the label, and its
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
		if lines < 2 || lines > len(nodes)/2 || nodesWith[key] < len(nodes)*4/5 {
			continue
		}
		if best == "" || distance < bestDistance {
			best = key
			bestDistance = distance
		}
	}
	return best
}
