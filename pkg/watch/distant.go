package watch

import (
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
)

// setUpTrips is how many round trips a ping takes over a new connection: for TCP, for TLS and for the answer.
const setUpTrips = 3

// overtime is the timeout of a ping whose new connection is making progress; see api.Client.Ping.
type overtime interface {
	error
	// Await returns the late result of the ping, or a timeout if ctx ends first.
	Await(ctx context.Context) (awa.Self, error)
}

// settle returns the result of an attempt to ping an agent. If the attempt is in overtime, settle waits for it, because
// otherwise a distant agent would look offline whenever it needs a new connection. It waits one ping timeout for each
// round trip at most, and never beyond the sweep's deadline.
func (p *ping) settle(start time.Time, self awa.Self, err error) attempt {
	pending, inOvertime := errors.AsType[overtime](err)
	if !inOvertime {
		return p.attempt(start, self, err)
	}
	deadline := p.began.Add(setUpTrips * p.time)
	if ends := p.s.ends; !ends.IsZero() && ends.Before(deadline) {
		deadline = ends
	}
	ctx, cancel := context.WithDeadline(p.s.ctx, deadline)
	defer cancel()
	self, err = pending.Await(ctx)
	a := p.attempt(start, self, err)
	a.late = awa.IsTimeout(err)
	return a
}
