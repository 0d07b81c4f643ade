package doctor

import (
	"slices"
	"strings"
)

// ignoredURLParts warns of the parts of notify URLs that have no effect.
func ignoredURLParts(s Server) (found []Finding) {
	for _, t := range s.Targets {
		for _, part := range t.URL.Ignored() {
			text := "The agent sends to " + t.URL.String() + " (notify), but ignores " + part.Name + " in its URL"
			if slices.ContainsFunc(found, func(f Finding) bool { return f.Text == text }) {
				continue // each recipient of a URL is a target
			}
			var commands []string
			if s.Settings["notify"] != nil {
				commands = []string{s.Edit("notify")}
			}
			found = append(found, Warning(text, strings.ToUpper(part.Remedy[:1])+part.Remedy[1:], commands...)...)
		}
	}
	return found
}
