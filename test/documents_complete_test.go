package test

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// TestDocuments_noCommitHashes keeps commit hashes, which mean nothing to a user, out of the documents and man pages.
// Only one section of docs/RELEASE.md names the builds that have no version.
func TestDocuments_noCommitHashes(t *testing.T) {
	t.Parallel()
	// Git abbreviates a hash to 7 to 12 digits. The ids in examples are longer.
	hash := regexp.MustCompile(`\b(?:[0-9a-f]{7,12}|[0-9a-f]{40})\b`)
	upgradeSection := regexp.MustCompile(`(?s)\n## Upgrade from a development build\n.*?\n## `)
	codeBlock := regexp.MustCompile("(?s)```.*?```|\\.Bd -literal.*?\\.Ed")
	for _, file := range tracked(t) {
		if path.Ext(file) != ".md" && path.Dir(file) != "packaging/man" {
			continue
		}
		text := codeBlock.ReplaceAllString(fileText(t, "../"+file), "")
		if file == "docs/RELEASE.md" {
			text = upgradeSection.ReplaceAllString(text, "")
		}
		for _, word := range hash.FindAllString(text, -1) {
			if strings.ContainsAny(word, "abcdef") { // not a number
				t.Errorf("%s names the commit %s: move the fact to the upgrade table of docs/RELEASE.md", file, word)
			}
		}
	}
}
