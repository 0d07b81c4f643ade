package awa

import "strings"

// A list has size limits so that clients accept every answer that contains all of it. The limits are checked when
// an edit arrives, not when it is decided, because voters of all versions must decide the same way.
const (
	// maxWeight is the approximate size limit of a list in an answer, in bytes.
	maxWeight = MaxNodes * 2 << 10
	// bareWeight is the size of a node without labels, including its status and its agent's Self.
	bareWeight = 1200
)

// weight returns the approximate size of the node in an answer, in bytes.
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

// Fits returns a Fault with ErrConflict if the edit would make the list too large. A repeated edit always fits, as
// does an edit that adds neither a node nor labels. Concurrent edits can exceed the limits by as much as they add;
// MaxRead allows for that.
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
			return nil // the voters will refuse it
		}
		more = merge(old, p.data).weight() - old.weight()
	}
	if more > 0 && l.weight+more > maxWeight {
		return Faultf(ErrConflict, "there is no room for %s with its labels: the list is limited to %d MB: remove "+
			"labels or nodes first", p.data.node.Name, maxWeight/1_000_000)
	}
	return nil
}
