package report

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// cells is one table row, with a text for each column.
type cells [9]string

// The columns.
const (
	columnName = iota
	columnStatus
	columnSince
	columnRTT
	columnLoss
	columnProbed
	columnAddr
	columnLabels
	columnWhy
)

// heads are the names of the columns.
var heads = cells{"Name", "Status", "Since", "RTT", "Loss", "Probed", "Host:Port", "Labels", "Why"}

// gap separates two columns.
const gap = "  "

// shrinkSteps lists the steps, applied in order, that fit a table into a narrow terminal. Each step shrinks a column to a
// width; 0 removes the column. The name and the status stay.
var shrinkSteps = [...]struct{ column, to int }{
	{columnWhy, 48}, {columnLabels, 16}, {columnAddr, 21}, {columnWhy, 31}, {columnLabels, 0}, {columnAddr, 0},
	{columnRTT, 0}, {columnProbed, 0}, {columnLoss, 0}, {columnWhy, 24}, {columnSince, 0}, {columnWhy, 12},
	{columnWhy, 0},
}

// fit returns column widths that fit into the terminal width; 0 omits a column. If terminal is 0, each column is as
// wide as its widest cell.
func fit(rows []cells, terminal int) widths {
	var natural widths
	for column := range natural {
		for _, row := range rows {
			natural[column] = max(natural[column], displayWidth(row[column]))
		}
		isOptional := column == columnProbed || column == columnLoss // many lists have no such value
		showsEmpty := terminal == 0 && !isOptional
		if showsEmpty || natural[column] > 0 {
			natural[column] = max(natural[column], len(heads[column]))
		}
	}
	if terminal == 0 {
		return natural
	}
	return natural.shrink(terminal)
}

// widths are how wide the columns are.
type widths [len(cells{})]int

// shrink applies shrinkSteps until the columns fit. After it has removed a column it starts again, so that
// the others get the room.
func (w widths) shrink(terminal int) widths {
	narrow := w
	for _, s := range shrinkSteps {
		over := narrow.lineWidth() - terminal
		switch {
		case over <= 0:
			return narrow
		case s.to == 0 && w[s.column] > 0:
			w[s.column] = 0
			return w.shrink(terminal)
		case narrow[s.column] > s.to:
			narrow[s.column] = max(s.to, narrow[s.column]-over)
		}
	}
	return narrow
}

// lineWidth returns the width of all columns and the gaps between them.
func (w widths) lineWidth() int {
	total := 0
	for _, column := range w {
		if column > 0 {
			total += column + len(gap)
		}
	}
	return max(0, total-len(gap))
}

// displayWidth is how many columns of a terminal a text takes.
func displayWidth(s string) int {
	n := 0
	for _, r := range s {
		n += runeWidth(r)
	}
	return n
}

// runeWidth returns a character's width in terminal columns: 2 for wide characters (UAX #11), and 0 for combining marks
// and format characters.
func runeWidth(r rune) int {
	if r < 0x300 { // below the first combining mark
		return 1
	}
	if unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf) {
		return 0
	}
	switch width.LookupRune(r).Kind() {
	case width.EastAsianWide, width.EastAsianFullwidth:
		return 2
	}
	return 1
}

// Cut truncates s to a width in terminal columns, and marks the cut with "…".
func Cut(s string, columns int) string {
	const mark = "…"
	if displayWidth(s) <= columns {
		return s
	}
	if columns < 1 {
		return ""
	}
	return strings.TrimRight(s[:fittingBytes(s, columns-1)], " ,(") + mark
}

// fittingBytes returns the length in bytes of the longest start of s that fits into columns.
func fittingBytes(s string, columns int) int {
	for i, r := range s {
		columns -= runeWidth(r)
		if columns < 0 {
			return i
		}
	}
	return len(s)
}

// noBreak replaces the spaces of a command while it is wrapped. No other text has it; see printable.
const noBreak = "\u00a0"

// fold wraps s at spaces to the terminal width, and indents continuation lines. It breaks only words that are wider
// than a line, and never a command. If terminal is 0, it doesn't wrap.
func fold(s string, terminal int) (lines []string) {
	indent := ""
	for s != "" {
		end := len(s)
		if terminal > 0 {
			_, first := utf8.DecodeRuneInString(s)
			end = max(first, fittingBytes(s, terminal-len(indent)))
		}
		if end < len(s) {
			word, _, _ := strings.Cut(s, " ")
			if blank := strings.LastIndex(s[:end+1], " "); blank > 0 {
				end = blank
			} else if strings.Contains(word, noBreak) {
				end = len(word)
			}
		}
		lines = append(lines, indent+s[:end])
		s = strings.TrimLeft(s[end:], " ")
		indent = gap
	}
	return lines
}
