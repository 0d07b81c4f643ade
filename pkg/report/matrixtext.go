package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"are-we-alive/pkg/sites"
	"are-we-alive/pkg/words"
)

// maxListedPaths limits the paths with a problem that a terminal lists.
const maxListedPaths = 20

// writeMesh writes what Options.Mesh adds: the matrix or a list of paths, and the views if they say more.
//
//	Round trip in ms, and packet loss
//	From/to  app1    db1      far1
//	app1     -       broken   41
//	db1      broken  -        41
//	far1     41      41 (6%)  -
func writeMesh(w io.Writer, r Result, o Options) error {
	if r.Status == nil {
		return nil
	}
	m := r.Matrix()
	t := table{o: o}
	t.paths(m)
	if len(t.lines) == 0 || r.viewsSayMore() {
		if err := Mesh(w, r, o); err != nil {
			return err
		}
	}
	for _, note := range m.Notes {
		t.addSentence("", note)
	}
	return writeLines(w, t.lines)
}

// viewsSayMore reports whether the agents disagree about a selected node that has no paths, such as a device.
func (r Result) viewsSayMore() bool {
	hasNoPaths := map[string]bool{}
	for _, n := range r.Status.Nodes {
		hasNoPaths[n.Node.Name] = !hasPaths(n)
	}
	return slices.ContainsFunc(r.mesh().Rows, func(row meshRow) bool {
		return slices.ContainsFunc(row.Unseen, func(name string) bool { return hasNoPaths[name] })
	})
}

// paths adds the first of these that fits: the matrix of agents, the matrix of sites, and a list.
func (t *table) paths(m Matrix) {
	grid := m.Grid()
	layout := m.pool.Layout(m.Agents)
	if t.agentMatrix(grid, layout) || t.siteMatrix(m, layout) {
		return
	}
	title, paths := m.List(maxListedPaths)
	if len(paths) == 0 {
		return
	}
	t.addSentence("", title)
	t.addRows(listRows(paths).cutNames(t.o.Width))
	switch {
	case grid != nil:
		t.addSentence("", "The matrix does not fit: select fewer agents with --label or --node")
	case m.LeftOut > 0:
		t.addSentence("", fmt.Sprintf("For all paths, select at most %d agents with --label or --node", maxMatrixAgents))
	case len(paths) < len(m.Paths) && len(m.Paths) > maxListedPaths:
		t.addSentence("", "For all paths, add -o json")
	}
}

// agentMatrix adds the matrix of agents, and reports whether there is one and it fits.
func (t *table) agentMatrix(grid [][]*MatrixPath, layout sites.Layout) bool {
	if grid == nil {
		return false
	}
	agents := layout.Agents()
	var cells textRows
	for i, from := range agents {
		cells = append(cells, each(agents, func(to sites.Agent) textCell { return matrixCell(grid[from.Index][to.Index]) }))
		cells[i][i].text = "-"
	}
	names := each(agents, func(a sites.Agent) string { return a.ShortName })
	rows := t.fitMatrix(names, names, cells)
	if rows == nil {
		return false
	}
	title := "Round trip in ms, and packet loss"
	if layout.Domain != "" {
		title += " (names end in " + layout.Domain + ")"
	}
	t.addSentence("", title)
	if len(layout.All) > 1 {
		t.addRowsBySite(rows, layout)
	} else {
		t.addRows(rows)
	}
	return true
}

// textCell is a cell of the matrix or of the list.
type textCell struct{ text, color string }

// textRows are the rows of the matrix or of the list, the heads first. All have the same length.
type textRows [][]textCell

// fitMatrix returns cells with the names of their rows and the heads of their columns. If that is too wide, numbers
// replace the heads. If it is still too wide, fitMatrix returns nil.
func (t *table) fitMatrix(names, heads []string, cells textRows) textRows {
	for _, isNumbered := range []bool{false, true} {
		if rows := matrixRows(names, heads, cells, isNumbered); t.o.Width == 0 || rows.width() <= t.o.Width {
			return rows
		}
	}
	return nil
}

func matrixRows(names, heads []string, cells textRows, isNumbered bool) textRows {
	rows := textRows{{{text: "From/to"}}}
	digits := len(strconv.Itoa(len(names)))
	for i, name := range names {
		head := heads[i]
		if isNumbered {
			head = strconv.Itoa(i + 1)
			name = fmt.Sprintf("%*d %s", digits, i+1, name)
		}
		rows[0] = append(rows[0], textCell{text: head})
		rows = append(rows, append([]textCell{{text: name}}, cells[i]...))
	}
	return rows
}

func matrixCell(p *MatrixPath) textCell {
	if p == nil {
		return textCell{text: "?"}
	}
	rtt, loss := p.Texts()
	text := cmp.Or(rtt, p.State.String())
	if p.Loss != nil && *p.Loss > 0 {
		text += " (" + loss + ")"
	}
	return textCell{text, p.State.color()}
}

func listRows(paths []MatrixPath) textRows {
	rows := textRows{{{text: "From"}, {text: "To"}, {text: "Round trip"}, {text: "Loss"}}}
	for _, p := range paths {
		rtt, loss := p.Texts()
		result := textCell{p.State.String(), p.State.color()}
		if rtt != "" {
			result = textCell{text: rtt + " ms"}
		}
		rows = append(rows, []textCell{{text: p.From}, {text: p.To}, result, {loss, p.State.color()}})
	}
	return rows
}

func (s PathState) color() string {
	switch s {
	case PathBroken:
		return red
	case PathLossy, PathDown:
		return yellow
	}
	return ""
}

// cutNames shortens the names in a list that is wider than the terminal. If terminal is 0, it changes nothing.
func (rows textRows) cutNames(terminal int) textRows {
	if terminal == 0 || rows.width() <= terminal {
		return rows
	}
	const minName = 4
	widths := rows.widths()
	room := max(minName, (terminal-rows.width()+widths[0]+widths[1])/2)
	for _, row := range rows {
		row[0].text = words.CutColumns(row[0].text, room)
		row[1].text = words.CutColumns(row[1].text, room)
	}
	return rows
}

func (rows textRows) widths() []int {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for column, cell := range row {
			widths[column] = max(widths[column], words.Width(cell.text))
		}
	}
	return widths
}

func (rows textRows) width() int {
	total := -len(gap)
	for _, width := range rows.widths() {
		total += width + len(gap)
	}
	return total
}

func (t *table) addRows(rows textRows) { t.lines = append(t.lines, t.linesOf(rows)...) }

func (t *table) linesOf(rows textRows) (lines []string) {
	widths := rows.widths()
	for _, row := range rows {
		var line strings.Builder
		for column, cell := range row {
			if cell.text != "" {
				line.WriteString(t.paint(cell.color, cell.text))
			}
			line.WriteString(strings.Repeat(" ", widths[column]-words.Width(cell.text)) + gap)
		}
		lines = append(lines, strings.TrimRight(line.String(), " "))
	}
	return lines
}
