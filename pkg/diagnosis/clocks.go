package diagnosis

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// CertainSkew returns a lower bound on how far a node's clock is from the observer's clock, and whether that is known.
// The measurement error is half the round trip.
func CertainSkew(n awa.NodeStatus) (skew time.Duration, known bool) {
	return max(0, n.Skew.Abs()-n.SkewError), n.SkewError > 0
}

// Clocks is how the clocks of the other agents compare with the observer's clock.
type Clocks struct {
	Compared  int
	Differing []awa.NodeStatus
}

// CompareClocks compares the clocks of the online nodes with the observer's clock. differs judges a CertainSkew.
func CompareClocks(nodes []awa.NodeStatus, observer string, differs func(time.Duration) bool) (c Clocks) {
	for i := range nodes {
		n := &nodes[i]
		skew, known := CertainSkew(*n)
		if n.Verdict != awa.Online || !known || n.Node.Name == observer {
			continue
		}
		c.Compared++
		if differs(skew) {
			c.Differing = append(c.Differing, *n)
		}
	}
	return c
}

// IsSkewed reports whether a CertainSkew is a problem by default.
func IsSkewed(skew time.Duration) bool { return skew > awa.DefaultMaxSkew }

// OwnIsWrong reports whether the observer's clock is the likely fault.
func (c Clocks) OwnIsWrong() bool { return len(c.Differing) > 1 && 2*len(c.Differing) > c.Compared }

// ofClocks returns a finding for each clock that is more than awa.DefaultMaxSkew from the observer's clock, or one for
// the observer if its own clock is wrong.
func (v *view) ofClocks() (all []Finding) {
	clocks := CompareClocks(v.Nodes, v.Agent, IsSkewed)
	for _, n := range clocks.Differing {
		f := v.newWarning(n.Node, ClockDiffers)
		f.Code = awa.ClockSkew
		f.Detail = words.Ago(n.Skew.Abs())
		all = append(all, f)
	}
	own := slices.IndexFunc(v.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == v.Agent })
	if own < 0 || !clocks.OwnIsWrong() {
		return all
	}
	f := v.newWarning(v.Nodes[own].Node, OwnClockWrong)
	f.Code = awa.ClockSkew
	f.Detail = all[0].Detail
	return []Finding{f}
}
