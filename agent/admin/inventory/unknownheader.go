package inventory

import (
	"fmt"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// knownTitles says how to name the columns of a table. columnOf knows more spellings.
const knownTitles = `call the column of the names "name", and that of the addresses "ip" or "host". ` +
	`Optional titles are "port", "group", "role", "rack", "site", "location" and "env"`

// maxHeaderRow is the last row that can be an unknown header, and maxShownTitles how many of its titles an error quotes.
const (
	maxHeaderRow   = 10
	maxShownTitles = 6
)

// explainTable improves the error for a table whose rows are invalid for lack of a known header. It never changes which
// lines are valid.
func (l *List) explainTable(rows []row) {
	width := usualWidth(rows)
	at := slices.IndexFunc(rows[:min(len(rows), maxHeaderRow)], func(r row) bool { return len(r.cells) >= width })
	if width < 2 || at < 0 {
		return
	}
	first := rows[at]
	column := hostColumn(rows[at+1:], len(first.cells))
	if column == noColumn || mayHaveSecret(strings.Join(first.cells, ",")) {
		return
	}
	if isHostLike(first.cell(column)) || slices.ContainsFunc(rows[:at+1], row.hasAddress) {
		if width > 2 {
			l.tableFault = "this looks like a table without a header. Add one: " + knownTitles
		}
		return
	}
	var titles []string
	for _, title := range first.cells {
		titles = append(titles, fmt.Sprintf("%q", words.Clip(title)))
	}
	why := fmt.Sprintf("the header has no known title for names or addresses: %s. Change it: %s",
		words.First(titles, maxShownTitles), knownTitles)
	if slices.ContainsFunc(first.cells, identifiesServers) { // the table was taken for a hosts file
		why = "the header has too few known titles. Change it: " + knownTitles
	}
	l.tableFault = Skipped{Line: first.line, Why: why}.String()
	if i := slices.IndexFunc(l.Skipped, func(s Skipped) bool { return s.Line == first.line }); i >= 0 {
		l.Skipped[i].Why = why
	}
}

// usualWidth returns the median number of cells in a row.
func usualWidth(rows []row) int {
	if len(rows) == 0 {
		return 0
	}
	widths := make([]int, len(rows))
	for i, r := range rows {
		widths[i] = len(r.cells)
	}
	slices.Sort(widths)
	return widths[len(widths)/2]
}

// hostColumn returns the first column in which most values are addresses, or otherwise host names, or noColumn. Prose
// with commas has neither.
func hostColumn(rows []row, width int) int {
	hasAddresses := func(cell string) bool { return len(addressesIn(cell)) > 0 }
	for _, matches := range []func(string) bool{hasAddresses, looksLikeFullName, isHostLike} {
		values := make([]int, width)
		matching := make([]int, width)
		for _, r := range rows {
			for column := range min(width, len(r.cells)) {
				if cell := r.cell(column); cell != "" {
					values[column]++
					if matches(cell) {
						matching[column]++
					}
				}
			}
		}
		for column := range width {
			if 2*matching[column] > values[column] {
				return column
			}
		}
	}
	return noColumn
}

func looksLikeFullName(s string) bool { return isHostLike(s) && looksLikeHost(s) }

// isHostLike reports whether s is a valid host, and not just a word.
func isHostLike(s string) bool {
	isHost := awa.CheckHost(s) == nil && awa.CheckReachable(s) == nil
	return isHost && (hasDigit(s) || looksLikeHost(s))
}

func (r row) hasAddress() bool { return slices.ContainsFunc(r.cells, isAddress) }

// startsWithTitles reports whether the first line is a header with tabs. If the addresses come first, the rows below it
// look like a hosts file.
func startsWithTitles(text string) bool {
	for _, line := range new(List).lines(text) {
		isOther := func(cell string) bool { return !identifiesServers(cell) }
		return len(slices.DeleteFunc(strings.Split(line, "\t"), isOther)) > 1 && !isIP(strings.Fields(line)[0])
	}
	return false
}
