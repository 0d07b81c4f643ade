package report

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// failedCheck is a local check in a state that is a problem.
type failedCheck struct {
	code  awa.HealthCode
	state awa.CheckState
}

// checkState converts a local check's state to a State, capped at r.Checks.
func (r Rules) checkState(s awa.CheckState) State {
	if state := State(s.Number()); worse(state, r.Checks) == r.Checks {
		return state
	}
	return r.Checks
}

// pendingChecks returns a remark about the nodes whose local checks have no result yet, if there are any.
func (r Result) pendingChecks() []string {
	isPending := func(c awa.CheckResult) bool { return c.State == awa.CheckPending }
	var names []string
	for i := range r.Status.Nodes {
		n := &r.Status.Nodes[i]
		if slices.ContainsFunc(n.Checks, isPending) && r.isInService(*n) {
			names = append(names, n.Node.Name)
		}
	}
	if len(names) == 0 || r.rules.Checks == OK {
		return nil
	}
	return []string{"Checks pending on " + joinNames(names, maxNames)}
}

// checkNote describes a local check in a node's row. If many nodes fail the check, it has the state in place of the
// output, so that they can share a row.
func (r Result) checkNote(c awa.CheckResult) string {
	if c.Text == "" || r.failing[failedCheck{c.Code(), c.State}] > few {
		return c.Name + " " + string(c.State)
	}
	return c.Name + ": " + c.Text
}
