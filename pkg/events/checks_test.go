package events_test

import (
	"slices"
	"testing"

	"are-we-alive/pkg/awa"
)

// Each change of a check is told once, also on the leader. Other words, and a restart of its agent, are not changes.
func TestNotifier_checks(t *testing.T) {
	in(t, 2, 2, func(_ *testing.T, c *cluster) {
		is := func(state awa.CheckState, text string, told ...string) {
			c.t.Helper()
			c.statuses = slices.Clone(c.statuses)
			c.statuses[0].Checks = []awa.CheckResult{{Name: "disk", State: state, Text: text}}
			c.sweep(30)
			c.want(told...)
		}
		is(awa.CheckPending, "")
		is(awa.CheckWarning, "9% free", "n1: CHECK:disk n1 raised: warning: 9% free")
		is(awa.CheckWarning, "8% free")
		is(awa.CheckPending, "")
		is(awa.CheckCritical, "4% free", "n1: CHECK:disk n1 raised: critical: 4% free")
		is(awa.CheckOK, "", "n1: CHECK:disk n1 cleared")
	})
}
