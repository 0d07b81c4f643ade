package cli

import (
	"cmp"
	"maps"
	"strconv"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
)

// websiteChanges describes the changes of URL and options, if the node is a website before or after a change. It also
// returns both nodes without what it has described.
func websiteChanges(before, after awa.Node) (parts []string, restBefore, restAfter awa.Node) {
	if !nodeedit.IsWebsite(before) && !nodeedit.IsWebsite(after) {
		return nil, before, after
	}
	add := func(field, from, to string) {
		if from != to {
			parts = append(parts, field+" "+cmp.Or(from, "none")+" → "+cmp.Or(to, "none"))
		}
	}
	add("address", before.ShownAddr(), after.ShownAddr())
	was, is := websiteOf(before), websiteOf(after)
	add("contains", quotedIfSet(was.Contains), quotedIfSet(is.Contains))
	add("status", statusText(was.Status), statusText(is.Status))
	add("insecure", strconv.FormatBool(was.Insecure), strconv.FormatBool(is.Insecure))
	restBefore = withoutKeys(before, append(awa.KindKeys(), awa.KeyImportRecord))
	restAfter = after
	if nodeedit.IsWebsite(after) {
		restAfter = withoutKeys(after, append(awa.KindKeys(), awa.KeyImportRecord))
	}
	restBefore.Host = after.Host
	restBefore.Port = after.Port
	if !restAfter.Kind().UsesPort() { // awa.DifferencesText leaves out the port of such a node
		restBefore.Port = 0
	}
	return parts, restBefore, restAfter
}

func quotedIfSet(text string) string {
	if text == "" {
		return ""
	}
	return awa.ShellWord(text)
}

// withoutKeys returns n without some keys of its Extra.
func withoutKeys(n awa.Node, keys []string) awa.Node {
	n.Extra = maps.Clone(n.Extra)
	for _, key := range keys {
		delete(n.Extra, key)
	}
	return n
}
