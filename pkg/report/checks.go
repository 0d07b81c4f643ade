package report

import (
	"cmp"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// failedCheck is a local check in a state that is a problem.
type failedCheck struct {
	name  string
	state awa.CheckState
}

// checkState converts a local check's state to a State, capped at r.Checks.
func (r Rules) checkState(s awa.CheckState) State {
	if state := State(s.Number()); worse(state, r.Checks) == r.Checks {
		return state
	}
	return r.Checks
}

// judgeChecks records which nodes fail which local checks, and returns findings for the worst few: "web3: disk 4%
// free".
func (r *Result) judgeChecks() (all []finding) {
	r.failing = map[failedCheck][]awa.NodeStatus{}
	var first []awa.CheckResult // the first result of each failure
	var pending []awa.NodeStatus
	for _, n := range r.Status.Nodes {
		if len(n.Checks) == 0 || !r.counts(n) {
			continue
		}
		for _, c := range n.Checks {
			if f := (failedCheck{c.Name, c.State}); c.State.Fails() {
				if r.failing[f] = append(r.failing[f], n); len(r.failing[f]) == 1 {
					first = append(first, c)
				}
			}
		}
		if slices.ContainsFunc(n.Checks, func(c awa.CheckResult) bool { return c.State == awa.CheckPending }) {
			pending = append(pending, n)
		}
	}
	if r.rules.Checks == OK {
		return nil
	}
	slices.SortStableFunc(first, func(a, b awa.CheckResult) int {
		return worstFirst(State(a.State.Number()), State(b.State.Number()))
	})
	for i, c := range first {
		nodes, state := r.failing[failedCheck{c.Name, c.State}], r.rules.checkState(c.State)
		if i == few {
			return append(all, finding{state: state, text: countText(len(first)-i, "more check") + " failing"})
		}
		detail := len(nodes) == 1 && len(first) < few && r.problems() == 0 // otherwise the line gets too long
		text := namesText(nodes, maxNames) + ": " + clip(checkText(c, detail), maxWhy)
		all = append(all, finding{state: state, text: text})
	}
	if len(pending) > 0 {
		all = append(all, finding{text: "Checks pending on " + namesText(pending, maxNames)})
	}
	return all
}

// checkText returns a check's name and state. With detail, it shows the output instead of the state, without a plugin's
// "DISK CRITICAL - " prefix.
func checkText(c awa.CheckResult, detail bool) string {
	text := c.Text
	head, rest, found := strings.Cut(text, strings.ToUpper(string(c.State)))
	switch {
	case !detail:
		text = ""
	case found && len(strings.Fields(head)) <= 1:
		text = strings.TrimLeft(rest, " -:")
	}
	if c.State == awa.CheckUnknown && text != "" {
		text = "unknown: " + text
	}
	return plain(c.Name + " " + cmp.Or(text, string(c.State)))
}
