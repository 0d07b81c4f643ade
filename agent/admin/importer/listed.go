package importer

import (
	"slices"
	"strings"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/pkg/awa"
)

// asListed returns a copy of list in which a server with several addresses has the address of its node, if that is one of
// them. Releases differ in the address that they choose, and an unchanged file must not move a node.
func asListed(list *inventory.List, nodes []awa.Node) *inventory.List {
	byName := map[string]awa.Node{}
	for _, n := range nodes {
		byName[n.Key()] = n
	}
	isTaken := map[string]bool{}
	for _, s := range list.Servers {
		isTaken[awa.NameKey(s.Name)] = true
	}
	listed := *list
	listed.Servers = slices.Clone(list.Servers)
	for i := range listed.Servers {
		s := &listed.Servers[i]
		isInRow := func(n awa.Node) bool {
			return slices.ContainsFunc(s.Hosts, func(host string) bool { return strings.EqualFold(host, n.Host) })
		}
		node := byName[awa.NameKey(s.Name)]
		for _, name := range s.Names {
			other := byName[awa.NameKey(name)]
			if node.ID == 0 && isInRow(other) && !isTaken[other.Key()] {
				node = other
				s.Name = other.Name
				isTaken[other.Key()] = true
			}
		}
		if isInRow(node) {
			s.Host = node.Host
		}
	}
	return &listed
}
