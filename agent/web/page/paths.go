package page

import (
	"cmp"
	"fmt"
	"time"

	"are-we-alive/pkg/report"
	"are-we-alive/pkg/sites"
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
	Pool   *sites.Pool // has the paths of Matrix, and those that it leaves out
}

// pathsView is what paths.html shows: SiteRows if there are several sites, and then Rows, or otherwise List.
type pathsView struct {
	PathsData
	sites.Layout
	Heading     string
	SiteRows    []siteRow
	Rows        []matrixRow
	IsUpright   bool   // the heads of the columns
	ListHeading string // if the list follows the matrix of sites
	List        []pathCell
}

type matrixRow struct {
	sites.Agent
	URL   string
	Site  string // if the row is the first of one of several sites
	Cells []pathCell
}

// pathCell is a path in the matrix or in the list, or a line in the matrix of sites.
type pathCell struct {
	From, To  string
	Class     State
	Word      string   // its state
	RTT, Loss string   // "" if not measured
	HasLoss   bool     // the loss is above 0
	Shade     int      // see shadeOf
	Problems  []string // see sites.Line.Problems
}

var pathStates = map[report.PathState]State{
	report.PathBroken: Down, report.PathLossy: Degraded, report.PathDown: Degraded, report.PathClosed: Noted,
}

// RenderPaths returns the page of the paths between agents.
func RenderPaths(d PathsData) ([]byte, error) {
	v := pathsView{PathsData: d, Layout: d.Pool.Layout(d.Matrix.Agents), Heading: "Paths between agents"}
	v.SiteRows = d.siteRows(v.Layout)
	v.Rows = d.agentRows(v.Layout)
	headBytes := 0
	for _, row := range v.Rows {
		headBytes += len(row.ShortName)
	}
	v.IsUpright = headBytes > maxLevelHeads
	if v.Rows == nil {
		v.addList()
	}
	return d.render("paths.html", v)
}

// agentRows returns the matrix of agents, or nil if there is none.
func (d PathsData) agentRows(layout sites.Layout) (rows []matrixRow) {
	grid := d.Matrix.Grid()
	if grid == nil {
		return nil
	}
	columns := layout.Agents()
	for _, site := range layout.Sites {
		for i, from := range site.Agents {
			row := matrixRow{Agent: from, URL: d.Query.WithNode(from.Name).URL()}
			if i == 0 && len(layout.Sites) > 1 {
				row.Site = site.Title()
			}
			for _, to := range columns {
				row.Cells = append(row.Cells, newPathCell(grid[from.Index][to.Index]))
			}
			row.Cells[len(rows)] = ownCell()
			rows = append(rows, row)
		}
	}
	return rows
}

// addList adds the list that replaces the matrix of agents.
func (v *pathsView) addList() {
	m := v.Matrix
	if v.SiteRows != nil {
		m = v.singlePaths()
	}
	title, paths := m.List(maxListedPaths)
	for i := range paths {
		v.List = append(v.List, newPathCell(&paths[i]))
	}
	switch {
	case len(paths) == 0:
	case v.SiteRows == nil:
		v.Heading = title
	case len(paths) < len(m.Paths):
		v.ListHeading = fmt.Sprintf("Single paths with a problem (%d of %d)", len(paths), len(m.Paths))
	default:
		v.ListHeading = "Single paths with a problem"
	}
}

// ownCell returns the cell in which an agent's row meets its column.
func ownCell() pathCell { return pathCell{Class: Noted, Word: "–"} }

// newPathCell returns the cell of a path, which is nil if it is unknown.
func newPathCell(p *report.MatrixPath) pathCell {
	if p == nil {
		return pathCell{Class: Noted, Word: "?"}
	}
	cell := pathCell{From: p.From, To: p.To, Class: pathStates[p.State], Word: p.State.String(), Shade: shadeOf(p.RTT)}
	cell.RTT, cell.Loss = p.Texts()
	cell.HasLoss = p.Loss != nil && *p.Loss > 0
	return cell
}

// shadeOf returns the shade of a cell with a round trip: from 1 within a site to 4 around the world, or 0 for none. The
// key in paths.html has the same limits.
func shadeOf(rtt time.Duration) int {
	switch {
	case rtt == 0:
		return 0
	case rtt < 2*time.Millisecond:
		return 1
	case rtt < 20*time.Millisecond:
		return 2
	case rtt < 100*time.Millisecond:
		return 3
	}
	return 4
}

// Text returns the round trip, or otherwise the state.
func (c pathCell) Text() string { return cmp.Or(c.RTT, c.Word) }
