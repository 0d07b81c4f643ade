package report

import (
	"cmp"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// nodeName is a node's name as it is in a text.
func nodeName(name string) string {
	return cmp.Or(words.CutBytes(plain(name), awa.MaxName, "..."), "?")
}

// namesText names nodes in about room bytes: "n1-n9, n12 and 7 more".
func namesText(nodes []awa.NodeStatus, room int) string { return joinNames(namesOf(nodes), room) }

func namesOf(nodes []awa.NodeStatus) []string {
	return each(nodes, func(n awa.NodeStatus) string { return n.Node.Name })
}

// joinNames is namesText for names.
func joinNames(names []string, room int) string { return words.Names(each(names, nodeName), room) }

// CompareNames compares names as a person sorts them: web2 before web10, without regard to case.
func CompareNames(a, b string) int { return words.CompareNames(a, b) }
