package words

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// Width returns how many columns of a terminal a text takes.
func Width(s string) int {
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

// NoBreak replaces the spaces of a command while it is wrapped.
const NoBreak = "\u00a0"

// Fold wraps s at spaces to the terminal width, and indents continuation lines. It breaks only words that are wider
// than a line, and never a command. If terminal is 0, it doesn't wrap.
func Fold(s string, terminal int) (lines []string) {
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
			} else if strings.Contains(word, NoBreak) {
				end = len(word)
			}
		}
		lines = append(lines, indent+s[:end])
		s = strings.TrimLeft(s[end:], " ")
		indent = "  "
	}
	return lines
}
