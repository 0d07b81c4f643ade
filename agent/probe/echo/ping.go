package echo

import (
	"cmp"
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
)

// enoughTime is a wait for a reply that always counts, however late the request was sent.
const enoughTime = time.Second

// ping is one call of Start.
type ping struct {
	ctx     context.Context
	done    func(rtt time.Duration, lost bool, err error)
	started time.Time
	addrs   []address

	rounds    int       // how often the loop has tried to write to addrs
	nextRound time.Time // when it tries again
	firstSent time.Time // zero until a write succeeds
	failure   error     // of the last write that failed
	tokens    []token   // of the requests that were sent
	lost      bool      // the reply was to a repeated request
	finished  bool
}

// pauseAfter returns the time between a round of requests and the next. Requests go out at 0, 0.3, 0.7, 1.5 and 3.1 s,
// and then every 1.6 s.
func pauseAfter(round int) time.Duration {
	switch round {
	case 1:
		return 300 * time.Millisecond
	case 2:
		return 400 * time.Millisecond
	case 3:
		return 800 * time.Millisecond
	}
	return 1600 * time.Millisecond
}

// unanswered returns the error of a ping whose context has ended.
func (p *ping) unanswered(now time.Time) error {
	switch {
	case !p.sentInTime(now):
		return cantPing(cmp.Or(p.failure, errTooLate))
	case errors.Is(p.ctx.Err(), context.Canceled):
		return &awa.PingError{Stage: awa.StageConnect, Err: context.Canceled}
	}
	return &awa.PingError{Stage: awa.StageConnect, Err: silence{}}
}

// sentInTime reports whether the host had enoughTime to answer, or at least half of the time that the caller allowed.
func (p *ping) sentInTime(now time.Time) bool {
	if p.firstSent.IsZero() {
		return false
	}
	waited := now.Sub(p.firstSent)
	return waited >= min(enoughTime, now.Sub(p.started)/2)
}
