package diagnosis

import (
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Sites are the two ends of a line, in alphabetical order. The zero Sites mean no line. Agents store and exchange its JSON.
type Sites [2]string

// maxSiteName limits a site's name in a sentence, in bytes.
const maxSiteName = 40

// String returns "between fra and nyc".
func (s Sites) String() string {
	name := func(site string) string { return words.Shorten(awa.CleanText(site), maxSiteName) }
	return "between " + name(s[0]) + " and " + name(s[1])
}

// sitesOf returns the line that a path runs over, or the zero Sites.
func sitesOf(a, b *awa.Node) Sites {
	first, second := awa.SiteOf(a), awa.SiteOf(b)
	if first == "" || second == "" || first == second {
		return Sites{}
	}
	return Sites{min(first, second), max(first, second)}
}

// withSites sets Sites in the findings about single paths, wherever they include most paths of a line.
func (v *view) withSites(findings []Finding) []Finding {
	if v.partial || v.Whole != nil {
		return findings
	}
	affected := map[Sites]map[[2]uint64]bool{}
	for i := range findings {
		p := &findings[i].Paths[0]
		if sites := sitesOf(&p.A, &p.B); sites != (Sites{}) {
			if affected[sites] == nil {
				affected[sites] = map[[2]uint64]bool{}
			}
			affected[sites][idsOf(p.A.ID, p.B.ID)] = true
		}
	}
	isNamed := map[Sites]bool{}
	for sites, paths := range affected {
		isNamed[sites] = v.isMostOfLine(sites, paths) || (findings[0].Cause == LossyPath && v.isLossyLine(sites))
	}
	for i := range findings {
		p := &findings[i].Paths[0]
		if sites := sitesOf(&p.A, &p.B); isNamed[sites] {
			findings[i].Sites = sites
		}
	}
	return findings
}

// idsOf identifies the path between two nodes, whichever comes first.
func idsOf(a, b uint64) [2]uint64 { return [2]uint64{min(a, b), max(a, b)} }

// isMostOfLine reports whether some paths are more than half of a line's. It doesn't count other paths that are accepted
// as closed, have never worked, or have an offline end.
func (v *view) isMostOfLine(sites Sites, affected map[[2]uint64]bool) bool {
	var ends [2][]uint64
	unused := map[[2]uint64]bool{}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		side := slices.Index(sites[:], awa.SiteOf(&n.Node))
		isReached := n.Verdict == awa.Online || n.Verdict == awa.Unreachable
		if side < 0 || !isReached || !n.Node.AcceptsCalls() {
			continue
		}
		ends[side] = append(ends[side], n.Node.ID)
		others := n.Node.ClosedPaths()
		if n.Self != nil {
			others = slices.Concat(others, n.Self.NeverReached)
		}
		for _, other := range others {
			unused[idsOf(n.Node.ID, other)] = true
		}
	}
	unaffected := 0
	for _, a := range ends[0] {
		for _, b := range ends[1] {
			if path := idsOf(a, b); !affected[path] && !unused[path] {
				unaffected++
			}
		}
	}
	return len(affected) > unaffected
}

// isLossyLine reports whether the status blames a line for losing packets. It lists only some of a large line's paths.
func (v *view) isLossyLine(sites Sites) bool {
	isOtherEnd := func(s awa.LossySite) bool { return s.Site == sites[1] }
	return slices.ContainsFunc(v.Nodes, func(n awa.NodeStatus) bool {
		return awa.SiteOf(&n.Node) == sites[0] && n.Loss != nil && slices.ContainsFunc(n.Loss.Sites, isOtherEnd)
	})
}

// isLine reports whether the finding's paths are named by their sites. Paths that share an end keep their names, because
// that server may be at fault.
func (f Finding) isLine() bool {
	if f.Sites == (Sites{}) || len(f.Paths) == 0 {
		return false
	}
	isShared := func(end awa.Node) bool { return len(f.otherEnds(end.Name)) == len(f.Paths) }
	return !isShared(f.Paths[0].A) && !isShared(f.Paths[0].B)
}

// lineWordings replace the wordings of a finding for which isLine is true.
var lineWordings = map[Cause]wording{
	BrokenPath: {
		title: title{"The line {sites} is {still}broken", "The line {sites} works again", "The line {sites} was broken"},
		why:   "{pathCount} fail, and other agents reach both sites",
		on:    "{pathEnd}",
		do:    "test the way to {pathTarget}, and check the routers, firewalls and VPN {sites}"},
	LossyPath: {
		title: title{"The line {sites} is {still}" + awa.LosingPackets, "The line {sites} has stopped " + awa.LosingPackets,
			"The line {sites} was " + awa.LosingPackets},
		why: "{loss}",
		do:  "check the load and the routers of the line, starting with the route {worstPath}"},
}

// lineLapseTitles replace lapseTitles likewise.
var lineLapseTitles = map[Lapse]string{
	Unmeasured: "Packet loss is no longer measured on the line {sites}",
	Elsewhere:  "Packet loss is no longer traced to the line {sites}",
	Accepted:   "The line {sites} is accepted as closed",
	Unwatched:  "{pathCount} {sites} are no longer watched",
}

// pathCount returns "144 paths".
func (f Finding) pathCount() string {
	if f.HasMorePaths {
		return "over " + words.Count(len(f.Paths), "path")
	}
	return words.Count(len(f.Paths), "path")
}

// endedLine returns the Sites of a path's alarm that has ended, unless their line still has that problem.
func (s *Survey) endedLine(ended Finding) Sites {
	if s.openLines[ended.Cause][ended.Sites] {
		return Sites{}
	}
	return ended.Sites
}

// openLinesOf returns the lines that some findings name, by cause.
func openLinesOf(findings []Finding) map[Cause]map[Sites]bool {
	open := map[Cause]map[Sites]bool{BrokenPath: {}, LossyPath: {}}
	for i := range findings {
		if f := &findings[i]; f.Sites != (Sites{}) {
			open[f.Cause][f.Sites] = true
		}
	}
	return open
}
