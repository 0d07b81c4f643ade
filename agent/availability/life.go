package availability

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// life has the earliest times that any record gives for a node; see awa.NodeRecord. An agent that was away, or joined later,
// knows only later ones.
type life struct {
	joined, firstUp, removed int64
	// newUntil is when the observers had seen the node online since it was added, or 0 if none saw it join. Until then, its
	// address may be wrong, or not in use yet.
	newUntil int64
}

// lifeOf returns the life of a node. Its own record counts only if it has no other, because an agent always reaches itself.
func (r *Records) lifeOf(id uint64) life {
	records := r.recordsOf(id)
	if r.own[id] != nil && len(records) > 1 {
		records = records[1:]
	}
	l := life{firstUp: awa.NeverUp}
	for _, n := range records {
		l.joined = earliestKnown(l.joined, n.Joined)
		l.removed = earliestKnown(l.removed, n.Removed)
		l.firstUp = min(l.firstUp, n.FirstUp) // a record that doesn't tell may have seen it online at any time
	}
	for _, n := range records {
		if l.joined != 0 && areTogether(n.FirstUp, l.firstUp) {
			l.newUntil = max(l.newUntil, n.FirstUp)
		}
	}
	return l
}

// recordsOf returns all records of a node, its own first.
func (r *Records) recordsOf(id uint64) []*awa.NodeRecord {
	all := []*awa.NodeRecord{r.own[id]}
	for _, w := range r.observers {
		if w.id != id {
			all = append(all, w.nodes[id])
		}
	}
	return slices.DeleteFunc(all, func(n *awa.NodeRecord) bool { return n == nil })
}

// earliestKnown returns the earlier of two times, of which 0 is unknown.
func earliestKnown(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// listed returns the time in which the node is known to have been on the list. Its start is never, and its end 0, if that
// is unknown.
func (l life) listed(isRemoved bool) period {
	p := period{cmp.Or(l.joined, l.firstUp, never), time.Now().UnixNano()}
	if isRemoved {
		p.to = l.removed
	}
	return p
}
