package notify

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Recovery messages are gathered, so that servers that return one after the other are one message.

// isGathered reports whether a change goes together with other recoveries.
func (c change) isGathered() bool {
	return c.isOnce() || (c.state == fine && c.event.Kind != awa.EventRemoved)
}

// expectsMore reports whether a recovery message waits for more recoveries. changes are all that differ from the ledger.
func (s situation) expectsMore(changes []change) bool {
	v := s.view
	var outages []time.Time
	for _, c := range changes {
		if c.isGathered() && s.hasLasted(c) && c.steady.lasted(v) >= v.scaled(stableFor) {
			return false
		}
		if alarm := s.ledger.sent[c.subject]; c.isGathered() && alarm.isAlarm() && c.Node != 0 {
			outages = append(outages, alarm.At)
		}
	}
	quiet := v.SweptAt.Sub(v.Since)
	for _, o := range v.subjects {
		if o.state == fine || o.isOnce() {
			quiet = min(quiet, o.steady.lasted(v))
		}
	}
	return quiet < v.sureAfter() || (quiet < v.scaled(groupWait) && s.hasStraggler(outages))
}

// hasStraggler reports whether a node is still away whose outage began together with one of those that have ended.
func (s situation) hasStraggler(began []time.Time) bool {
	for key, alarm := range s.ledger.sent {
		isTogether := func(at time.Time) bool { return at.Sub(alarm.At).Abs() < s.view.sureAfter() }
		isAway := key.Node != 0 && alarm.isAlarm() && s.view.subjects[key].state.isProblem()
		if isAway && slices.ContainsFunc(began, isTogether) {
			return true
		}
	}
	return false
}
