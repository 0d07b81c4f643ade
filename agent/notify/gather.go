package notify

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Good news is gathered, so that servers that return one after the other are one message.

// isGathered reports whether a change goes together with other good news.
func (c change) isGathered() bool {
	return c.isOnce() || (c.state == fine && c.event.Kind != awa.EventRemoved)
}

// expectsMore reports whether good news waits for more. changes are all that differ from the ledger.
func (s situation) expectsMore(changes []change) bool {
	v := s.view
	var outages []time.Time
	awaitsNode := false
	for _, c := range changes {
		if c.isGathered() && s.hasLasted(c) && c.steady.lasted(v) >= v.scaled(stableFor) {
			return false
		}
		if alarm := s.ledger.sent[c.subject]; c.isGathered() && alarm.isAlarm() && c.Node != 0 {
			outages = append(outages, alarm.At)
		}
		awaitsNode = awaitsNode || (c.isBehindCut && !c.isGathered())
	}
	quiet := v.SweptAt.Sub(v.Since)
	for _, o := range v.subjects {
		if o.state == fine || o.isOnce() {
			quiet = min(quiet, o.steady.lasted(v))
		}
	}
	return quiet < v.sureAfter() || (quiet < v.scaled(patience) && (awaitsNode || s.hasStraggler(outages)))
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

// endOfCut returns when an agent ceased to be cut off, if people are about to hear of that, or else the zero time.
func (s situation) endOfCut() time.Time {
	for key, alarm := range s.ledger.sent {
		if alarm.state() != cutOff || alarm.Stable > 0 {
			continue
		}
		if o := s.view.of(key); o.state == fine && o.steady.lasted(s.view) < s.view.scaled(stableFor) {
			return o.steady.since
		}
	}
	return time.Time{}
}

// isBehindCut reports whether a change is sent with the end of a cut: a node has stayed away, or has returned with news.
func (s situation) isBehindCut(c change, endOfCut time.Time) bool {
	isDead := c.Node != 0 && c.state.isProblem() && diagnosis.IsDead(c.finding.Verdict)
	hasStayedAway := isDead && c.finding.Since.Before(endOfCut.Add(learnTime))
	isUnsent := (hasStayedAway || c.mayBeBack() || c.hasReturned) && !s.ledger.last(c.subject).isAlarm()
	return !endOfCut.IsZero() && (c.isOnce() || isUnsent)
}
