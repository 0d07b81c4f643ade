package awa

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Unwatched is a group of nodes that ask for the same labels in Node.From, which no agent has.
type Unwatched struct {
	From  map[string]string
	Nodes []Node
}

// LabelsText names the missing labels: "the label site=b", or "the labels net=bmc site=b".
func (u Unwatched) LabelsText() string {
	words := []string{"the label"}
	if len(u.From) > 1 {
		words[0] = "the labels"
	}
	for _, key := range slices.Sorted(maps.Keys(u.From)) {
		words = append(words, key+"="+u.From[key])
	}
	return strings.Join(words, " ")
}

// FindUnwatched returns those of nodes that no registered agent in list may watch, grouped in order of appearance.
func FindUnwatched(list, nodes []Node) []Unwatched {
	var groups []Unwatched
	index := map[string]int{} // by the text of From
	for _, n := range nodes {
		from := n.From()
		if from == nil {
			continue
		}
		key := fmt.Sprintf("%q", from) // sorted by label
		i, known := index[key]
		if !known {
			i = len(groups)
			index[key] = i
			groups = append(groups, Unwatched{From: from})
		}
		groups[i].Nodes = append(groups[i].Nodes, n)
	}
	return slices.DeleteFunc(groups, func(g Unwatched) bool {
		return slices.ContainsFunc(list, func(n Node) bool {
			return n.UID != "" && n.HasLabels(g.From)
		})
	})
}
