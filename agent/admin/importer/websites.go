package importer

import (
	"fmt"
	"slices"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
)

// A website is not a server. An import doesn't see it, and only leaves its name alone.

// withoutWebsites returns a copy of nodes that has only servers.
func withoutWebsites(nodes []awa.Node) []awa.Node {
	return slices.DeleteFunc(slices.Clone(nodes), nodeedit.IsWebsite)
}

// skipWebsiteNames removes the servers from list whose names websites among nodes have, and describes each.
func skipWebsiteNames(list *inventory.List, nodes []awa.Node) (skipped []string) {
	isTaken := map[string]bool{}
	for _, n := range nodes {
		isTaken[n.Key()] = nodeedit.IsWebsite(n)
	}
	hasTakenName := func(s inventory.Server) bool { return isTaken[awa.NameKey(s.Name)] }
	for _, s := range list.Servers {
		if hasTakenName(s) {
			skipped = append(skipped, fmt.Sprintf("%s: a website has that name. To import the server, first run "+
				"awa-agent node set %[1]s --name NEW_NAME", s.Name))
		}
	}
	list.Servers = slices.DeleteFunc(slices.Clone(list.Servers), hasTakenName)
	list.Unaddressed = slices.DeleteFunc(slices.Clone(list.Unaddressed), hasTakenName)
	return skipped
}

// SkippedForWebsites describes each server that is left out because a website has its name.
func (p *Plan) SkippedForWebsites() []string { return p.skippedForWebsites }
