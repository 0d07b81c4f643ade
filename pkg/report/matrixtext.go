package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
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

// paths adds the matrix if it fits, and otherwise a list.
func (t *table) paths(m Matrix) {
	grid := m.Grid()
	if grid != nil {
		for _, isNumbered := range []bool{false, true} {
			rows := matrixRows(m.Agents, grid, isNumbered)
			if t.o.Width == 0 || rows.width() <= t.o.Width {
				t.addSentence("", "Round trip in ms, and packet loss")
				t.addRows(rows)
				return
			}
		}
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

// textCell is a cell of the matrix or of the list.
type textCell struct{ text, color string }

// textRows are the rows of the matrix or of the list, the heads first. All have the same length.
type textRows [][]textCell

// matrixRows returns the matrix. With isNumbered, the columns have the numbers of the rows in place of names.
func matrixRows(agents []string, grid [][]*MatrixPath, isNumbered bool) textRows {
	rows := textRows{{{text: "From/to"}}}
	digits := len(strconv.Itoa(len(agents)))
	for from, name := range agents {
		head := name
		if isNumbered {
			head = strconv.Itoa(from + 1)
			name = fmt.Sprintf("%*d %s", digits, from+1, name)
		}
		rows[0] = append(rows[0], textCell{text: head})
		row := append([]textCell{{text: name}}, each(grid[from], matrixCell)...)
		row[1+from].text = "-"
		rows = append(rows, row)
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
		row[0].text = Cut(row[0].text, room)
		row[1].text = Cut(row[1].text, room)
	}
	return rows
}

func (rows textRows) widths() []int {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for column, cell := range row {
			widths[column] = max(widths[column], displayWidth(cell.text))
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

func (t *table) addRows(rows textRows) {
	widths := rows.widths()
	for _, row := range rows {
		var line strings.Builder
		for column, cell := range row {
			if cell.text != "" {
				line.WriteString(t.paint(cell.color, cell.text))
			}
			line.WriteString(strings.Repeat(" ", widths[column]-displayWidth(cell.text)) + gap)
		}
		t.addLine(strings.TrimRight(line.String(), " "))
	}
}
