package report

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"are-we-alive/pkg/words"
)

// plain makes a text safe for every monitoring system and for the shells that
// they hand it to: one line, valid UTF-8, and none of
//
//	|                      begins perfdata
//	" ' ` \ $ & ; < >      mean something to a shell; Nagios strips some of
//	                       them itself (illegal_macro_output_chars)
//
// Quotes are dropped, after contractions are expanded. A semicolon between clauses becomes a dash, and the other
// characters become lookalikes. Unprintable characters become question marks, as in ls.
func plain(s string) string { return strings.TrimSpace(printable(harmless.Replace(s))) }

// safe applies plain to untrusted text, and truncates it to leave room for the words around it. It never truncates a
// valid name or address.
func safe(s string) string { return words.Shorten(plain(s), maxOnlyWhy) }

// harmless replaces the characters listed at plain. It expands contractions first.
var harmless = strings.NewReplacer(
	"can't", "cannot", "won't", "will not", "n't", " not", "; ", " - ",
	`"`, "", "'", "", "`", "",
	"|", "/", `\`, "/", ";", ",", "<", "(", ">", ")", "&", "+", "$", "_",
)

// contracted restores the "can't" that plain has expanded, for a text that only people read.
func contracted(s string) string { return strings.ReplaceAll(s, " cannot ", " can't ") }

// printable replaces unprintable characters and invalid UTF-8, so that a line stays one line even for consumers that
// don't understand escapes.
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

// clip truncates s to n bytes at a character boundary, and marks the cut with "...".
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
