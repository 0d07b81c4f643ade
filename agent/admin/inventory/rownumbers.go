package inventory

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// hashTitle matches a line that is a comment or a header. Its groups are the first cell, and the rest of the line.
	hashTitle = regexp.MustCompile(`(?m)^[ |]*(#[^\t;|,"\n]*)([\t;|,].*)`)
	// numberedRow matches a row whose first cell is a whole number.
	numberedRow = regexp.MustCompile(`(?m)^[ |"]*\d+(?:\.0*)?[ "]*[\t;|,]`)
)

// withNumberedHeader returns text with quotes around the first cell of a header such as "#,Name", so that it is not a
// comment. Such a line is the header only if the table has no other, and has a number below the #.
func withNumberedHeader(text string) string {
	firstRow := numberedRow.FindStringIndex(text)
	if firstRow == nil {
		return text
	}
	for _, at := range slices.Backward(hashTitle.FindAllStringSubmatchIndex(text[:firstRow[0]], -1)) {
		before, first, rest := text[:at[2]], text[at[2]:at[3]], text[at[4]:at[5]]
		if !titlesNumbers(first, rest) {
			continue
		}
		if hasHeader := headerOf(new(List).rowsOf(text)) >= 0; hasHeader {
			return text
		}
		return before + `"` + first + `"` + text[at[3]:]
	}
	return text
}

// titlesNumbers reports whether the first cell of a line can be the title of row numbers, and the rest has a title for
// servers. In "# name,ip", the numbers below would be names.
func titlesNumbers(first, rest string) bool {
	others := strings.FieldsFunc(rest, func(r rune) bool { return strings.ContainsRune("\t;|,\"", r) })
	return !identifiesServers(strings.TrimPrefix(first, "#")) && slices.ContainsFunc(others, identifiesServers)
}

// withoutRowNumbers drops the first column of a table without a header, if it counts the rows from 1.
func (l *List) withoutRowNumbers(rows []row) []row {
	rest := make([]row, len(rows))
	for i, r := range rows {
		if len(r.cells) < 2 || strings.TrimSuffix(r.cells[0], ".") != strconv.Itoa(i+1) {
			return rows
		}
		rest[i] = row{line: r.line, cells: r.cells[1:]}
	}
	if len(rows) > 0 {
		l.Ignored = append(l.Ignored, "the row numbers")
	}
	return rest
}
