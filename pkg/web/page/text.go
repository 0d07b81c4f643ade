package page

import (
	"regexp"
	"strings"
)

// split splits the text of a health code into what is wrong and what to do.
func split(text string) (s struct{ What, Do string }) {
	s.What, s.Do, _ = strings.Cut(text, ": ")
	return s
}

// part is a piece of text. Commands are separate parts, so that one click selects them.
type part struct {
	Text    string
	Command bool
}

// command matches commands in a text. Only commands that edit the list have arguments, which run to the end of the
// clause.
var command = regexp.MustCompile(`\b(?:systemctl [a-z-]+ awa-agent|journalctl -u awa-agent|check_awa -v+|` +
	`awa-agent (?:node (?:add|set|remove|maintain)(?: [\w/:-]+(?:\.[\w/:-]+)*)*|` +
	`node list|key new|doctor|changes|events|recover))\b`)

// parts splits a text at its commands.
func parts(text string) (all []part) {
	last := 0
	for _, at := range command.FindAllStringIndex(text, -1) {
		if at[0] > last {
			all = append(all, part{text[last:at[0]], false})
		}
		all = append(all, part{text[at[0]:at[1]], true})
		last = at[1]
	}
	if last < len(text) {
		all = append(all, part{text[last:], false})
	}
	return all
}
