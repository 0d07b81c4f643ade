package history

import (
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// What counts as flapping.
const (
	// A node is flapping if it changes more than maxFlaps times within flapWindow.
	flapWindow = 10 * time.Minute
	maxFlaps   = 5
	// flapSettled is how long a verdict must stay the same for flapping to end.
	flapSettled = 5 * time.Minute
	// flapRepeat is how often the event of a flapping node is repeated.
	flapRepeat = time.Hour
)

// flaps are the last changes of a node.
type flaps struct {
	changes []time.Time // within flapWindow of the latest, at most awa.MaxFlapping
	since   time.Time   // start of the flapping; zero if not flapping
	away    time.Duration
	cause   diagnosis.Cause // of the last outage

	reportedAt time.Time // of the last awa.EventFlapping
	maintained bool      // the node was under maintenance then
}

// add counts a change, and returns how many there were in the window.
func (f *flaps) add(at time.Time) int {
	f.changes = slices.DeleteFunc(append(f.changes, at), func(c time.Time) bool { return at.Sub(c) > flapWindow })
	f.changes = f.changes[max(0, len(f.changes)-awa.MaxFlapping):]
	return len(f.changes)
}

// noteCause records why a node is away, or was until a restart. restart may be "".
func (f *flaps) noteCause(st *awa.NodeStatus, restart awa.EventKind) {
	switch {
	case restart == awa.EventRestarted:
		f.cause = diagnosis.AgentDown
	case restart == awa.EventRebooted:
		f.cause = diagnosis.NoAnswer
	case st.Verdict != awa.Online && st.Verdict != awa.Unjudged:
		f.cause = diagnosis.FlapCauseOf(st)
	}
}

func (f *flaps) flapping() bool { return !f.since.IsZero() }

// settled reports whether the node is flapping and has not changed for flapSettled.
func (f *flaps) settled(at time.Time) bool {
	return f.flapping() && at.Sub(f.changes[len(f.changes)-1]) >= flapSettled
}

// checkRecord is the recent past of a local check that has failed. A check flaps by the same rule as a node.
type checkRecord struct {
	state awa.CheckState // the last one other than pending
	since time.Time      // when it began or ceased to fail; zero if that was before this agent watched
	flaps flaps

	failedAs awa.CheckState // the worst state of the last failure
}

// checkRecords has the records of a node's local checks, by name.
type checkRecords map[string]*checkRecord

// update records the results of a node's checks. watched is set if this agent has seen results of the node before.
func (all *checkRecords) update(results []awa.CheckResult, at time.Time, watched bool) {
	for _, c := range results {
		record := (*all)[c.Name]
		switch {
		case record == nil && c.State.Fails():
			record = &checkRecord{state: c.State, failedAs: c.State}
			if watched {
				record.since = at
				record.flaps.add(at)
			}
			if *all == nil {
				*all = checkRecords{}
			}
			(*all)[c.Name] = record
		case record != nil && c.State != awa.CheckPending:
			record.update(c.State, at)
		}
	}
	maps.DeleteFunc(*all, func(name string, record *checkRecord) bool {
		exists := slices.ContainsFunc(results, func(c awa.CheckResult) bool { return c.Name == name })
		settled := record.state == awa.CheckOK && at.Sub(record.since) > flapWindow
		return !exists || settled
	})
}

func (record *checkRecord) update(state awa.CheckState, at time.Time) {
	if state == record.state {
		if record.flaps.settled(at) {
			record.flaps = flaps{}
		}
		return
	}
	if state.Fails() != record.state.Fails() {
		record.since = at
	}
	staysWorst := record.state.Fails() && record.failedAs == awa.CheckCritical
	if state.Fails() && !staysWorst {
		record.failedAs = state
	}
	record.state = state
	if record.flaps.add(at) > maxFlaps && !record.flaps.flapping() {
		record.flaps.since = at
	}
}

// complete returns results with the fields that come from their records. It does not modify results.
func (all checkRecords) complete(results []awa.CheckResult) []awa.CheckResult {
	if len(all) == 0 {
		return results
	}
	results = slices.Clone(results)
	for i := range results {
		c := &results[i]
		record := all[c.Name]
		if record != nil && !record.since.IsZero() {
			c.Since = record.since.Unix()
		}
		if record != nil && record.flaps.flapping() {
			c.Flapping = len(record.flaps.changes)
			c.FailedAs = record.failedAs
		}
		if record != nil && record.state.Fails() && c.State == awa.CheckPending && c.Text == "" {
			c.Text = "it failed before the restart" // which keeps it from counting as OK
		}
	}
	return results
}
