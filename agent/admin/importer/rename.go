package importer

import (
	"reflect"
	"slices"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
)

// rename is a website of the list, and the source's node that has its URL under another name.
type rename struct {
	entry inventory.Server
	old   awa.Node
}

// renames returns the websites among entries that have only got a new name, in an order in which each name is free.
// Names that are swapped never become free, so those nodes keep their names and change their URLs.
func (p *Plan) renames(entries []inventory.Server, nodes []awa.Node) (renames []rename) {
	isTaken := map[string]bool{}
	for _, n := range nodes {
		isTaken[n.Key()] = true
	}
	candidates := p.renameCandidates(entries, nodes)
	for {
		i := slices.IndexFunc(candidates, func(r rename) bool { return !isTaken[awa.NameKey(r.entry.Name)] })
		if i < 0 {
			return renames
		}
		next := candidates[i]
		renames = append(renames, next)
		isTaken[awa.NameKey(next.entry.Name)] = true
		isTaken[next.old.Key()] = false
		candidates = slices.DeleteFunc(candidates, func(r rename) bool { return r.old.ID == next.old.ID })
	}
}

// renameCandidates pairs each website with the source's nodes that have its URL, unless the list still has that node
// with its name and URL, or has skipped it. One URL can be several nodes, so pairs with the same options come first.
func (p *Plan) renameCandidates(entries []inventory.Server, nodes []awa.Node) []rename {
	byTarget := map[string][]inventory.Server{}
	for _, s := range entries {
		if s.Website != nil {
			target := inventory.Target(*s.Website)
			byTarget[target] = append(byTarget[target], s)
		}
	}
	var alike, others []rename
	for _, n := range nodes {
		if !nodeedit.IsWebsite(n) || !p.source.owns(n) {
			continue
		}
		sites := byTarget[importedTarget(n)]
		isListed := slices.ContainsFunc(sites, func(s inventory.Server) bool { return awa.NameKey(s.Name) == n.Key() })
		isSkipped := slices.ContainsFunc(p.list.Skipped, func(s inventory.Skipped) bool { return awa.NameKey(s.Name) == n.Key() })
		if isListed || isSkipped {
			continue
		}
		for _, s := range sites {
			if reflect.DeepEqual(optionsOf(*s.Website), recordOf(n).Options) {
				alike = append(alike, rename{entry: s, old: n})
			} else {
				others = append(others, rename{entry: s, old: n})
			}
		}
	}
	return append(alike, others...)
}
