package events

import (
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// A local check that fails is raised and cleared like a health code, with the code "CHECK:" and its name.

// failing returns an event for each check of a node that fails.
func failing(st *awa.NodeStatus, at time.Time) (all []MessageEvent) {
	for _, c := range st.Checks {
		if !c.State.Fails() {
			continue
		}
		e := MessageEvent{Severity: awa.SeverityWarning, Labels: st.Node.Labels, Event: awa.Event{
			At: at, Kind: awa.EventRaised, Code: c.Code(), Node: st.Node.Name, Why: string(c.State) + ": " + awa.CleanText(c.Text)}}
		if c.State == awa.CheckCritical {
			e.Severity = awa.SeverityCritical
		}
		all = append(all, e)
	}
	return all
}

// undecided reports whether it is unknown if a node's code is still active, because the node is away or the check
// is pending after a restart. st is nil for an unlisted node.
func undecided(st *awa.NodeStatus, code awa.HealthCode) bool {
	return st != nil && (st.Verdict != awa.Online ||
		slices.ContainsFunc(st.Checks, func(c awa.CheckResult) bool { return c.State == awa.CheckPending && c.Code() == code }))
}

// checkState extracts a local check's state from its event's Why. It returns "" for other codes.
func checkState(code awa.HealthCode, why string) (state string) {
	if _, ok := code.CheckName(); ok {
		state, _, _ = strings.Cut(why, ":")
	}
	return state
}
