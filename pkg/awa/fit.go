package awa

import "strings"

// Every answer about a whole list must be one that its readers take. So a list has bounds, which are
// checked where an edit comes in, and not where it is decided: voters decide alike, those of older programs too.
const (
	// maxWeight is the most bytes of a list in an answer, about.
	maxWeight = MaxNodes * 2 << 10
	// bareWeight is what a node without labels has, with what was seen of it and what its agent says.
	bareWeight = 1200
)

// weight is about how many bytes a node has in an answer.
func (n Node) weight() int {
	size := bareWeight
	for key, value := range n.Labels {
		size += len(key) + len(value) + len(`"":"",`)
		size += strings.Count(value, `"`) + strings.Count(value, `\`) // JSON escapes them
	}
	for _, what := range n.Configured {
		size += len(what) + len(`"",`)
	}
	for key, value := range n.Extra {
		size += len(key) + len(value) + len(`"":,`)
	}
	return size
}

// Fits returns why an edit does not fit into the list, if so: a Fault with ErrConflict. There is always room for an
// edit that adds neither a node nor labels, and for one that was made already and is sent again. Edits that come in
// at the same moment may go beyond the bounds by as much as they add, which MaxRead allows for.
func (l *List) Fits(p ParsedEdit) error {
	if _, made := l.Draft().Repeated(p.edit.Key); made {
		return nil
	}
	old, exists := l.nodes[p.data.node.ID]
	more := 0
	switch p.edit.Action {
	case Create:
		if len(l.nodes) >= MaxNodes {
			return Faultf(ErrConflict, "%s can't be added: the list has %d nodes and at most %d are allowed: remove "+
				"nodes first", p.data.node.Name, len(l.nodes), MaxNodes)
		}
		more = p.data.node.weight()
	case Update:
		if !exists {
			return nil // which is for the voters to say
		}
		more = merge(old, p.data).weight() - old.weight()
	}
	if more > 0 && l.weight+more > maxWeight {
		return Faultf(ErrConflict, "there is no room for %s with its labels: the list is limited to %d MB: remove "+
			"labels or nodes first", p.data.node.Name, maxWeight/1_000_000)
	}
	return nil
}
