package page

import (
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// Subject is what a filter looks at in a node.
type Subject struct {
	Labels map[string]string
	groups []string // see awa.Node.Groups
	texts  []string // its name, addresses and label values, in lower case
}

// SubjectOf returns what a filter looks at in a node.
func SubjectOf(n awa.Node) Subject {
	s := Subject{Labels: n.Labels, groups: n.Groups()}
	// Without the usual port, or many numbers would match every agent.
	s.texts = append(s.texts, n.Name, strings.TrimSuffix(n.ShownAddr(), ":"+awa.DefaultPort.String()))
	if w := n.Website(); w != nil {
		s.texts = append(s.texts, w.URL+"/", w.Connect) // a browser's address has the slash
	}
	s.texts = append(s.texts, s.groups...)
	for _, value := range n.Labels {
		s.texts = append(s.texts, value)
	}
	for i, text := range s.texts {
		s.texts[i] = strings.ToLower(awa.CleanText(text))
	}
	return s
}

// Matches reports whether a filter selects the node, whatever its case. KEY=VALUE must be a whole label or group. Any other
// filter can be a part of the name, the address, the URL or a label's value.
func (s Subject) Matches(filter string) bool {
	if key, value, hasValue := strings.Cut(filter, "="); hasValue && awa.CheckName(key) == nil { // a URL can have a = too
		return s.hasLabel(key, value)
	}
	part := strings.ToLower(filter)
	return slices.ContainsFunc(s.texts, func(text string) bool { return strings.Contains(text, part) })
}

func (s Subject) hasLabel(key, value string) bool {
	for k, v := range s.Labels {
		if strings.EqualFold(k, key) && strings.EqualFold(strings.TrimSpace(awa.CleanText(v)), value) {
			return true
		}
	}
	isWanted := func(group string) bool { return strings.EqualFold(group, value) }
	return strings.EqualFold(key, awa.LabelGroup) && slices.ContainsFunc(s.groups, isWanted)
}

// Matching returns the names of the nodes that a filter selects.
func Matching(nodes []awa.NodeStatus, filter string) (names []string) {
	for i := range nodes {
		if n := nodes[i].Node; SubjectOf(n).Matches(filter) {
			names = append(names, n.Name)
		}
	}
	return names
}
