package report

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// plain makes a text safe for every monitoring system and for the shells that
// they hand it to: one line, valid UTF-8, and none of
//
//	|                      begins perfdata
//	" ' ` \ $ & ; < >      mean something to a shell; Nagios strips some of
//	                       them itself (illegal_macro_output_chars)
//
// A quote is dropped (a contraction is written out first), a semicolon between two clauses becomes a dash, the
// others give way to something that looks alike, and what can't be seen becomes a question mark, as ls does it.
func plain(s string) string { return strings.TrimSpace(printable(harmless.Replace(s))) }

// safe returns a text of another program as it is shown: plain, and short enough to leave room for the words around it.
// No valid name or address is cut.
func safe(s string) string { return clip(plain(s), maxOnlyWhy) }

// harmless replaces those characters, and first the words that would be misread without them.
var harmless = strings.NewReplacer(
	"can't", "cannot", "won't", "will not", "n't", " not", "; ", " - ",
	`"`, "", "'", "", "`", "",
	"|", "/", `\`, "/", ";", ",", "<", "(", ">", ")", "&", "+", "$", "_",
)

// printable replaces what can't be seen and what is not UTF-8, so that a line
// stays one line for readers that don't know the escape.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case r == utf8.RuneError || !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, s)
}

// clip cuts a text to at most n bytes, between two characters, and shows that
// it did.
func clip(s string, n int) string {
	const mark = "..."
	if len(s) <= n {
		return s
	}
	end := n - len(mark)
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end] + mark
}
