package probe

import (
	"time"

	"are-we-alive/pkg/awa"
)

// openLasts is how long after its next attempt was due a port still counts as one that was open.
const openLasts = 2 * time.Minute

// portState is what the attempts on a server's ports have shown, and decides when the next one may begin:
//
//   - An open port is left alone for the interval.
//   - A refusal may come from a rate limit, which each further attempt would prolong. So the port is left alone for
//     longer, and if it was open, only a refusal after that pause is believed.
//   - Silence is believed at once. The next attempt may follow at once too, because it doesn't reach the server. If the
//     server answers ping, it probably does, so from the second time the pause is that of a refusal.
type portState struct {
	interval time.Duration

	result  Result    // the last one that was believed
	at      time.Time // when it arrived; zero if there is none
	due     time.Time // when the next attempt may begin
	inDoubt bool      // the port was open, and has refused once

	answersPing     bool      // since the last attempt began
	ignorePingUntil time.Time // before this, a missing ping answer causes no attempt
}

// pause is how long a port is left alone after a refusal. It outlasts the 30 s for which ufw remembers an attempt.
func (p *portState) pause() time.Duration { return p.interval + p.interval/6 }

// isDue reports whether an attempt may begin.
func (p *portState) isDue(now time.Time) bool { return !now.Before(p.due) }

// followsPing reports whether an attempt may begin early if the server stops answering ping. The pause after a first
// refusal is never cut short, because it would begin again.
func (p *portState) followsPing(now time.Time) bool {
	return p.answersPing && !p.inDoubt && !now.Before(p.ignorePingUntil)
}

// resultAt returns the result that is believed, with its age.
func (p *portState) resultAt(now time.Time) Result {
	result := p.result
	result.Age = now.Sub(p.at)
	result.InDoubt = p.inDoubt
	return result
}

// add records the result of an attempt. isEarly is set if it began before it was due.
func (p *portState) add(result Result, now time.Time, isEarly bool) {
	isRefusal := awa.CauseOf(result.Err) == awa.CauseRefused
	isFiltered := result.AnswersPing && p.result.AnswersPing
	switch {
	case result.Err == nil, isOwnServer(result.Err):
		p.due = now.Add(p.interval)
	case isRefusal, isFiltered:
		p.due = now.Add(p.pause())
	default:
		p.due = now
	}
	if isEarly { // lost pings must not cause an attempt in every check
		p.ignorePingUntil = p.due
	}
	if isRefusal && p.doubtsRefusal(now) {
		p.inDoubt = true
		return
	}
	p.result = result
	p.at = now
	p.inDoubt = false
}

// doubtsRefusal reports whether a refusal is too soon after an open port to be believed.
func (p *portState) doubtsRefusal(now time.Time) bool {
	if p.inDoubt { // this is the second one
		return false
	}
	wasOpen := !p.at.IsZero() && p.result.Err == nil
	return wasOpen && now.Sub(p.at) < p.interval+openLasts
}
