//go:build system

package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// Exit codes of check_awa.
const (
	stateOK       = 0
	stateCritical = 2
)

// startPolling polls every agent at the given interval until the test ends.
func (c *cluster) startPolling(pace time.Duration) *pollers {
	p := c.poll(pace)
	c.t.Cleanup(func() { p.end() })
	return p
}

// soFar returns the answers that have arrived, oldest first.
func (o *pollers) soFar() []witnessed {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.answers)
}

// verdictOf returns the verdict on a node, or "" if the answer doesn't list it.
func (a answer) verdictOf(name string) string {
	for _, n := range a.Nodes {
		if n.Name == name {
			return n.Verdict
		}
	}
	return ""
}

// isCriticalFor reports whether the answer is CRITICAL, and the node is offline in it.
func (a answer) isCriticalFor(name string) bool {
	return a.State == stateCritical && a.verdictOf(name) == "offline"
}

// awaitOK waits until check_awa is OK at every agent, and lists them all.
func (c *cluster) awaitOK() {
	c.t.Helper()
	for _, a := range c.agents {
		testaid.Await(c.t, waitMost, func() error {
			if got := c.ask(a); got.State != stateOK || len(got.Nodes) < len(c.agents) {
				return fmt.Errorf("asked %s: %d, %s", a.name, got.State, got.Text)
			}
			return nil
		})
	}
}

// wantAllOK checks that every answer is OK.
func wantAllOK(t *testing.T, answers []witnessed) {
	t.Helper()
	bad := slices.DeleteFunc(slices.Clone(answers), func(w witnessed) bool { return w.State == stateOK })
	t.Logf("%d of %d checks were OK", len(answers)-len(bad), len(answers))
	for _, w := range bad[:min(len(bad), 5)] {
		t.Errorf("asked %s at %s: %d, %s", w.asked, w.began.Format(clockFormat), w.State, w.Text)
	}
}

// hasCodeFor reports whether a health code is active for an agent.
func (a answer) hasCodeFor(code, agent string) bool {
	for _, h := range a.Health {
		if h.Code == code && h.Agent == agent {
			return true
		}
	}
	return false
}
