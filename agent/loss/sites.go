package loss

import (
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Each agent pools its paths to each site, which shows a loss minutes before a single path does. lines.go combines the
// results of all agents.

const (
	// recentSamples is how many of each path's newest samples show a loss that has just begun: two minutes.
	recentSamples = 2 * slotChecks
	// ownSitePercent is the loss that an agent reports for its own site. It is low, so that a lossy switch shows there
	// before the other sites blame their lines.
	ownSitePercent = 2.0
)

// Site is a site whose paths to or from the judged agent lose packets.
type Site struct {
	Name    string
	In, Out float64 // in percent
	Since   time.Time
}

// judgeSites returns the sites with which an agent loses packets on most paths, given the previous result. own is the
// agent's site.
func judgeSites(before []Site, paths []Path, own string, now time.Time) (all []Site) {
	if own == "" {
		return nil
	}
	in, out := map[string][]awa.Samples{}, map[string][]awa.Samples{}
	for _, p := range paths {
		if p.Site != "" && !p.AgentBlamed && min(p.In.Len(), p.Out.Len()) >= minSamples {
			in[p.Site] = append(in[p.Site], p.In)
			out[p.Site] = append(out[p.Site], p.Out)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(in)) {
		site := Site{Name: name, Since: now}
		limit := limits{lost: manyLost, percent: linkPercent, isWidespread: true}
		if name == own {
			limit = limits{lost: someLost, percent: ownSitePercent, isWidespread: true}
		}
		if i := slices.IndexFunc(before, func(s Site) bool { return s.Name == name }); i >= 0 {
			site = before[i]
			limit = limits{percent: linkEndPercent}
		}
		if limit.areReachedBy(in[name]) || limit.areReachedBy(out[name]) {
			site.In = recentPercent(in[name])
			site.Out = recentPercent(out[name])
			all = append(all, site)
		}
	}
	return all
}

// limits say from when one direction of some paths counts as lossy.
type limits struct {
	lost         int
	percent      float64
	isWidespread bool // most paths must have lost a sample
}

// areReachedBy reports whether the paths reach the limits, either lately or with all their samples.
func (l limits) areReachedBy(paths []awa.Samples) bool {
	return slices.ContainsFunc([]int{recentSamples, awa.MaxSamples}, func(n int) bool {
		lossy := 0
		for _, s := range paths {
			lossy += min(1, s.Newest(n).Lost())
		}
		pooled := pool(paths, n)
		return pooled.lost >= l.lost && pooled.percent() >= l.percent && (!l.isWidespread || 2*lossy > len(paths))
	})
}
