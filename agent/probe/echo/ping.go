package echo

import (
	"cmp"
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
)

// retryEvery is the time between two tries to send a request while there is a shortage.
const retryEvery = 300 * time.Millisecond

// ping is one call of Start.
type ping struct {
	ctx   context.Context
	sent  func()
	done  func(rtt time.Duration, err error)
	addrs []address

	retryAt  time.Time // when the loop tries again if nothing was sent
	failure  error     // of the last write that failed
	tokens   []token   // of the requests that were sent
	finished bool
}

func (p *ping) isSent() bool { return len(p.tokens) > 0 }

// unanswered returns the error of a ping whose context has ended.
func (p *ping) unanswered() error {
	switch {
	case !p.isSent():
		return cantPing(cmp.Or(p.failure, errTooLate))
	case errors.Is(p.ctx.Err(), context.Canceled):
		return &awa.PingError{Stage: awa.StageConnect, Err: context.Canceled}
	}
	return &awa.PingError{Stage: awa.StageConnect, Err: silence{}}
}
