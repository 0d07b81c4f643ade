package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/sites"
	"are-we-alive/pkg/words"
)

// This file shows the sites of a matrix in a terminal.

const (
	// maxSiteColumns limits the name of a site.
	maxSiteColumns = 30
	// maxSinglePaths limits the paths that are listed below the matrix of sites.
	maxSinglePaths = 10
)

func (t *table) siteTitle(s sites.Site) string {
	return words.CutColumns(cmp.Or(t.spell(plain(s.Title())), "?"), maxSiteColumns)
}

// addRowsBySite adds the matrix of agents, with each site's name above its columns and above its rows.
func (t *table) addRowsBySite(rows textRows, layout sites.Layout) {
	widths := rows.widths()
	heads := strings.Repeat(" ", widths[0]+len(gap))
	var body []string
	lines := t.linesOf(rows)
	next := 1 // the row and the column of the site's first agent
	for _, site := range layout.All {
		if site.Offline > 0 {
			state := t.paint(PathDown.color(), fmt.Sprintf("down, %d offline", site.Offline))
			body = append(body, t.siteTitle(site)+": "+state)
			continue
		}
		end := next + len(site.Agents)
		room := 0
		for _, width := range widths[next:end] {
			room += width + len(gap)
		}
		head := words.CutColumns(t.siteTitle(site), room-len(gap))
		heads += head + strings.Repeat(" ", room-words.Width(head))
		body = append(body, t.siteTitle(site)+":")
		body = append(body, lines[next:end]...)
		next = end
	}
	t.lines = slices.Concat(t.lines, []string{strings.TrimRight(heads, " "), lines[0]}, body)
}

// siteMatrix adds the matrix of sites, and reports whether there is one and it fits.
//
//	From/to   ams  fra            nyc
//	ams (20)  0.3  9.0            78 (6%)
//	fra (90)  9.0  0.2, 2 broken  broken
//	nyc (90)  78   broken         0.3
func (t *table) siteMatrix(m Matrix, layout sites.Layout) bool {
	grid := m.pool.Grid(layout)
	if grid == nil {
		return false
	}
	var names []string
	var cells textRows
	for i, site := range layout.All {
		names = append(names, fmt.Sprintf("%s (%d)", t.siteTitle(site), site.Size()))
		cells = append(cells, each(grid[i], lineCell))
		if len(site.Agents) == 1 {
			cells[i][i].text = "-"
		}
	}
	rows := t.fitMatrix(names, each(layout.All, t.siteTitle), cells)
	if rows == nil {
		return false
	}
	t.addSentence("", "Median round trip in ms, and packet loss, between sites")
	t.addRows(rows)
	t.singlePaths(m)
	t.addSentence("", m.hintOnSinglePaths())
	return true
}

// hintOnSinglePaths says how to see the paths behind the matrix of sites. If a path has a problem, it selects an agent,
// because a site has no paths to other sites.
func (m Matrix) hintOnSinglePaths() string {
	if _, worst := m.List(1); len(worst) > 0 && worst[0].State < PathUp {
		return "For single paths, select one agent, as with --node " + safe(worst[0].From)
	}
	return "For single paths, select fewer agents, as with --label " + awa.SiteLabel + "=NAME"
}

func lineCell(l sites.Line) textCell {
	rtt, loss := MatrixPath{RTT: l.RTT, Loss: l.Loss}.Texts()
	cell := textCell{text: cmp.Or(rtt, l.Word())}
	if l.HasLoss() {
		cell.text += " (" + loss + ")"
	}
	for _, problem := range l.Problems() {
		cell.text += ", " + problem
	}
	switch {
	case l.Broken > 0:
		cell.color = PathBroken.color()
	case l.Lossy > 0 || l.Down > 0:
		cell.color = PathLossy.color()
	}
	return cell
}

// singlePaths lists the paths with a problem on lines that mostly work.
func (t *table) singlePaths(m Matrix) {
	m.Paths = filter(m.Paths, func(p MatrixPath) bool { return p.State < PathUp && !m.pool.IsMostlyBad(p.From, p.To) })
	_, paths := m.List(maxSinglePaths)
	if len(paths) == 0 {
		return
	}
	title := "Single paths with a problem"
	if len(paths) < len(m.Paths) {
		title += fmt.Sprintf(" (%d of %d)", len(paths), len(m.Paths))
	}
	t.addSentence("", title)
	t.addRows(listRows(paths).cutNames(t.o.Width))
}
