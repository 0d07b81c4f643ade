package cli

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"

	"golang.org/x/term"

	"are-we-alive/pkg/words"
)

// table prints aligned columns, which fit the width of a terminal. head contains the titles, separated by tabs. cells
// returns the line of a row.
func table[Row any](w io.Writer, head string, rows []Row, cells func(Row) []string) error {
	all := [][]string{strings.Split(head, "\t")}
	for _, row := range rows {
		all = append(all, printableCells(cells(row)))
	}
	if terminal := terminalWidth(w); terminal > 0 {
		return newLayout(terminal, all).print(w, all)
	}
	buffered := bufio.NewWriter(w) // tabwriter writes each cell by itself
	t := tabwriter.NewWriter(buffered, 0, 0, len(gap), ' ', 0)
	for _, row := range all {
		fmt.Fprintln(t, strings.Join(row, "\t"))
	}
	return cmp.Or(t.Flush(), buffered.Flush())
}

// printableCells makes each cell printable, and returns cells.
func printableCells(cells []string) []string {
	for i := range cells {
		cells[i] = printable(cells[i])
	}
	return cells
}

// terminalWidth returns the columns of a terminal, or 0 if w is none.
func terminalWidth(w io.Writer) int {
	file, ok := w.(*os.File)
	if !ok || !isTerminal(file) {
		return 0
	}
	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil || width < 1 { // as on a serial line
		return words.PageWidth
	}
	return width
}

const (
	// gap separates two columns.
	gap = "  "
	// belowIndent starts a line that continues a row.
	belowIndent = "    "
	// minWrapped is the least width in which the last cell is wrapped. With less room, it goes below the others.
	minWrapped = 32
)

// layout fits a table into a terminal. Nothing is cut: cells that don't fit continue below their row.
type layout struct {
	terminal int
	widths   []int // of all columns but the last
}

// newLayout returns the layout for rows, the first of which is the header. If the columns are too wide for the terminal,
// it ignores the widest cells, which then shift only their own rows.
func newLayout(terminal int, rows [][]string) layout {
	l := layout{terminal, make([]int, len(rows[0])-1)}
	for limit := terminal; limit > 0; limit = slices.Max(l.widths) - 1 {
		clear(l.widths)
		for _, row := range rows {
			for i := range l.widths {
				if width := words.Width(row[i]); width <= limit {
					l.widths[i] = max(l.widths[i], width)
				}
			}
		}
		if l.start(len(l.widths)) <= terminal+len(gap) {
			break
		}
	}
	return l
}

// widen makes room for more rows, the first of which is the header. It reports whether a column has moved.
func (l *layout) widen(rows [][]string) bool {
	before := l.widths
	*l = newLayout(l.terminal, rows)
	for i, width := range before {
		l.widths[i] = max(l.widths[i], width)
	}
	return !slices.Equal(before, l.widths)
}

// start returns the position at which a column starts.
func (l layout) start(column int) (position int) {
	for _, width := range l.widths[:column] {
		position += width + len(gap)
	}
	return position
}

// print writes rows of printable cells.
func (l layout) print(w io.Writer, rows [][]string) error {
	var text strings.Builder
	for _, row := range rows {
		text.WriteString(strings.Join(l.lines(row), "\n") + "\n")
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// lines returns the lines of a row.
func (l layout) lines(row []string) []string {
	lines := []string{""}
	for column, cell := range row {
		if cell == "" {
			continue
		}
		last := len(lines) - 1
		used := words.Width(lines[last])
		start := used + len(gap)
		if last == 0 && (used == 0 || start < l.start(column)) {
			start = l.start(column)
		}
		room := l.terminal - start
		canWrap := column == len(l.widths) && room >= minWrapped && widestWord(cell) <= room-len(gap)
		if words.Width(cell) > room && !canWrap && start > 0 {
			lines = append(lines, "")
			start = len(belowIndent)
		}
		for i, part := range words.Fold(cell, max(1, l.terminal-start)) {
			if i > 0 {
				lines = append(lines, "")
			}
			line := &lines[len(lines)-1]
			*line += strings.Repeat(" ", start-words.Width(*line)) + part
		}
	}
	return lines
}

func widestWord(text string) (width int) {
	for word := range strings.FieldsSeq(text) {
		width = max(width, words.Width(word))
	}
	return width
}
