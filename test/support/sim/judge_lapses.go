package sim

import (
	"fmt"
	"time"
)

// A lapse is a message that comes late or needlessly, or a false alarm while faults overlap. The manual admits these, so
// random stories count them. All else fails a story: a hidden death, a false OK, an alarm that never ends.

// Lapses is the key of Judge.Counts that is 1 for a story with a lapse.
const Lapses = "stories with a late or superfluous message"

// longestDelay is how late an alarm may be before its problem counts as hidden.
const longestDelay = time.Minute

type leniency struct {
	faultsOverlap bool
	overdue       map[topic]delay
}

// delay is the time for which an alarm has been overdue.
type delay struct{ from, to time.Time }

// CountLapses makes the judge count lapses in place of failing, and says whether several faults are at work now.
func (w *World) CountLapses(faultsOverlap bool) {
	w.observe(func(j *Judge) {
		if j.leniency == nil {
			j.leniency = &leniency{overdue: map[topic]delay{}}
		}
		j.leniency.faultsOverlap = faultsOverlap
	})
}

func (j *Judge) lapse(format string, args ...any) {
	switch {
	case j.leniency == nil:
		j.fail(format, args...)
	case j.Counts[Lapses] == 0:
		j.Counts[Lapses] = 1
		j.remarkLocked("LAPSE: "+format, args...)
		j.t.Logf("a lapse at %.1f s: %s", time.Since(j.began).Seconds(), fmt.Sprintf(format, args...))
		j.t.Log("The story so far:\n" + j.story.code(j.options))
	}
}

func (j *Judge) falseAlarm(format string, args ...any) {
	if j.leniency != nil && j.leniency.faultsOverlap {
		j.lapse(format, args...)
	} else {
		j.fail(format, args...)
	}
}

// overdue is called in each second in which the alarm about a topic is late.
func (j *Judge) overdue(about topic, format string, args ...any) {
	j.lapse(format, args...)
	if j.leniency == nil {
		return
	}
	late := j.leniency.overdue[about]
	if time.Since(late.to) > time.Second {
		late.from = time.Now()
	}
	late.to = time.Now()
	j.leniency.overdue[about] = late
	if time.Since(late.from) > longestDelay {
		j.fail(format, args...)
	}
}
