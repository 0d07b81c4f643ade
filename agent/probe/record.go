package probe

import (
	"time"

	"are-we-alive/pkg/awa"
)

// openLasts is how long after its next attempt was due a port still counts as one that was open.
const openLasts = 2 * time.Minute

// record is what the attempts on a server's ports have shown, and decides when the next one may begin:
//
//   - An open port is left alone for the interval.
//   - A refusal may come from a rate limit, which each further attempt would prolong. So the port is left alone for
//     longer, and if it was open, only a refusal after that pause is believed.
//   - Silence is believed at once. The next attempt may follow at once too, because it doesn't reach the server. If the
//     server answers ping, it probably does, so from the second time the pause is that of a refusal.
type record struct {
	interval time.Duration

	result  Result    // the last one that was believed
	at      time.Time // when it arrived; zero if there is none
	due     time.Time // when the next attempt may begin
	inDoubt bool      // the port was open, and has refused once

	answersPing     bool      // since the last attempt began
	ignorePingUntil time.Time // before this, a missing ping answer causes no attempt
}

// pause is how long a port is left alone after a refusal. It outlasts the 30 s for which ufw remembers an attempt.
func (r *record) pause() time.Duration { return r.interval + r.interval/6 }

// isDue reports whether an attempt may begin.
func (r *record) isDue(now time.Time) bool { return !now.Before(r.due) }

// followsPing reports whether an attempt may begin early if the server stops answering ping. The pause after a first
// refusal is never cut short, because it would begin again.
func (r *record) followsPing(now time.Time) bool {
	return r.answersPing && !r.inDoubt && !now.Before(r.ignorePingUntil)
}

// resultAt returns the result that is believed, with its age.
func (r *record) resultAt(now time.Time) Result {
	result := r.result
	result.Age = now.Sub(r.at)
	result.InDoubt = r.inDoubt
	return result
}

// add records the result of an attempt. isEarly is set if it began before it was due.
func (r *record) add(result Result, now time.Time, isEarly bool) {
	isRefusal := awa.CauseOf(result.Err) == awa.CauseRefused
	isFiltered := result.AnswersPing && r.result.AnswersPing
	switch {
	case result.Err == nil:
		r.due = now.Add(r.interval)
	case isRefusal, isFiltered:
		r.due = now.Add(r.pause())
	default:
		r.due = now
	}
	if isEarly { // lost pings must not cause an attempt in every check
		r.ignorePingUntil = r.due
	}
	if isRefusal && r.doubtsRefusal(now) {
		r.inDoubt = true
		return
	}
	r.result = result
	r.at = now
	r.inDoubt = false
}

// doubtsRefusal reports whether a refusal is too soon after an open port to be believed.
func (r *record) doubtsRefusal(now time.Time) bool {
	if r.inDoubt { // this is the second one
		return false
	}
	wasOpen := !r.at.IsZero() && r.result.Err == nil
	return wasOpen && now.Sub(r.at) < r.interval+openLasts
}
