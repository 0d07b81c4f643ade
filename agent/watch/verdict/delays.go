package verdict

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// SetUpTrips is how many round trips a request takes over a new connection: for TCP, for TLS and for the answer.
	SetUpTrips = 3
	// ResendDelay is the least time after which Linux resends a TCP segment. Echo requests are repeated later still.
	ResendDelay = 200 * time.Millisecond
	// A node shows signs of loss if minResent of its last recentAnswers answers came late enough to have been resent. With
	// 0.5 % loss that is so for 1 % of the time, and with 50 % nearly always.
	recentAnswers = 16
	minResent     = 2
	// keptAnswers is enough for one of them to be prompt even with 50 % loss each way. That one shows the distance.
	keptAnswers = 48
	// latestAnswers is how many answers in a row show that a line has become slow. They take less time than an alarm.
	latestAnswers = 3
)

// delays has how long a node's last answers took. They show its distance, and heavy loss long before it is measured.
type delays struct {
	took       []time.Duration // the newest last
	isSilent   bool            // a ping that began after the last answer got none
	returnedAt time.Time       // when the last silence ended
}

func (d *delays) addAnswer(e *Evidence, isOwnDelay bool) {
	if d.isSilent {
		d.isSilent = false
		d.returnedAt = e.Ended
	}
	waitedForReturn := e.Began.Before(d.returnedAt) // so an outage explains its delay
	if isOwnDelay || waitedForReturn || e.Age > 0 {
		return
	}
	if len(d.took) == keptAnswers {
		d.took = slices.Delete(d.took, 0, 1)
	}
	d.took = append(d.took, e.Ended.Sub(e.Began))
}

// RoundTrip returns the distance to the node. ok is false if it has never answered this agent.
func (r *Record) RoundTrip() (rtt time.Duration, ok bool) {
	if r.answer == nil {
		return 0, false
	}
	if len(r.delays.took) == 0 {
		return r.answer.RTT, true
	}
	return slices.Min(r.delays.took), true
}

// LatestRoundTrip is like RoundTrip, but soon follows a line that has become slow. Packet loss can raise it too.
func (r *Record) LatestRoundTrip() time.Duration {
	if took := r.delays.took; len(took) >= latestAnswers {
		return slices.Min(took[len(took)-latestAnswers:])
	}
	rtt, _ := r.RoundTrip()
	return rtt
}

// IsSilent reports whether a ping that began after the last answer got none.
func (r *Record) IsSilent() bool { return r.delays.isSilent }

// AnswersLate reports whether several recent answers took longer than distance and a new connection explain.
func (r *Record) AnswersLate() bool {
	roundTrip, _ := r.RoundTrip()
	limit := roundTrip + max(ResendDelay, SetUpTrips*roundTrip)
	resent := 0
	for _, took := range r.delays.took[max(0, len(r.delays.took)-recentAnswers):] {
		if took >= limit {
			resent++
		}
	}
	return resent >= minResent
}

// Excuses reports whether a miss has the doubt Loss, given that the node shows signs of loss. Only silence is excused.
func (r *Record) Excuses(e *Evidence) bool {
	return e.MayBeLoss() && r.answer != nil && !r.hasFailed && e.Ended.Sub(r.answer.Ended)+r.answer.Age < LossGrace
}

// MayBeLoss reports whether lost packets could have caused a miss. That includes a server that doesn't answer ARP.
func (e *Evidence) MayBeLoss() bool {
	return e.IsMiss() && (e.Symptom == awa.CauseNoAnswer || e.Symptom == awa.CauseTimeout)
}
