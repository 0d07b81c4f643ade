// Package checks runs a server's local checks: Nagios plugins and other commands. It parses their configuration,
// schedules them, and decides when a new state is confirmed. It leaves processes to package command, and what a result
// means for the cluster to packages report and events. Commands come only from the configuration, never from a request.
// This package is for the agent only.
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
	// hurry divides the interval of a check that is not OK or is changing state.
	hurry = 4
	// staleAfter is the number of intervals after which a result becomes UNKNOWN.
	staleAfter = 3
)

// Runner runs checks, one at a time. It is safe for concurrent use.
type Runner struct {
	log     *slog.Logger
	run     func(Check, context.Context) awa.CheckResult
	changed chan struct{} // signals that Set replaced the checks

	mu  sync.Mutex
	all []*running // sorted by name
}

// running is a check with its results.
type running struct {
	Check
	result awa.CheckResult   // the confirmed result
	recent []awa.CheckResult // the last attempts, oldest first
	ran    time.Time         // when the last run ended, or the check was set
	due    time.Time
	slot   time.Time // an OK check runs at slot plus whole intervals, to spread the checks out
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

// Results returns the confirmed results, sorted by name. It does not wait for a running check.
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

// Run runs the checks until ctx ends, which also kills a running check. It returns nil.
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

// next returns the check that is due first and a channel that fires when it is due, or nils if there are no checks.
func (r *Runner) next() (*running, <-chan time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.all) == 0 {
		return nil, nil
	}
	c := slices.MinFunc(r.all, func(a, b *running) int { return a.due.Compare(b.due) })
	return c, time.After(time.Until(c.due))
}

// note records the result of an attempt and schedules the next.
func (r *Runner) note(c *running, result awa.CheckResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.recent = append(c.recent[max(0, len(c.recent)+1-memory*c.Attempts):], result)
	shown := confirm(c.result, c.recent, c.Attempts)
	if shown.State != c.result.State {
		r.log.Info("local check changed state", "check", c.Name, "state", string(shown.State), "text", shown.Text)
	}
	c.result = shown
	c.ran = time.Now()
	c.due = c.ran.Add(c.Interval / hurry)
	if result.State == awa.CheckOK && c.result.State == awa.CheckOK {
		c.due = c.ran.Add(c.Interval - c.ran.Sub(c.slot)%c.Interval)
	}
}
