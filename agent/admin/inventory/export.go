package inventory

import (
	"regexp"
	"slices"
	"strings"
)

// ExportTitles are the first titles of the table that awa-agent node list -o csv prints. Columns of labels follow.
const ExportTitles = "name,host,port,url,contains,status,insecure,connect,timeout,from,groups"

// LabelTitle and a key are the title of a column that sets that label.
const LabelTitle = "label:"

// hasExportTitles reports whether a header, whose titles are given as by titleWord, has all of ExportTitles.
func hasExportTitles(titles []string) bool {
	isMissing := func(title string) bool { return !slices.Contains(titles, title) }
	return !slices.ContainsFunc(strings.Split(ExportTitles, ","), isMissing)
}

// text returns the value in a column. After an apostrophe, which makes a spreadsheet keep a cell as text, it is taken
// exactly as it is.
func (r row) text(column int) string {
	if strings.HasPrefix(r.cell(column), "'") {
		return r.cells[column][1:]
	}
	return r.cell(column)
}

// oddBlank matches a blank that spreadsheets and web pages leave in a list, or a cell that must keep such blanks.
var oddBlank = regexp.MustCompile(`"'(?:[^"\n]|"")*"|[\x{a0}\x{200b}]`)

// withPlainBlanks replaces no-break spaces and removes zero-width ones, except in quotes after an apostrophe.
func withPlainBlanks(text string) string {
	if !strings.ContainsAny(text, "\u00a0\u200b") {
		return text
	}
	return oddBlank.ReplaceAllStringFunc(text, func(match string) string {
		switch match {
		case "\u00a0":
			return " "
		case "\u200b":
			return ""
		}
		return match
	})
}
