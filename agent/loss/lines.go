package loss

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// A line between two sites is blamed if most agents at one of them lose packets with the other site, and at neither site
// most agents lose packets with their own. Every agent decides that from the ping answers.

// minMembers is how many agents both sites of a line need. One server's line can't be told from its link.
const minMembers = 2

// lines has the blamed lines of each site. It is not modified.
type lines map[string][]line

// line is a blamed line, as one of its sites sees it.
type line struct {
	awa.LossySite          // the other site
	peers         []member // its agents
}

// member is an agent at a site.
type member struct {
	name    string
	missing []uint64        // the sorted ids of the nodes that it doesn't reach
	reports []awa.LossySite // with times by this agent's clock
}

// linesOf returns the blamed lines, given the statuses of a background sweep.
func linesOf(nodes []awa.NodeStatus) lines {
	reports := func(n awa.NodeStatus) bool { return n.Self != nil && n.Self.Loss != nil && len(n.Self.Loss.Sites) > 0 }
	if !slices.ContainsFunc(nodes, reports) {
		return nil
	}
	members := membersOf(nodes)
	for site, agents := range members {
		if _, isLossyInside := reportOfMost(agents, site); isLossyInside || len(agents) < minMembers {
			delete(members, site)
		}
	}
	all := lines{}
	for site, agents := range members {
		for other, peers := range members {
			seen, isBlamed := reportOfMost(agents, other)
			if theirs, ok := reportOfMost(peers, site); ok && !isBlamed {
				seen = awa.LossySite{Site: other, In: theirs.Out, Out: theirs.In, Since: theirs.Since}
				isBlamed = true
			}
			if isBlamed {
				all[site] = append(all[site], line{seen, peers})
			}
		}
		slices.SortFunc(all[site], func(a, b line) int { return cmp.Compare(a.Site, b.Site) })
	}
	return all
}

// membersOf returns the online agents of each site that the others ping, except those whose own links are blamed.
func membersOf(nodes []awa.NodeStatus) map[string][]member {
	members := map[string][]member{}
	for i := range nodes {
		st := &nodes[i]
		site := awa.SiteOf(&st.Node)
		if site == "" || st.Verdict != awa.Online || st.Self == nil || st.Node.IsOutboundOnly() {
			continue
		}
		loss := cmp.Or(st.Self.Loss, &awa.Loss{})
		if loss.Link != nil {
			continue
		}
		m := member{name: st.Node.Name, missing: st.Self.NotOnline()}
		for _, report := range loss.Sites {
			report.Since = min(max(0, report.Since-int64(st.Skew.Round(time.Second).Seconds())), awa.MaxUnix)
			m.reports = append(m.reports, report)
		}
		members[site] = append(members[site], m)
	}
	return members
}

// reportOfMost returns the mean of some agents' reports about a site. ok is true if most of the agents report it.
func reportOfMost(agents []member, site string) (mean awa.LossySite, ok bool) {
	count := 0
	for _, m := range agents {
		for _, report := range m.reports {
			if report.Site == site {
				count++
				mean.In += report.In
				mean.Out += report.Out
				mean.Since = min(cmp.Or(mean.Since, report.Since), report.Since)
				break
			}
		}
	}
	if 2*count <= len(agents) {
		return awa.LossySite{}, false
	}
	mean.Site = site
	mean.In = toTenths(mean.In / float64(count))
	mean.Out = toTenths(mean.Out / float64(count))
	return mean, true
}

// has reports whether the line between two sites is blamed.
func (all lines) has(site, other string) bool {
	return slices.ContainsFunc(all[site], func(l line) bool { return l.Site == other })
}

// addTo returns an agent's loss with its blamed lines in place of its own reports about sites, and with their paths.
func (all lines) addTo(loss *awa.Loss, n *awa.Node) *awa.Loss {
	own := all[awa.SiteOf(n)]
	if loss == nil || len(own)+len(loss.Sites) == 0 {
		return loss
	}
	result := *loss
	result.Sites = nil
	if loss.Link != nil {
		return &result
	}
	result.Paths = slices.Clone(loss.Paths)
	for _, l := range own[:min(len(own), awa.MaxLossySites)] {
		result.Sites = append(result.Sites, l.LossySite)
		result.Paths = append(result.Paths, l.pathsTo(n, loss.Paths)...)
	}
	slices.SortStableFunc(result.Paths, func(a, b awa.LossyPath) int { return cmp.Compare(b.Percent, a.Percent) })
	result.MorePaths += max(0, len(result.Paths)-awa.MaxLossyPaths)
	result.Paths = result.Paths[:min(len(result.Paths), awa.MaxLossyPaths)]
	return &result
}

// pathsTo returns the line's working paths to a node that are not among the known ones, unless only the other direction
// loses packets.
func (l line) pathsTo(n *awa.Node, known []awa.LossyPath) (paths []awa.LossyPath) {
	if l.In < min(linkEndPercent, l.Out/2) {
		return nil
	}
	for _, peer := range l.peers {
		_, misses := slices.BinarySearch(peer.missing, n.ID)
		isKnown := slices.ContainsFunc(known, func(p awa.LossyPath) bool { return p.From == peer.name })
		if !misses && !isKnown {
			paths = append(paths, awa.LossyPath{From: peer.name, Percent: l.In, Since: l.Since})
		}
	}
	return paths
}
