package report

import (
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// findPlanned fills in Result.planned and Result.isVoterAway, if the rules ignore planned work.
func (r *Result) findPlanned(diagnosed []diagnosis.Finding) {
	if !r.rules.IgnorePlanned {
		return
	}
	r.planned = map[nodeKey]bool{}
	for _, f := range diagnosed {
		if !f.IsPlanned() {
			continue
		}
		r.planned[keyOf(f.Nodes[0])] = true
		willReturn := !f.Grace.IsZero() // unlike a temporary node that has left
		if willReturn && slices.Contains(r.Status.Voters, f.Name()) {
			r.isVoterAway = true
		}
	}
}

// followsFromPlan reports whether a health code is ignored because a voter is away as planned. Any other missing voter
// is a problem by itself.
func (r Result) followsFromPlan(code awa.HealthCode) bool {
	return r.isVoterAway && isAboutVoters(code)
}

// IsPlanned reports whether a node is under maintenance, or is away for a restart or reboot that Rules.IgnorePlanned
// covers.
func (r Result) IsPlanned(n awa.NodeStatus) bool {
	return n.Node.InMaintenance(r.at) || r.planned[keyOf(n.Node)]
}
