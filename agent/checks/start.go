package checks

import (
	"cmp"
	"time"

	"are-we-alive/pkg/awa"
)

// A service may take its time after a boot. So a check that is worse than before the start is pending, until it passes or
// has failed for as long as a failure takes to show at any other time. A failure from before the start shows at once.

const (
	// maxPending is how long a new check can fail before that is confirmed, however long its interval is.
	maxPending = 30 * time.Second
	// maxUnnoticed limits the allowance for the time between two regular runs.
	maxUnnoticed = time.Minute
)

// newRunning returns a check that has not run yet. before is its result from before the start, or zero if it is new.
func newRunning(c Check, before awa.CheckResult) *running {
	one := &running{Check: c, before: before, isStarting: true, wake: make(chan struct{}, 1)}
	one.result = awa.CheckResult{Name: c.Name, State: awa.CheckPending}
	if !one.isNew() && before.State.Fails() {
		one.result = before
	}
	return one
}

func (c *running) isNew() bool { return c.before.State == "" }

// startTime returns how long the check may fail after its start.
func (c *running) startTime() time.Duration {
	confirmation := time.Duration(c.Attempts-1) * c.Interval / hurry
	if c.isNew() {
		return min(confirmation, maxPending)
	}
	return confirmation + min(c.Interval, maxUnnoticed)
}

// start returns the result to show after an attempt of a check that is starting, and ends the start when it is over.
func (c *running) start(attempt awa.CheckResult) awa.CheckResult {
	pending := awa.CheckResult{Name: c.Name, State: awa.CheckPending}
	switch {
	case attempt.State == awa.CheckOK, time.Since(c.failingSince) >= c.startTime():
		c.isStarting = false
		return attempt
	case severity(attempt.State) <= severity(c.before.State):
		return attempt
	case c.before.State != awa.CheckOK: // with a text, a pending check is not OK in check_awa
		pending.Text = cmp.Or(attempt.Text, "it failed")
	}
	return pending
}
