package words

import (
	"strings"
	"unicode/utf8"
)

// CutBytes truncates s to at most room bytes, at a character boundary. mark ends a text that was cut, and counts
// towards the room.
func CutBytes(s string, room int, mark string) string {
	if len(s) <= room {
		return s
	}
	end := max(0, room-len(mark))
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end] + mark
}

// CutColumns truncates s to a width in terminal columns, and marks the cut with "…".
func CutColumns(s string, columns int) string {
	const mark = "…"
	if Width(s) <= columns {
		return s
	}
	if columns < 1 {
		return ""
	}
	return strings.TrimRight(s[:fittingBytes(s, columns-1)], " ,(") + mark
}

// Clip shortens untrusted input for use in a message. It cuts after at most 80 bytes, at a character boundary.
func Clip(s string) string {
	const most = 80
	if len(s) <= most {
		return s
	}
	return CutBytes(s, most, "") + "…"
}

// Shorten cuts a text to at most room bytes, and marks the cut with "...". It cuts between words and outside of
// brackets, unless that would leave less than half of the room.
func Shorten(text string, room int) string {
	const mark = "..."
	if len(text) <= room {
		return text
	}
	end := len(CutBytes(text, room, mark)) - len(mark)
	if gap := lastGap(text[:end+1]); gap >= end/2 {
		return strings.TrimRight(text[:gap], " ,;:.") + mark
	}
	return text[:end] + mark
}

// lastGap returns the index of the last space outside of brackets, or -1.
func lastGap(text string) int {
	gap, depth := -1, 0
	for i, r := range text {
		switch {
		case r == '(' || r == '[':
			depth++
		case r == ')' || r == ']':
			depth = max(0, depth-1)
		case r == ' ' && depth == 0:
			gap = i
		}
	}
	return gap
}
