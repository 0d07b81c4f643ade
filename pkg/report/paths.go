package report

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// brokenPath is a broken path as seen from one end.
type brokenPath struct {
	peer  string    // the name of the other end
	since time.Time // zero if unknown
}

// selectBrokenPath sets the state of a finding about a broken path, and reports whether the check covers it.
func (r *Result) selectBrokenPath(f *finding, nodes map[nodeKey]*awa.NodeStatus) bool {
	ends := selectedEnds(*f, nodes)
	if len(ends) == 0 {
		return false
	}
	f.state = r.rules.healthState(f.Finding)
	r.addToEnds(*f, ends)
	for _, n := range ends {
		peer := f.Paths[0].A
		if peer.Name == n.Name {
			peer = f.Paths[0].B
		}
		r.brokenPaths[keyOf(n)] = append(r.brokenPaths[keyOf(n)], brokenPath{peer.Name, f.Since})
	}
	return true
}

// selectedEnds returns the selected nodes that a finding about a link or a path concerns. A check covers a path if
// either end is selected, unless one end is under maintenance.
func selectedEnds(f finding, nodes map[nodeKey]*awa.NodeStatus) []awa.Node {
	if f.Maintained {
		return nil
	}
	return filter(f.Concerned(), func(n awa.Node) bool { return nodes[keyOf(n)] != nil })
}

// addToEnds adds a finding about a link or a path to the health codes, and to the rows of the nodes in ends.
func (r *Result) addToEnds(f finding, ends []awa.Node) {
	r.health = append(r.health, f)
	for _, n := range ends {
		codes := r.codes[keyOf(n)]
		if i := slices.IndexFunc(codes, func(c nodeCode) bool { return c.code == f.Code }); i >= 0 {
			codes[i].state = worse(codes[i].state, f.state)
			continue
		}
		r.codes[keyOf(n)] = append(codes, nodeCode{f.Code, f.state, true})
	}
}

// markRestated marks the findings that only restate the check's finding about broken paths, so that people read the same
// sentence on every server. diagnosed has the findings before they were grouped.
func (r *Result) markRestated(diagnosed []diagnosis.Finding) {
	i := slices.IndexFunc(r.findings, func(f finding) bool { return f.IsBrokenPath() })
	if i < 0 {
		return
	}
	pathState := r.findings[i].state
	restates := diagnosis.RestatesBrokenPath(diagnosed, r.Status.Agent)
	for i := range r.findings {
		f := &r.findings[i]
		saysMore := func(n awa.Node) bool {
			return !restates(diagnosis.Finding{Cause: f.Cause, Code: f.Code, Nodes: []awa.Node{n}})
		}
		f.isRestated = len(f.Nodes) > 0 && !slices.ContainsFunc(f.Nodes, saysMore) && worse(f.state, pathState) == pathState
	}
}

// findingsForPeople returns the findings without those that only restate a broken path, or are excused.
func (r Result) findingsForPeople() []finding {
	return filter(r.findings, func(f finding) bool { return !f.isRestated && !r.isExcused(f) })
}

// peer returns the name of the other end of a lossy or broken path, or "" for any other finding.
func (f finding) peer() string {
	if len(f.Paths) == 0 {
		return ""
	}
	return f.Paths[0].A.Name
}
