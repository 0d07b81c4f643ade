package report

import (
	"fmt"
	"math"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// totalLoss is the highest packet loss, in percent.
const totalLoss = 100

// asLossRange returns a range for a value that is a percentage itself, so that 5 and 5% mean the same. The error
// quotes text.
func (t Threshold) asLossRange(text string) (Threshold, error) {
	t.lo.percent = false
	t.hi.percent = false
	isImpossible := func(b bound) bool { return !math.IsInf(b.value, 0) && (b.value < 0 || b.value > totalLoss) }
	switch {
	case isImpossible(t.lo), isImpossible(t.hi):
		return Threshold{}, fmt.Errorf("%q is not a packet loss: give percentages from 0 to 100, such as 5", text)
	case t.lo.value > t.hi.value:
		return Threshold{}, fmt.Errorf("%q is not a range: its start is above its end", text)
	}
	return t, nil
}

// lossState returns the state for a finding about packet loss, and whether it is a finding at all by the rules.
func (r Rules) lossState(f diagnosis.Finding) (state State, applies bool) {
	percent := inPercent(f.Loss.Most)
	_, hasState := r.Health[awa.PacketLoss]
	switch {
	case r.Loss.Critical.Alerts(percent, 0):
		return Critical, true
	case !r.Loss.Warning.set:
		return r.healthState(f), !f.Loss.Unblamed
	case hasState:
		return r.healthState(f), r.Loss.Warning.Alerts(percent, 0)
	}
	return Warning, r.Loss.Warning.Alerts(percent, 0)
}

// outgrowsSilence reports whether a loss is critical, and was not when it was silenced.
func (r Rules) outgrowsSilence(f diagnosis.Finding) bool {
	isCritical := func(percent float64) bool { return r.Loss.Critical.Alerts(inPercent(percent), 0) }
	return f.Silenced != nil && f.Silenced.Loss > 0 && isCritical(f.Loss.Most) && !isCritical(f.Silenced.Loss)
}

// selectLoss sets the state of a finding about packet loss, and reports whether the check covers it. It covers a path
// if either end is selected. It also adds the finding to the maxima, and to the rows of its nodes.
func (r *Result) selectLoss(f *finding, nodes map[nodeKey]*awa.NodeStatus) bool {
	ends := selectedEnds(*f, nodes)
	if len(ends) == 0 {
		return false
	}
	r.Maxima.addLoss(f.Loss.Most)
	state, applies := r.rules.lossState(f.Finding)
	if !applies {
		return false
	}
	f.state = state
	r.addToEnds(*f, ends)
	return true
}

// addLoss updates the maxima with the loss of a node or a path.
func (m *Maxima) addLoss(percent float64) {
	percent = inPercent(percent)
	if m.Loss == nil || percent > *m.Loss {
		m.Loss = &percent
	}
}

// inPercent returns a loss rounded as in the outputs for programs, so that thresholds apply to the value shown.
func inPercent(percent float64) float64 { return math.Round(percent*10) / 10 }

// lossText returns the loss of a node for its row, or "" if it is not measured.
func lossText(n awa.NodeStatus) string {
	if !diagnosis.HasLoss(&n) {
		return ""
	}
	return diagnosis.Percent(n.Loss.Percent)
}

// objectLoss is an awa.Loss in the output of JSON.
type objectLoss struct {
	Percent   float64      `json:"percent"`
	Link      *objectLink  `json:"link,omitempty"`
	Paths     []objectPath `json:"paths,omitempty"`
	MorePaths int          `json:"more_paths,omitempty"`
}

type objectLink struct {
	SeenBy int    `json:"seen_by"`
	Of     int    `json:"of"`
	Since  string `json:"since,omitempty"`
}

type objectPath struct {
	From    string  `json:"from"`
	To      string  `json:"to"`
	Percent float64 `json:"percent"`
	Since   string  `json:"since,omitempty"`
}

// newObjectLoss returns the loss of a node, or nil if it is not measured.
func newObjectLoss(n awa.NodeStatus) *objectLoss {
	if !diagnosis.HasLoss(&n) {
		return nil
	}
	o := &objectLoss{Percent: inPercent(n.Loss.Percent), MorePaths: n.Loss.MorePaths}
	if link := n.Loss.Link; link != nil {
		o.Link = &objectLink{link.SeenBy, link.Of, unixText(link.Since)}
	}
	for _, p := range n.Loss.Paths {
		path := objectPath{From: p.From, To: n.Node.Name, Percent: inPercent(p.Percent), Since: unixText(p.Since)}
		if p.Reversed {
			path.From = n.Node.Name
			path.To = p.From
		}
		o.Paths = append(o.Paths, path)
	}
	return o
}
