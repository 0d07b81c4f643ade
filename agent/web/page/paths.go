package page

import (
	"cmp"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

const (
	// maxListedPaths limits the paths with a problem in a list.
	maxListedPaths = 100
	// maxLevelHeads is the most bytes of all names together that head the columns without being turned upright.
	maxLevelHeads = 60
)

// PathsData is the content of the page of paths.
type PathsData struct {
	Frame
	Matrix report.Matrix
}

// pathsView is what paths.html shows: Rows, or otherwise List.
type pathsView struct {
	PathsData
	Heading   string
	Rows      []matrixRow
	IsUpright bool // the heads of the columns
	List      []pathCell
}

type matrixRow struct {
	Agent, URL string
	Cells      []pathCell
}

// pathCell is a path in the matrix or in the list.
type pathCell struct {
	From, To  string
	Class     State
	Word      string // its state
	RTT, Loss string // "" if not measured
	HasLoss   bool   // the loss is above 0
}

var pathStates = map[report.PathState]State{
	report.PathBroken: Down, report.PathLossy: Degraded, report.PathDown: Degraded, report.PathClosed: Noted,
}

// RenderPaths returns the page of the paths between agents.
func RenderPaths(d PathsData) ([]byte, error) {
	v := pathsView{PathsData: d, Heading: "Paths between agents"}
	headBytes := 0
	for from, paths := range d.Matrix.Grid() {
		name := d.Matrix.Agents[from]
		row := matrixRow{Agent: name, URL: d.Query.WithNode(name).URL()}
		for _, p := range paths {
			row.Cells = append(row.Cells, newPathCell(p))
		}
		row.Cells[from].Word = "–"
		v.Rows = append(v.Rows, row)
		headBytes += len(name)
	}
	v.IsUpright = headBytes > maxLevelHeads
	if v.Rows == nil {
		title, paths := d.Matrix.List(maxListedPaths)
		for i := range paths {
			v.Heading = title
			v.List = append(v.List, newPathCell(&paths[i]))
		}
	}
	return d.render("paths.html", v)
}

// newPathCell returns the cell of a path, which is nil if it is unknown.
func newPathCell(p *report.MatrixPath) pathCell {
	if p == nil {
		return pathCell{Class: Noted, Word: "?"}
	}
	cell := pathCell{From: p.From, To: p.To, Class: pathStates[p.State], Word: p.State.String()}
	cell.RTT, cell.Loss = p.Texts()
	cell.HasLoss = p.Loss != nil && *p.Loss > 0
	return cell
}

// Text returns the round trip, or otherwise the state.
func (c pathCell) Text() string { return cmp.Or(c.RTT, c.Word) }

// Matching returns the names of the nodes that match a filter.
func Matching(nodes []awa.NodeStatus, filter string) (names []string) {
	for i := range nodes {
		n := &nodes[i].Node
		if (Node{Name: n.Name, Labels: n.Labels, Groups: n.Groups()}).matches(filter) {
			names = append(names, n.Name)
		}
	}
	return names
}
