package page

import (
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/sites"
)

// siteRow is a row of the matrix of sites.
type siteRow struct {
	sites.Site
	URL   string // of the paths within the site; "" for the agents without one, and if it is offline
	Cells []pathCell
}

// siteRows returns the matrix of sites, or nil if there is none.
func (d PathsData) siteRows(layout sites.Layout) (rows []siteRow) {
	for i, lines := range d.Pool.Grid(layout) {
		row := siteRow{Site: layout.All[i]}
		if row.Name != "" && row.Offline == 0 {
			row.URL = d.Query.WithFilter(awa.SiteLabel + "=" + row.Name).URL()
		}
		for _, line := range lines {
			row.Cells = append(row.Cells, newLineCell(line))
		}
		if len(row.Agents) == 1 {
			row.Cells[i] = ownCell()
		}
		rows = append(rows, row)
	}
	return rows
}

func newLineCell(l sites.Line) pathCell {
	cell := pathCell{Word: l.Word(), HasLoss: l.HasLoss(), Problems: l.Problems(), Shade: shadeOf(l.RTT)}
	cell.RTT, cell.Loss = report.MatrixPath{RTT: l.RTT, Loss: l.Loss}.Texts()
	switch {
	case l.Broken > 0:
		cell.Class = Down
	case l.Lossy > 0 || l.Down > 0:
		cell.Class = Degraded
	case l.Reachable == 0:
		cell.Class = Noted
	}
	return cell
}

// singlePaths returns the matrix with only those paths that have a problem on a line that mostly works.
func (d PathsData) singlePaths() report.Matrix {
	m := d.Matrix
	m.Paths = slices.DeleteFunc(slices.Clone(m.Paths), func(p report.MatrixPath) bool {
		return p.State >= report.PathUp || d.Pool.IsMostlyBad(p.From, p.To)
	})
	return m
}
