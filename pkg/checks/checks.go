// Package checks runs the local checks of a server: Nagios plugins and other commands. It owns their configuration, when
// they run, and when a result counts. It leaves processes to package command, and what a result means for the cluster to
// packages report and events. No request reaches it: commands come from the configuration alone. This package is for the
// agent only.
package checks

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// hurry is how many times as often a check runs while it is not OK, or changes.
	hurry = 4
	// staleAfter is after how many intervals a result is UNKNOWN.
	staleAfter = 3
)

// Runner runs checks, one at a time. It is safe for concurrent use.
type Runner struct {
	log     *slog.Logger
	run     func(Check, context.Context) awa.CheckResult
	changed chan struct{} // holds a token when there are other checks

	mu  sync.Mutex
	all []*running // by name
}

// running is a check with its results.
type running struct {
	Check
	result awa.CheckResult  // the one that counts
	recent []awa.CheckState // of the last Attempts runs
	ran    time.Time        // when the last run ended, or the check was set
	due    time.Time
	slot   time.Time // while it is OK it runs whole intervals after this, so that checks are spread
}

// New returns a Runner without checks.
func New(log *slog.Logger) *Runner {
	return &Runner{log: log, run: Check.run, changed: make(chan struct{}, 1)}
}

// Set replaces the checks, which must be sorted by name. Unchanged ones keep their results, and others are due at once.
func (r *Runner) Set(checks []Check) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, before := time.Now(), r.all
	r.all = nil
	for i, c := range checks {
		one := &running{Check: c, result: awa.CheckResult{Name: c.Name, State: awa.CheckPending}, ran: now, due: now}
		if at := slices.IndexFunc(before, func(old *running) bool { return reflect.DeepEqual(old.Check, c) }); at >= 0 {
			one = before[at]
		}
		one.slot = now.Add(-c.Interval * time.Duration(i) / time.Duration(len(checks)))
		r.all = append(r.all, one)
	}
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// Results returns the results that count, by name. It waits for no check.
func (r *Runner) Results() (all []awa.CheckResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.all {
		result := c.result
		if age := time.Since(c.ran); age > staleAfter*c.Interval {
			result.State, result.Text = awa.CheckUnknown, "no result for "+awa.Ago(age)+": other checks take too long"
		}
		all = append(all, result)
	}
	return all
}

// Run runs the checks until ctx ends, which also ends the one under way. It returns nil.
func (r *Runner) Run(ctx context.Context) error {
	for {
		c, due := r.next()
		select {
		case <-ctx.Done():
			return nil
		case <-r.changed:
		case <-due:
			if result := r.run(c.Check, ctx); ctx.Err() == nil {
				r.note(c, result)
			}
		}
	}
}

// next returns the check that is due first, and when; nil without checks.
func (r *Runner) next() (*running, <-chan time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.all) == 0 {
		return nil, nil
	}
	c := slices.MinFunc(r.all, func(a, b *running) int { return a.due.Compare(b.due) })
	return c, time.After(time.Until(c.due))
}

// note takes in the result of an attempt, and plans the next one.
func (r *Runner) note(c *running, result awa.CheckResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.recent = append(c.recent[max(0, len(c.recent)+1-c.Attempts):], result.State)
	if c.counts(result.State) {
		if result.State != c.result.State {
			r.log.Info("a local check has another state", "check", c.Name, "state", string(result.State), "text", result.Text)
		}
		c.result = result
	}
	c.ran = time.Now()
	c.due = c.ran.Add(c.Interval / hurry)
	if result.State == awa.CheckOK && c.result.State == awa.CheckOK {
		c.due = c.ran.Add(c.Interval - c.ran.Sub(c.slot)%c.Interval)
	}
}

// counts reports whether the state of the last attempt is that of the check now.
func (c *running) counts(state awa.CheckState) bool {
	switch {
	case state == c.result.State, state == awa.CheckOK && c.result.State == awa.CheckPending:
		return true
	case len(c.recent) < c.Attempts:
		return false
	case !c.result.State.Fails(): // one that fails in changing ways is not OK
		return !slices.Contains(c.recent, awa.CheckOK)
	}
	return !slices.ContainsFunc(c.recent, func(s awa.CheckState) bool { return s != state })
}
