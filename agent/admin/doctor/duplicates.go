package doctor

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/alias"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// twiceWithin limits all lookups of listedTwice together.
const twiceWithin = 2 * time.Second

// listedTwice warns of servers that an import has added beside a node with their short or full name.
func listedTwice(ctx context.Context, e *exam) []Finding {
	return findListedTwice(ctx, alias.System(), e.list().nodes)
}

func findListedTwice(ctx context.Context, resolver alias.Resolver, nodes []awa.Node) (found []Finding) {
	ctx, cancel := context.WithTimeout(ctx, twiceWithin)
	defer cancel()
	nodes = slices.SortedFunc(slices.Values(nodes), byRightToStay)
	nodes = slices.DeleteFunc(nodes, awa.Node.IsOutboundOnly) // nobody looks up their names
	nodes = slices.DeleteFunc(nodes, func(n awa.Node) bool { return n.Kind() == awa.KindHTTP })
	servers := make([]alias.Server, len(nodes))
	for i, n := range nodes {
		servers[i] = alias.Server{Name: n.Name, Host: n.Host}
	}
	var pairs, surplus, unknown []string
	isCandidate := func(p alias.Pair) bool { return mayRepeat(nodes[p.Second], nodes[p.First]) }
	for _, p := range resolver.Pairs(ctx, servers, isCandidate) {
		name := nodes[p.Second].Name
		pair := nodes[p.First].Name + " (also as " + name + ")"
		switch {
		case p.Err != nil:
			unknown = append(unknown, pair)
		case p.Same && !slices.Contains(surplus, name):
			pairs = append(pairs, pair)
			surplus = append(surplus, name)
		}
	}
	if len(pairs) > 0 {
		found = Warning(words.Count(len(pairs), "server")+verb(len(pairs), " is", " are")+" listed twice: "+
			words.First(pairs, maxNames),
			"Remove the imported "+verb(len(pairs), "copy", "copies")+". The next import puts the groups on the "+
				verb(len(pairs), "node that stays", "nodes that stay"),
			"awa-agent node remove "+strings.Join(surplus, " "))
	}
	if len(unknown) > 0 {
		found = append(found, Fine("Name lookups failed, so doctor can't tell whether "+
			words.Count(len(unknown), "server")+verb(len(unknown), " is", " are")+" listed twice: "+words.Some(unknown))...)
	}
	return found
}

// byRightToStay sorts imported nodes after all others, and otherwise older nodes first.
func byRightToStay(a, b awa.Node) int {
	switch {
	case a.Imported() == "" && b.Imported() != "":
		return -1
	case a.Imported() != "" && b.Imported() == "":
		return 1
	}
	return cmp.Compare(a.ID, b.ID)
}

// mayRepeat reports whether n can be an import's copy of kept. A list that has both with different ports means two
// services.
func mayRepeat(n, kept awa.Node) bool {
	isOtherService := n.Imported() == kept.Imported() && !slices.Equal(n.TCP(), kept.TCP())
	return n.Imported() != "" && !isOtherService
}
