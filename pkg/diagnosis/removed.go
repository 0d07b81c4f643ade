package diagnosis

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// CheckRemoved is the cause of the end of a problem whose local check no longer exists. Diagnose never returns it, and
// its only words are those of Finding.EndHeadline.
const CheckRemoved Cause = "check_removed"

const checkRemoved = theCheck + " [was|were] removed"

// IsRemovedCheck reports whether code is of a local check that a node is known not to have. n is nil if the node has
// left the list. A status that only other agents reported omits healthy checks, so it proves nothing.
func IsRemovedCheck(n *awa.NodeStatus, code awa.HealthCode) bool {
	name, isCheck := code.CheckName()
	if !isCheck || n == nil {
		return isCheck
	}
	hasAllChecks := n.Verdict == awa.Online && (n.Self != nil || len(n.Checks) > 0)
	return hasAllChecks && !slices.ContainsFunc(n.Checks, func(c awa.CheckResult) bool { return c.Name == name })
}
