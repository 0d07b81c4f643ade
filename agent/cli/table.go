package cli

import (
	"io"
	"os"
	"strings"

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
	return words.NewTable(terminalWidth(w), all).Print(w, all)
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
