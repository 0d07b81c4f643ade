package loss

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// The limits of the rule. Lower limits warn of 0.5 % loss by chance: see TestSimulation.
const (
	minSamples  = 30 // of a path that counts
	manyLost    = 10 // lost samples that chance hardly explains
	someLost    = 3  // lost samples with which a path supports the blame of a link
	suspectLost = 4  // lost samples that excuse a silence before anything is blamed

	linkPercent    = 4.0
	linkEndPercent = 1.5
	pathEndLost    = 2
)

// Path is what is known of the path between the judged node and an agent.
type Path struct {
	Agent string // its name
	// In has the samples from the agent to the node, and Out those from the node to the agent.
	In, Out awa.Samples
	// AgentBlamed is set while the agent blames its own link.
	AgentBlamed bool
	// Site is the agent's site, or "". LineBlamed is set while the line to that site is blamed.
	Site       string
	LineBlamed bool
}

// isExplained reports whether the path's loss is blamed on something other than the judged node or the path itself.
func (p *Path) isExplained() bool { return p.AgentBlamed || p.LineBlamed }

// Verdict is the result of Judge. The zero Verdict means that the loss is not measured.
type Verdict struct {
	Measured bool
	Percent  float64 // in the worse direction
	// Link is when the node's link was first blamed, or zero if it isn't. Of counts the node's paths. SeenBy counts
	// those that lose packets.
	Link       time.Time
	SeenBy, Of int
	// Suspects are the paths to the node that lose packets while neither end's link is blamed, the worst first.
	Suspects []Suspect
}

// Suspect is a path that loses packets.
type Suspect struct {
	Agent   string
	Percent float64
	Since   time.Time
	// Blamed is set once it is clear that no link will be blamed instead.
	Blamed bool
}

// Judge returns the verdict on a node, given the previous one. wait is how long a path is only suspected.
func Judge(before Verdict, paths []Path, now time.Time, wait time.Duration) Verdict {
	in := measure(paths, func(p *Path) awa.Samples { return p.In })
	out := measure(paths, func(p *Path) awa.Samples { return p.Out })
	if len(in.paths) == 0 && len(out.paths) == 0 {
		return Verdict{}
	}
	v := Verdict{Measured: true}
	wasBlamed := !before.Link.IsZero()
	for _, d := range []direction{in, out} {
		isBlamed := d.showsLossyLink() || (wasBlamed && d.pooled.percent() >= linkEndPercent)
		if !isBlamed {
			continue
		}
		v.Link = cmp.Or(before.Link, now)
		if percent := recentPercent(d.paths); percent > v.Percent {
			v.Percent = percent
			v.SeenBy = d.seenBy()
			v.Of = len(d.paths) + d.outliers
		}
	}
	if !v.Link.IsZero() {
		return v
	}
	v.Percent = max(in.pooled.percent(), out.pooled.percent())
	if len(paths) == 1 {
		wait = 0
	}
	v.Suspects = suspects(before.Suspects, paths, now, wait)
	return v
}

// suspects returns the paths that lose packets on their way to a node whose link is not blamed.
func suspects(before []Suspect, paths []Path, now time.Time, wait time.Duration) []Suspect {
	var all []Suspect
	for i := range paths {
		p := &paths[i]
		if p.isExplained() || p.In.Len() < minSamples || p.In.Lost() <= pathEndLost {
			continue
		}
		s := Suspect{Agent: p.Agent, Since: now}
		if j := slices.IndexFunc(before, func(s Suspect) bool { return s.Agent == p.Agent }); j >= 0 {
			s = before[j]
		}
		if !s.Blamed && p.In.Lost() < manyLost {
			continue
		}
		s.Blamed = s.Blamed || now.Sub(s.Since) >= wait
		s.Percent = recentPercent([]awa.Samples{p.In})
		all = append(all, s)
	}
	slices.SortStableFunc(all, func(a, b Suspect) int { return cmp.Compare(b.Percent, a.Percent) })
	return all
}
