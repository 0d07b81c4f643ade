package page

import (
	"regexp"
	"strings"
)

// longName matches what may be a host name that is too long for a phone's narrowest column.
var longName = regexp.MustCompile(`[\w.-]{17,}`)

// dotBeforeLetter doesn't match in a number or an IP address.
var dotBeforeLetter = regexp.MustCompile(`\.([A-Za-z])`)

// withBreaks returns a page in which a line can break after each dot of a long name, as it can after a hyphen. The
// templates have escaped the text, so each < begins a tag.
func withBreaks(html string) []byte {
	page := make([]byte, 0, len(html))
	addBreaks := func(name string) string { return dotBeforeLetter.ReplaceAllString(name, ".<wbr>$1") }
	for part := range strings.SplitAfterSeq(html, "<") {
		tag, text, isTag := strings.Cut(part, ">")
		element, _, _ := strings.Cut(tag, " ")
		takesNoTags := element == "style" || element == "title" || element == "text"
		if isTag && !takesNoTags && strings.Contains(text, ".") {
			part = tag + ">" + longName.ReplaceAllStringFunc(text, addBreaks)
		}
		page = append(page, part...)
	}
	return page
}
