package events

import (
	"fmt"
	"time"

	"are-we-alive/pkg/awa"
)

// A computer without a battery clock boots with a wrong date, until NTP steps its clock. This file moves the events from
// before such a step to their true times. Any other step forward is a pause, as when a virtual machine was frozen.

const (
	// minStep is the smallest step of the clock that matters.
	minStep = 5 * time.Second
	// settling is how long after a start the clock is expected to be set. A clock that contradicts the stored events by more
	// than that was wrong, however late it is set.
	settling = 15 * time.Minute
)

// era is a time in which the clock was not stepped, except for corrections.
type era struct {
	first uint64    // the number of its first event among those of this process
	began time.Time // by the present clock
	// before is the last time that was read before the era, or zero if it is unknown.
	before time.Time
	// hasGap is set if its first event is the awa.EventWatching for the time since before.
	hasGap bool
	// isFirst is set from the agent's start until the first step, and followsBoot if the server has booted just before.
	isFirst, followsBoot bool
}

// isCorrectedBy reports whether a step shows that the era's clock was wrong. age is how long the era has lasted.
func (e era) isCorrectedBy(step, age time.Duration) bool {
	if e.isFirst && age < settling && (step < 0 || e.followsBoot) {
		return true
	}
	var gap time.Duration
	if !e.before.IsZero() {
		gap = e.began.Sub(e.before)
	}
	keepsOrder := gap+step > -minStep
	return keepsOrder && min(gap, step) < -settling
}

// correction moves the events of an era by a step.
type correction struct {
	era
	end   uint64    // the number of the first event after it
	ended time.Time // by the wrong clock
	step  time.Duration
}

// apply corrects an event. isFirst says whether it is the era's first.
func (c correction) apply(e *awa.Event, isFirst bool) {
	age := e.At.Sub(c.began)
	if age < -minStep || e.At.After(c.ended.Add(time.Second)) { // another clock has dated it
		return
	}
	e.At = e.At.Add(c.step)
	for _, d := range []*awa.Seconds{&e.Lasted, &e.Away} {
		if time.Duration(*d) > age+minStep { // it began by another clock
			*d = max(0, *d+awa.Seconds(c.step))
		}
	}
	if isFirst && c.hasGap && !c.before.IsZero() {
		e.Lasted = awa.Seconds(max(0, e.At.Sub(c.before)))
	}
}

// beginEra begins an era with the next event. The caller holds l.mu.
func (l *Log) beginEra(now, before time.Time, hasGap bool) {
	l.era = era{first: l.stored + uint64(len(l.pending)), began: now, before: before, hasGap: hasGap}
	l.origin = now.Add(-l.Elapsed())
}

// noteSweep looks for a step of the clock, and returns Elapsed.
func (l *Log) noteSweep() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hasSwept = true
	l.noteStep()
	return l.Elapsed()
}

// noteStep looks for a step of the clock since the last call. It waits for the first sweep, which says whether the server
// has booted. The caller holds l.mu.
func (l *Log) noteStep() {
	if !l.hasSwept || !l.watching.Load() {
		return
	}
	elapsed := l.Elapsed()
	now := l.clock().Round(0)
	if l.Elapsed()-elapsed > time.Second { // the process was paused between the two clocks
		return
	}
	expected := l.origin.Add(elapsed)
	l.origin = now.Add(-elapsed)
	switch step := now.Sub(expected); {
	case step.Abs() < minStep:
	case l.era.isCorrectedBy(step, expected.Sub(l.era.began)):
		l.corrections = append(l.corrections, correction{l.era, l.stored + uint64(len(l.pending)), expected, step})
		l.era.began = l.era.began.Add(step)
		l.era.isFirst = false
		l.wake()
	case step > 0:
		l.beginEra(now, expected, true)
		l.queue(gapEvent(l.own, now, causePaused, whyPaused, step))
	default:
		l.beginEra(now, expected, false)
	}
}

// correct applies the corrections whose events are all stored. Only Run calls it.
func (l *Log) correct() (hasCorrected bool, err error) {
	for {
		l.mu.Lock()
		stored, waiting := l.stored, l.corrections
		l.mu.Unlock()
		if len(waiting) == 0 || waiting[0].end > stored {
			return hasCorrected, nil
		}
		c := waiting[0]
		err := l.store.EditLastEvents(stored-c.first, func(i uint64, e *awa.Event) {
			if c.first+i < c.end {
				c.apply(e, i == 0)
			}
		})
		if err != nil {
			return hasCorrected, fmt.Errorf("correct their times: %w", err)
		}
		l.log.Info("the clock was set: corrected the times of the recent events", "by", c.step.Round(time.Second))
		hasCorrected = true
		l.mu.Lock()
		l.corrections = l.corrections[1:]
		l.mu.Unlock()
	}
}
