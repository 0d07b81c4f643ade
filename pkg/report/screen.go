package report

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"are-we-alive/pkg/words"
)

// screenful is the part of a table that depends on the size of the screen.
type screenful struct {
	rows  []string // with the header, and the count of the rows that are left out
	hints []string // how to see what is left out
	shown int      // how many rows fit
}

// fitRows returns the rows in at most room lines, if Options.Lines is set. Without -v, nodes with one cause share a row
// if a cause would otherwise be left out.
func (t *table) fitRows(r Result, room int) screenful {
	rows := r.Rows(t.o.Order, t.o.Problems)
	if t.o.Lines == 0 {
		return t.firstRows(rows, len(rows))
	}
	s := t.mostRows(rows, room)
	hidesCause := slices.ContainsFunc(rows[s.shown:], func(row Row) bool { return row.Why != "" })
	if hidesCause && t.o.Verbose == 0 && t.o.Width > 0 {
		return t.mostRows(r.byCause(rows), room)
	}
	return s
}

// mostRows returns as many rows as fit into room lines.
func (t *table) mostRows(rows []Row, room int) screenful {
	for n := max(0, min(len(rows), room-1)); ; n-- {
		s := t.firstRows(rows, n)
		if n == 0 || len(s.rows)+len(s.hints) <= room {
			return s
		}
	}
}

// firstRows returns the first n rows, and counts the others.
func (t *table) firstRows(rows []Row, n int) screenful {
	part := table{o: t.o}
	columns, hidden := t.layOut(rows[:n])
	part.rows(rows[:n], columns)
	if n < len(rows) {
		part.addLine(t.paint(bright, words.CutColumns(leftOut(rows[n:]), cmp.Or(t.o.Width, math.MaxInt))))
	}
	last := table{o: t.o}
	last.addSentence("", t.hint(countNodes(rows), n, hidden))
	return screenful{rows: part.lines, hints: last.lines, shown: n}
}

// hint says how to see the nodes that have no row of their own, and the hidden columns. It is "" if there are none.
func (t *table) hint(nodes, rows int, hidden []string) string {
	isFolded := rows < nodes && !t.isLive()
	switch {
	case isFolded && len(hidden) > 0:
		return "-v lists all " + words.Count(nodes, "node") + ", and -vv all columns"
	case isFolded:
		return "-v lists all " + words.Count(nodes, "node")
	case len(hidden) > 0 && !t.continuesRows():
		return "not shown: " + words.Series(hidden, "and") + t.howToSeeAll()
	}
	return ""
}

// leftOut says which rows are not shown: "and 274 more: 12 Offline, 262 Online".
func leftOut(rows []Row) string {
	more := words.More(countNodes(rows))
	if counts := tally(rows); len(counts) > 1 {
		return more + ": " + strings.Join(counts, ", ")
	}
	return more + " " + rows[0].Status
}

// isLive reports whether the table is redrawn continuously, so that it can't scroll.
func (t *table) isLive() bool { return t.o.Changed != nil }

// continuesRows reports whether cells that don't fit follow below their row.
func (t *table) continuesRows() bool { return t.o.Verbose > 1 && t.o.Lines == 0 }

// howToSeeAll returns the hint that follows a count of what is not shown.
func (t *table) howToSeeAll() string {
	if t.isLive() {
		return ""
	}
	return " (-vv shows all)"
}
