// Package sites groups agents by site, and pools their paths into the lines between the sites. The terminal, the page
// and the series all get their figures here, so that they agree. It leaves the state of a single path to its callers.
//
// A site's name is text that a user has typed. This package never escapes it: each output does that in its own way.
package sites

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// Line sums up the paths from the agents of one site to those of another site, or of the same site.
type Line struct {
	From, To string // the sites; "" stands for the agents without one
	// Paths counts the known paths. Those that are not Reachable, Broken, Down or Closed lead to an offline agent.
	Paths                           int
	Reachable, Broken, Down, Closed int
	// Lossy counts the reachable paths that lose packets.
	Lossy int
	// RTT is the median round trip, or 0 if none is measured.
	RTT time.Duration
	// Loss is the paths' mean packet loss in percent, or nil if none is measured.
	Loss *float64
}

// Pool collects paths into lines.
type Pool struct {
	ends    map[string]end // by name; nil if no node has a site
	sites   []string       // in the order of compare
	lines   map[[2]int]*tally
	offline map[int]int // the number of agents from AddOffline, by site
}

// end is a node at which a path can start or end.
type end struct {
	site   int // an index of Pool.sites
	isDead bool
}

// tally is a line whose figures are still being collected.
type tally struct {
	Line
	roundTrips []time.Duration
	lossSum    float64
	losses     int
}

// NewPool returns an empty pool for the paths between nodes. If no node has a site, it stays empty.
func NewPool(nodes []awa.NodeStatus) *Pool {
	p := &Pool{lines: map[[2]int]*tally{}, offline: map[int]int{}}
	indexes := map[string]int{}
	for i := range nodes {
		indexes[awa.SiteOf(&nodes[i].Node)] = 0
	}
	p.sites = slices.SortedFunc(maps.Keys(indexes), compare)
	if len(p.sites) == 0 || p.sites[0] == "" {
		return p
	}
	for i, site := range p.sites {
		indexes[site] = i
	}
	p.ends = make(map[string]end, len(nodes))
	for i := range nodes {
		n := &nodes[i]
		p.ends[n.Node.Name] = end{site: indexes[awa.SiteOf(&n.Node)], isDead: diagnosis.IsDead(n.Verdict)}
	}
	return p
}

// compare orders sites by name, with "" last.
func compare(a, b string) int {
	if a == "" || b == "" {
		return cmp.Compare(b, a)
	}
	return words.CompareNames(a, b)
}

// AddOffline counts the offline agents among the selected nodes, except the outbound-only ones, which have no paths.
func (p *Pool) AddOffline(selected []awa.NodeStatus) {
	for i := range selected {
		n := &selected[i].Node
		if at := p.ends[n.Name]; at.isDead && n.Kind() == awa.KindAgent && !n.IsOutboundOnly() {
			p.offline[at.site]++
		}
	}
}

// Add adds a path to its line. It ignores a path with an unknown end.
func (p *Pool) Add(path awa.Path, isLossy bool) {
	from, hasFrom := p.ends[path.From]
	to, hasTo := p.ends[path.To]
	if !hasFrom || !hasTo {
		return
	}
	key := [2]int{from.site, to.site}
	t := p.lines[key]
	if t == nil {
		t = &tally{From: p.sites[from.site], To: p.sites[to.site]}
		p.lines[key] = t
	}
	t.Paths++
	switch {
	case to.isDead:
	case path.Closed:
		t.Closed++
	case path.Broken:
		t.Broken++
	case !path.Reachable:
		t.Down++
	default:
		t.addReachable(path, isLossy)
	}
}

func (t *tally) addReachable(path awa.Path, isLossy bool) {
	t.Reachable++
	if isLossy {
		t.Lossy++
	}
	if path.RTT > 0 {
		t.roundTrips = append(t.roundTrips, path.RTT)
	}
	if path.Loss != nil {
		t.lossSum += *path.Loss
		t.losses++
	}
}

// Lines returns the lines that have a path, sorted by From and then by To.
func (p *Pool) Lines() (lines []Line) {
	for _, key := range slices.SortedFunc(maps.Keys(p.lines), func(a, b [2]int) int { return slices.Compare(a[:], b[:]) }) {
		lines = append(lines, p.lines[key].line())
	}
	return lines
}

func (t *tally) line() Line {
	line := t.Line
	if len(t.roundTrips) > 0 {
		slices.Sort(t.roundTrips)
		line.RTT = t.roundTrips[(len(t.roundTrips)-1)/2]
	}
	if t.losses > 0 {
		line.Loss = new(math.Round(100*t.lossSum/float64(t.losses)) / 100)
	}
	return line
}
