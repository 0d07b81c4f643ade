package sim

import (
	"fmt"
	"time"
)

// A lapse is a word that is wrong, late or superfluous. It fails a story, unless the story lets faults overlap and counts
// its lapses. Then only lasting harm does: a wrong verdict, an untold problem or an open alarm that stays.
//
// Overlapping faults don't explain a message that a channel's filter excludes, a malformed text, an incident that isn't
// escalated, or pings above the limit. Those are never lapses, and fail every story.

// Lapses is the key of Judge.Counts that is 1 for a story with a lapse.
const Lapses = "stories with a lapse"

// harmAfter is how long something must stay wrong, beyond the manual's time for it, to be lasting harm.
const harmAfter = 2 * time.Minute

// spell is the time for which something has been wrong.
type spell struct{ from, to time.Time }

// CountLapses makes the judge count lapses in place of failing.
func (w *World) CountLapses() {
	w.tell("CountLapses")
	w.observe(func(j *Judge) { j.spells = map[any]spell{} })
}

func (j *Judge) countsLapses() bool { return j.spells != nil }

func (j *Judge) lapse(format string, args ...any) {
	switch {
	case !j.countsLapses():
		j.fail(format, args...)
	case j.Counts[Lapses] == 0:
		j.Counts[Lapses] = 1
		j.remarkLocked("LAPSE: "+format, args...)
		j.t.Logf("a lapse at %.1f s: %s", time.Since(j.began).Seconds(), fmt.Sprintf(format, args...))
	}
}

// harm is a lapse that must not last. Call it at least once in a sweep while it does, with the same key.
func (j *Judge) harm(key any, format string, args ...any) {
	j.lapse(format, args...)
	if !j.countsLapses() {
		return
	}
	s := j.spells[key]
	if time.Since(s.to) > viewAge {
		s.from = time.Now()
	}
	s.to = time.Now()
	j.spells[key] = s
	if time.Since(s.from) > harmAfter {
		j.fail(format, args...)
	}
}
