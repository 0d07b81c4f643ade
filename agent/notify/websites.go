package notify

import (
	"slices"
	"time"

	"are-we-alive/pkg/diagnosis"
)

// Websites are requested rarely, and one after the other, so one fault shows on them over minutes. This file has the rules
// that keep it to a few messages all the same.

const (
	// thirdWarningWait is how long warnings wait after the second message about websites with their code. The longest
	// search for bad answers takes about that long.
	thirdWarningWait = 8 * time.Minute
	// allRequestedWithin is how long it takes until each offline website has been requested again.
	allRequestedWithin = time.Minute
)

// awaitsOtherWebsites reports whether a warning about a website waits for more, because others with its code were just sent.
func (s situation) awaitsOtherWebsites(c change) bool {
	if c.finding.Web == nil || c.Code == "" {
		return false
	}
	var ages []time.Duration // of the recent messages
	for key, r := range s.ledger.sent {
		age := s.now.Sub(time.UnixMilli(r.Reminded)).Abs()
		if key.Code == c.Code && r.isAlarm() && age < thirdWarningWait+groupWait && !slices.Contains(ages, age) {
			ages = append(ages, age)
		}
	}
	switch len(ages) {
	case 0:
		return false
	case 1:
		return ages[0] < s.view.scaledToSweepInterval(groupWait)
	}
	return slices.Min(ages) < s.view.scaledToSweepInterval(thirdWarningWait)
}

// withLastingDoubt returns the finding f, which keeps the cause OwnLine of the observation until its website has been
// requested again. Otherwise the first website that answers over a returning line would get the rest blamed.
func (o observation) withLastingDoubt(f diagnosis.Finding, now time.Time) diagnosis.Finding {
	if o.findingSpan.active && f.Cause.Policy().IsUnanswered && now.Sub(o.ownLineAt) < allRequestedWithin {
		f.Cause = diagnosis.OwnLine
	}
	return f
}

// mayAnswerAgain reports whether a website got no connection while none did, and others have answered since. The line is
// back, so an alarm that is still unsent waits for the website's next request.
func (o observation) mayAnswerAgain(v *view) bool {
	return o.finding.Cause == diagnosis.OwnLine && o.ownLineAt.Before(v.Now)
}
