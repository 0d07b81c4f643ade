package notify

import (
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// notChecked is the code under which a node that is not checked is sent. As a subject of its own, it neither ends nor
// replaces an alarm of the node, and scripts don't take it for the node's status.
const notChecked awa.HealthCode = "NOT_CHECKED"

// asCode returns the finding about a node that is not checked as a finding with the code notChecked.
func asCode(f diagnosis.Finding) diagnosis.Finding {
	f.Verdict, f.Code, f.Changes = "", notChecked, 0
	return f
}

// sendable returns the findings of a sweep as the tracker needs them. A node that is not checked has no finding about
// itself, because nothing new is known of it, unless it is under maintenance.
func sendable(findings []diagnosis.Finding) []diagnosis.Finding {
	all := make([]diagnosis.Finding, 0, len(findings))
	for _, f := range findings {
		if f.IsNotChecked() {
			all = append(all, asCode(f))
		}
		if !f.IsNotChecked() || f.Maintained {
			all = append(all, f)
		}
	}
	return all
}

// isUndecided reports whether a node's status can't show the state of its subject with a code, or of the node itself if
// code is "".
func isUndecided(n *awa.NodeStatus, code awa.HealthCode) bool {
	switch code {
	case "":
		return n.NotChecked()
	case notChecked:
		return n.Verdict == awa.Unjudged && !n.NotChecked()
	}
	return diagnosis.Undecided(n, code)
}
