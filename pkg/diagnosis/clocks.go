package diagnosis

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// CertainSkew returns a lower bound on how far a node's clock is from the observer's clock, and whether that is known.
// The measurement error is half the round trip.
func CertainSkew(n awa.NodeStatus) (skew time.Duration, known bool) {
	return max(0, n.Skew.Abs()-n.SkewError), n.SkewError > 0
}

// OwnClockIsWrong reports whether the observer's clock is the likely fault, given how many of the compared clocks
// differ from it.
func OwnClockIsWrong(differing, compared int) bool { return differing > 1 && 2*differing > compared }

// ofClocks returns a finding for each clock that is more than awa.DefaultMaxSkew from the observer's clock, or one for
// the observer if its own clock is wrong.
func (v *view) ofClocks() (all []Finding) {
	compared := 0
	for i := range v.Nodes {
		n := &v.Nodes[i]
		skew, known := CertainSkew(*n)
		if n.Verdict != awa.Online || !known || n.Node.Name == v.Agent {
			continue
		}
		compared++
		if skew > awa.DefaultMaxSkew {
			f := v.newWarning(n.Node, ClockDiffers)
			f.Code = awa.ClockSkew
			f.Detail = awa.Ago(n.Skew.Abs())
			all = append(all, f)
		}
	}
	own := slices.IndexFunc(v.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == v.Agent })
	if own < 0 || !OwnClockIsWrong(len(all), compared) {
		return all
	}
	f := v.newWarning(v.Nodes[own].Node, OwnClockWrong)
	f.Code = awa.ClockSkew
	f.Detail = all[0].Detail
	return []Finding{f}
}
