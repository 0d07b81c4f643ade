package words

import (
	"cmp"
	"io"
	"math"
	"slices"
	"strings"
)

const (
	// gap separates two columns.
	gap = "  "
	// BelowIndent starts a line that continues a row.
	BelowIndent = "    "
	// minWrapped is the least width in which the last cell is wrapped. With less room, it goes below the others.
	minWrapped = 32
)

// Table aligns rows of printable cells, and fits them into a terminal. Nothing is cut: cells that don't fit
// continue below their row.
type Table struct {
	terminal int   // its width; 0 for no limit
	widths   []int // of all columns but the last
}

// NewTable returns the Table for rows, the first of which is the header. If the columns are too wide for the terminal,
// it ignores the widest cells, which then shift only their own rows. If terminal is 0, each row is one line.
func NewTable(terminal int, rows [][]string) Table {
	t := Table{terminal, make([]int, len(rows[0])-1)}
	for limit := cmp.Or(terminal, math.MaxInt); limit > 0; limit = slices.Max(t.widths) - 1 {
		clear(t.widths)
		for _, row := range rows {
			for i := range t.widths {
				if width := Width(row[i]); width <= limit {
					t.widths[i] = max(t.widths[i], width)
				}
			}
		}
		if terminal == 0 || t.start(len(t.widths)) <= terminal+len(gap) {
			break
		}
	}
	return t
}

// Widen makes room for more rows, the first of which is the header. It reports whether a column has moved.
// It also works on the zero Table.
func (t *Table) Widen(terminal int, rows [][]string) bool {
	before := t.widths
	*t = NewTable(terminal, rows)
	for i, width := range before {
		t.widths[i] = max(t.widths[i], width)
	}
	return !slices.Equal(before, t.widths)
}

// start returns the position at which a column starts.
func (t Table) start(column int) (position int) {
	for _, width := range t.widths[:column] {
		position += width + len(gap)
	}
	return position
}

// Print writes rows of printable cells.
func (t Table) Print(w io.Writer, rows [][]string) error {
	var text strings.Builder
	for _, row := range rows {
		text.WriteString(strings.Join(t.Lines(row), "\n") + "\n")
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// Lines returns the lines of a row.
func (t Table) Lines(row []string) []string {
	return t.PaintedLines(row, func(_ int, text string) string { return text })
}

// PaintedLines is like Lines, but lets paint add colors to the text of each cell, or to each line of it.
func (t Table) PaintedLines(row []string, paint func(column int, text string) string) []string {
	terminal := cmp.Or(t.terminal, math.MaxInt)
	lines := []string{""}
	used := 0 // the width of the last line
	newLine := func() {
		lines = append(lines, "")
		used = 0
	}
	for column, cell := range row {
		if cell == "" {
			continue
		}
		start := used + len(gap)
		if len(lines) == 1 && (used == 0 || start < t.start(column)) {
			start = t.start(column)
		}
		room := terminal - start
		canWrap := column == len(t.widths) && room >= minWrapped && widestWord(cell) <= room-len(gap)
		if Width(cell) > room && !canWrap && start > 0 {
			newLine()
			start = len(BelowIndent)
		}
		for i, part := range Fold(cell, max(1, terminal-start)) {
			if i > 0 {
				newLine()
			}
			lines[len(lines)-1] += strings.Repeat(" ", start-used) + paint(column, part)
			used = start + Width(part)
		}
	}
	if t.terminal == 0 { // an empty last cell keeps the blanks before it, for scripts that cut columns
		lines[0] += strings.Repeat(" ", max(0, t.start(len(t.widths))-used))
	}
	return lines
}

// widestWord returns the width of the widest word in text.
func widestWord(text string) (width int) {
	for word := range strings.FieldsSeq(text) {
		width = max(width, Width(word))
	}
	return width
}
