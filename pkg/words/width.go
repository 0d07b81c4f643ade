package words

import (
	"math"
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

// PageWidth is the width of text in columns, unless a terminal gives another.
const PageWidth = 80

// Fold wraps s at spaces to the terminal width, and indents continuation lines. It breaks only words that are wider
// than a line, and never a command. If terminal is 0, it doesn't wrap.
func Fold(s string, terminal int) []string {
	if terminal <= 0 {
		terminal = math.MaxInt
	}
	return wrap("", "  ", s, terminal, func(word string) bool { return strings.Contains(word, NoBreak) })
}

// Paragraph wraps a text to PageWidth, and breaks no word. The first line starts with first, and all others with indent.
func Paragraph(first, indent, text string) []string {
	return wrap(first, indent, strings.Join(strings.Fields(text), " "), PageWidth, func(string) bool { return true })
}

// wrap breaks s at spaces into lines of at most columns. It breaks a word that is wider than a line, unless staysWhole.
func wrap(first, indent, s string, columns int, staysWhole func(word string) bool) (lines []string) {
	for start := first; s != ""; start = indent {
		_, oneRune := utf8.DecodeRuneInString(s)
		end := max(oneRune, fittingBytes(s, columns-Width(start)))
		if end < len(s) {
			word, _, _ := strings.Cut(s, " ")
			if blank := strings.LastIndex(s[:end+1], " "); blank > 0 {
				end = blank
			} else if staysWhole(word) {
				end = len(word)
			}
		}
		lines = append(lines, start+s[:end])
		s = strings.TrimLeft(s[end:], " ")
	}
	return lines
}
