package cli

import (
	"path"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// Patterns for node names mean the same as in check_awa, except that a flag can have several, separated by commas.

// checkPatterns returns an error for a malformed pattern. One that merely can't match a name gets a warning instead,
// because scheduled jobs have been running with such patterns.
func checkPatterns(patterns []string) error {
	for _, pattern := range patterns {
		if _, malformed := path.Match(pattern, ""); malformed != nil {
			_, err := report.ParseGlob(pattern)
			return err
		}
	}
	return nil
}

// warnOfPatterns prints a warning for each pattern that is ignored, or that older versions read differently.
func warnOfPatterns(std streams, flag string, patterns []string) {
	for _, pattern := range patterns {
		glob, err := report.ParseGlob(pattern)
		switch {
		case err != nil:
			printf(std.err, "Warning: part of %s is ignored: %s.\n", flag, err.Error())
		case strings.Contains(pattern, "[!"):
			printf(std.err, "Warning: in %s, [!...] now matches the characters that are not listed, as in check_awa. "+
				"To confirm that, write %s\n", flag, awa.ShellWord(glob.String()))
		}
	}
}

// matchesName reports whether the name of n matches one of the patterns, ignoring case.
func matchesName(patterns []string, n awa.Node) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		glob, err := report.ParseGlob(pattern)
		isMatch, _ := path.Match(awa.NameKey(glob.String()), n.Key())
		return err == nil && isMatch
	})
}
